// The indexes of a table.

import { describe } from "../../data/api.js";
import { toSpec } from "../../data/code.js";
import { count, size } from "../../data/format.js";
import { capacityText, definitionsWithout, indexesOf, keyText, unitsOf } from "../../data/tables.js";
import { ask, button } from "../../widgets/controls.js";
import { div } from "../../widgets/dom.js";
import { badge, card, grid, hint, live } from "../../widgets/layout.js";
import { definitions, indexFields, unitFields } from "../../widgets/schema.js";
import { apply, verbOr } from "./change.js";

/** @import {Index, TableContext} from "../../data/types.js" */

/** @param {TableContext} context */
const declared = ({ details }) => details?.spec?.globalSecondaryIndexes ?? [];

/** @param {TableContext} context */
function add(context) {
  const [fields, units] = [indexFields(), unitsOf(context.table) && unitFields(unitsOf(context.table))];
  const run = () => {
    const { index, keys } = fields.read();
    const Create = { ...index, ProvisionedThroughput: units?.read() };
    const AttributeDefinitions = definitions([...context.table.AttributeDefinitions, ...keys]);
    const spec = toSpec({ AttributeDefinitions, GlobalSecondaryIndexes: [...declared(context), Create] });
    return apply(context, {
      requests: [["UpdateTable", { AttributeDefinitions, GlobalSecondaryIndexUpdates: [{ Create }] }]],
      spec,
    });
  };
  ask(
    "New global index",
    verbOr(context, "Create"),
    run,
    hint("The table serves while the index is filled."),
    div("row", fields.fields),
    units?.fields,
  );
}

/** @param {TableContext} context @param {Index} index */
function changeUnits(context, index) {
  const [{ IndexName }, units] = [index, unitFields(unitsOf(index))];
  const run = () => {
    const Update = { IndexName, ProvisionedThroughput: units.read() };
    const globalSecondaryIndexes = declared(context).map((it) =>
      it.indexName === IndexName ? { ...it, ...toSpec(Update) } : it,
    );
    return apply(context, {
      requests: [["UpdateTable", { GlobalSecondaryIndexUpdates: [{ Update }] }]],
      spec: { globalSecondaryIndexes },
    });
  };
  ask(`Units of ${IndexName}`, verbOr(context, "Save"), run, units.fields);
}

/** @param {TableContext} context @param {Index} index */
function remove(context, { IndexName }) {
  const spec = toSpec({
    AttributeDefinitions: definitionsWithout(context.table, IndexName),
    GlobalSecondaryIndexes: declared(context).filter((it) => it.indexName !== IndexName),
  });
  const run = () =>
    apply(context, { requests: [["UpdateTable", { GlobalSecondaryIndexUpdates: [{ Delete: { IndexName } }] }]], spec });
  ask(`Delete ${IndexName}?`, verbOr(context, "Delete"), run, hint("Requests for the index fail from then on. The items stay."));
}

/** @param {TableContext} context */
export async function indexesCard(context) {
  const list = async () => {
    const table = await describe(context.table.TableName);
    const rows = indexesOf(table).map((it) => [
      it.IndexName,
      it.IndexStatus ? badge(it.IndexStatus) : "Local",
      keyText(table, it),
      it.Projection.NonKeyAttributes?.join(", ") ?? (it.Projection.ProjectionType === "ALL" ? "All attributes" : "Keys only"),
      count(it.ItemCount ?? 0),
      size(it.IndexSizeBytes ?? 0),
      it.IndexStatus ? capacityText(it) : "Of the table",
      it.IndexStatus &&
        div(
          "row end",
          unitsOf(it) && button("Units", () => changeUnits(context, it)),
          button("Delete", () => remove(context, it)),
        ),
    ]);
    return rows.length
      ? grid("Indexes", ["Name", "Status", "Key", "Projection", "Items", "Size", "Capacity", ""], rows, [4, 5])
      : hint("Add one to query by another key.");
  };
  return card(
    "Indexes",
    await live(context.signal, list),
    div(
      "row",
      button("Add index", () => add(context)),
    ),
  );
}
