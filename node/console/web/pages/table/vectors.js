// The vector indexes of a table.

import { describe } from "../../data/api.js";
import { toSpec } from "../../data/code.js";
import { count, size } from "../../data/format.js";
import { definitionsWithout, unitsOf, vectorDefinition } from "../../data/tables.js";
import { ask, button, field, input, nameInput, rowList, select } from "../../widgets/controls.js";
import { div } from "../../widgets/dom.js";
import { badge, card, grid, hint, live } from "../../widgets/layout.js";
import { definitions, keyField } from "../../widgets/schema.js";
import { apply, verbOr } from "./change.js";

/** @import {TableContext} from "../../data/types.js" */

/** @type {Record<string, string>} */
const DISTANCES = { COSINE: "Cosine", DOT_PRODUCT: "Dot product", EUCLIDEAN: "Euclidean" };

/** @param {TableContext} context */
const existing = ({ table }) => table.VectorIndexes?.map(vectorDefinition) ?? [];

function schemaRow() {
  const [attribute, role] = [keyField("Attribute", "HASH"), select({ INLINE_FILTER: "Inline filter", HASH: "Partition key" })];
  return { fields: [attribute.element, field("Role", role)], read: () => ({ ...attribute.read()[0], role: role.value }) };
}

/** @param {TableContext} context */
function add(context) {
  const [name, attribute] = [nameInput(), input("", { required: true })];
  const dimensions = input("", { type: "number", min: 1, max: 4096, required: true });
  const [distance, projection] = [select(DISTANCES), select({ ALL: "All attributes", KEYS_ONLY: "Keys only" })];
  const schema = rowList("attribute for conditions", [], schemaRow);
  const run = () => {
    const elements = schema.read().map((it) => ({ AttributeName: it.AttributeName, SearchSchemaElementType: it.role }));
    const Create = {
      IndexName: name.value,
      VectorAttribute: { AttributeName: attribute.value },
      Dimensions: Number(dimensions.value),
      DistanceFunction: distance.value,
      SearchSchema: elements.length ? elements : undefined,
      Projection: { ProjectionType: projection.value },
    };
    const AttributeDefinitions = definitions([...context.table.AttributeDefinitions, ...schema.read()]);
    const spec = toSpec({ AttributeDefinitions, VectorIndexes: [...existing(context), Create] });
    return apply(context, { requests: [["UpdateTable", { AttributeDefinitions, VectorIndexUpdates: [{ Create }] }]], spec });
  };
  ask(
    "New vector index",
    verbOr(context, "Create"),
    run,
    div("row", field("Index name", name), field("Vector attribute", attribute)),
    div("row", field("Dimensions", dimensions), field("Distance", distance), field("Projection", projection)),
    schema.element,
    div("row", schema.add),
  );
}

/** @param {TableContext} context @param {string} IndexName */
function remove(context, IndexName) {
  const spec = toSpec({
    AttributeDefinitions: definitionsWithout(context.table, IndexName),
    VectorIndexes: existing(context).filter((it) => it.IndexName !== IndexName),
  });
  const run = () => apply(context, { requests: [["UpdateTable", { VectorIndexUpdates: [{ Delete: { IndexName } }] }]], spec });
  ask(`Delete ${IndexName}?`, verbOr(context, "Delete"), run, hint("Searches of the index fail from then on. The items stay."));
}

/** @param {TableContext} context */
export async function vectorsCard(context) {
  if (unitsOf(context.table)) return card("Vector search", hint("Only a table on demand can have vector indexes."));
  const list = async () => {
    const rows = (await describe(context.table.TableName)).VectorIndexes?.map((it) => [
      it.IndexName,
      badge(it.IndexStatus ?? ""),
      `${it.VectorAttribute.AttributeName} (${it.Dimensions})`,
      DISTANCES[it.DistanceFunction],
      it.SearchSchema?.map((element) => element.AttributeName).join(", "),
      count(it.ItemCount ?? 0),
      size(it.IndexSizeBytes ?? 0),
      div(
        "row end",
        button("Delete", () => remove(context, it.IndexName)),
      ),
    ]);
    return rows
      ? grid("Vector search", ["Name", "Status", "Vector", "Distance", "Conditions on", "Items", "Size", ""], rows, [5, 6])
      : hint("Add a vector index to find items by their embeddings.");
  };
  const adding = button("Add vector index", () => add(context));
  return card("Vector search", await live(context.signal, list), div("row", adding));
}
