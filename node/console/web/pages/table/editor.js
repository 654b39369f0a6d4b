// One item as a form, as plain JSON or as DynamoDB JSON.

import { asError, call, request } from "../../data/api.js";
import { createInput, updateInput } from "../../data/expressions.js";
import { shortened } from "../../data/format.js";
import { keyNames, keyType } from "../../data/tables.js";
import { TYPES, checkValue, differences, fromText, pick, toText, typeOf } from "../../data/values.js";
import { remember } from "../../routes.js";
import { ask, button, input, rowList, select, textarea } from "../../widgets/controls.js";
import { div, fill } from "../../widgets/dom.js";
import { hint } from "../../widgets/layout.js";

/** @import {Item, Table, Value} from "../../data/types.js" */
/** @typedef {(item: Item, keys: string[]) => {content: import("../../widgets/dom.js").Content, read: () => Item}} View */

/** An item with more attributes opens as JSON. */
const FORM_ROWS = 200;

/** @param {string[]} keys @param {[string, Value]} attribute */
function attributeRow(keys, [oldName, oldValue] = ["", { S: "" }]) {
  const [isFixed, text] = [keys.includes(oldName), toText(oldValue)];
  const name = input(oldName, { "aria-label": "Attribute", placeholder: "Name", required: true, readonly: isFixed });
  const type = select(TYPES, typeOf(oldValue), { "aria-label": "Type", disabled: isFixed });
  const value = textarea(text, {
    "aria-label": `Value of ${oldName || "the new attribute"}`,
    class: "grow",
    rows: text.length > 50 || text.includes("\n") ? 4 : 1,
  });
  // Fields change line ends, so what the user has left alone is not read from them.
  const [shownName, shownValue] = [name.value, value.value];
  /** @returns {[string, Value]} */
  const read = () => {
    const isSame = value.value === shownValue && type.value === typeOf(oldValue);
    try {
      return [name.value === shownName ? oldName : name.value, isSame ? oldValue : fromText(type.value, value.value, oldValue)];
    } catch (cause) {
      throw new Error(`${name.value}: ${asError(cause).message}`, { cause });
    }
  };
  return { fields: [name, type, value], read, isFixed };
}

/** @type {Record<string, View>} */
const VIEWS = {
  Form(item, keys) {
    const rows = rowList("attribute", Object.entries(item), (attribute) => attributeRow(keys, attribute));
    const read = () => {
      const all = rows.read();
      const result = Object.fromEntries(all);
      const twice = all.find(([name, value]) => result[name] !== value);
      if (twice) throw new Error(`There are two attributes with the name ${twice[0]}.`);
      return result;
    };
    return { content: [rows.element, div("row", rows.add)], read };
  },
  "Plain JSON"(M) {
    const text = textarea(toText({ M }, ""), { "aria-label": "Item", rows: 16 });
    const content = [text, hint("Sets and binaries keep their types. To make a new one, use another view.")];
    return { content, read: () => fromText("M", text.value, { M }).M ?? {} };
  },
  "DynamoDB JSON"(item) {
    const text = textarea(JSON.stringify(item, null, 2), { "aria-label": "Item", rows: 16 });
    const read = () => {
      const M = JSON.parse(text.value);
      checkValue({ M }, "Item");
      return M;
    };
    return { content: text, read };
  },
};

/** @param {Item} item @param {string[]} keys */
function editor(item, keys) {
  const body = div("stack");
  let read = () => ({ ...pick(item, keys), ...item });
  /** @param {string} name */
  const show = (name) => {
    const view = VIEWS[name](read(), keys);
    read = view.read;
    fill(body, view.content);
    choices.forEach((it) => (it.ariaPressed = String(it.textContent === name)));
  };
  const choices = Object.keys(VIEWS).map((name) => button(name, () => show(name)));
  show(Object.keys(item).length > FORM_ROWS ? "Plain JSON" : "Form");
  return { choices: div("choices", choices), body, read: () => read() };
}

/**
 * For `catch`.
 * @param {string} message
 */
const ifConditionFails = (message) => (/** @type {Error} */ error) => {
  throw error.name === "ConditionalCheckFailedException" ? new Error(message) : error;
};

/** @param {Table} table @param {() => unknown} changed @param {Item} [template] */
export function createItem(table, changed, template) {
  const blank = keyNames(table).map((name) => [name, { [keyType(table, name)]: keyType(table, name) === "N" ? "0" : "" }]);
  const { choices, body, read } = editor(template ?? Object.fromEntries(blank), keyNames(table));
  const save = () =>
    request("PutItem", createInput(table, read())).then(
      changed,
      ifConditionFails("An item with this key exists. Choose another key."),
    );
  ask("New item", "Save", save, choices, body);
}

/** @param {Table} table @param {Item} Key @param {() => unknown} changed */
export async function editItem(table, Key, changed) {
  const current = async (send = call) =>
    /** @type {{Item?: Item}} */ (await send("GetItem", { TableName: table.TableName, Key, ConsistentRead: true })).Item;
  const before = await current(request);
  if (!before) throw new Error("This item does not exist any more. Run the search again.");
  const { choices, body, read } = editor(before, keyNames(table));
  const conflict = (/** @type {string} */ what) =>
    `Not saved: another client has ${what} since you opened it. Copy your changes, and open it again.`;
  const save = async () => {
    const after = read();
    if (differences(Key, pick(after, keyNames(table))).length)
      throw new Error("A key cannot be changed. Use Duplicate to save the item under another key.");
    if (!differences(before, after).length) return;
    const now = await current();
    const theirs = differences(before, now ?? {}).join(", ");
    if (theirs) throw new Error(conflict(now ? `changed ${shortened(theirs, 200)} of this item` : "deleted this item"));
    await request("UpdateItem", updateInput(table, before, after)).then(changed, ifConditionFails(conflict("changed this item")));
  };
  const duplicate = () => {
    const template = read();
    element.close();
    createItem(table, changed, template);
  };
  const element = ask("Edit item", "Save", save, div("row", choices, div("row end", button("Duplicate", duplicate))), body);
  remember("item", JSON.stringify(Key));
  element.addEventListener("close", () => remember("item"));
}
