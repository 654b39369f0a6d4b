// The form for a new table.

import { request } from "../data/api.js";
import { asManifest, toSpec } from "../data/code.js";
import { CLASSES, STREAM_VIEWS } from "../data/tables.js";
import { go } from "../routes.js";
import { button, checkbox, code, dialog, field, form, nameInput, rowList, select, submit } from "../widgets/controls.js";
import { div } from "../widgets/dom.js";
import { card, heading, hint } from "../widgets/layout.js";
import { capacityFields, definitions, indexFields, keyField, keySchema } from "../widgets/schema.js";

/** @param {import("../data/types.js").Context} context */
export async function createPage({ database }) {
  const [name, partition, sort] = [nameInput(), keyField("Partition key", "HASH"), keyField("Sort key", "RANGE")];
  const indexes = rowList("index", [], () => indexFields(partition.read));
  const [capacity, tableClass, stream] = [capacityFields(), select(CLASSES), select(STREAM_VIEWS)];
  const protection = checkbox("Protect against deletion");

  const read = () => {
    const [keys, all, billing] = [[...partition.read(), ...sort.read()], indexes.read(), capacity.read()];
    const local = all.filter((it) => it.isLocal).map((it) => it.index);
    const global = all
      .filter((it) => !it.isLocal)
      .map((it) => ({ ...it.index, ProvisionedThroughput: billing.ProvisionedThroughput }));
    return {
      TableName: name.value,
      AttributeDefinitions: definitions([...keys, ...all.flatMap((it) => it.keys)]),
      KeySchema: keySchema(keys),
      LocalSecondaryIndexes: local.length ? local : undefined,
      GlobalSecondaryIndexes: global.length ? global : undefined,
      ...billing,
      TableClass: tableClass.value,
      StreamSpecification: stream.value ? { StreamEnabled: true, StreamViewType: stream.value } : undefined,
      DeletionProtectionEnabled: protection.box.checked || undefined,
    };
  };
  const create = () => request("CreateTable", read()).then(() => go(["tables", name.value]));
  const showManifest = () => name.form?.reportValidity() && dialog("Manifest", code(asManifest(database, toSpec(read()))));

  return [
    heading("New table"),
    form(
      create,
      card(
        "Name and key",
        hint("These cannot be changed later."),
        div("row", field("Table name", name), partition.element, sort.element),
      ),
      card(
        "Indexes",
        hint("An index finds items by another key. Global ones can also be added later."),
        indexes.element,
        div("row", indexes.add),
      ),
      card("Settings", div("row", capacity.fields, field("Class", tableClass), field("Stream", stream), protection.element)),
      div("row", submit("Create table"), button("Show as manifest", showManifest)),
    ),
  ];
}
