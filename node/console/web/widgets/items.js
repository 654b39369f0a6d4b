// Items in a grid, a page at a time.

import { counted, shortened } from "../data/format.js";
import { member, toText, typeOf } from "../data/values.js";
import { button } from "./controls.js";
import { div, fill, h } from "./dom.js";
import { grid, hint, problem } from "./layout.js";

/** @import {Item, Page, Value} from "../data/types.js" */
/** @import {Content} from "./dom.js" */

export const PAGE_ITEMS = 50;
const COLUMNS = 40;

/** @param {Value | undefined} value */
export const cell = (value, most = 120) =>
  value && h("span", { class: `value type-${typeOf(value)}` }, shortened(toText(value), most) || h("i", {}, "empty"));

/**
 * @param {Item[]} items @param {string[]} first The columns to begin with. @param {(item: Item) => unknown} open
 * @param {(chosen: Item[]) => void} [onChoice] With it, rows can be selected.
 */
export function itemGrid(items, first, open, onChoice) {
  const names = [...new Set([...first, ...items.flatMap(Object.keys).sort()])];
  const columns = names.slice(0, COLUMNS);
  const changed = () => onChoice?.(items.filter((_, at) => boxes[at].checked));
  /** @type {HTMLInputElement[]} */
  const boxes = items.map((_, at) => h("input", { type: "checkbox", "aria-label": `Select item ${at + 1}`, onchange: changed }));
  const all = h("input", { type: "checkbox", "aria-label": "Select all" });
  all.addEventListener("change", () => {
    boxes.forEach((box) => (box.checked = all.checked));
    changed();
  });
  const rows = items.map((item, at) => {
    const [key, ...others] = columns.map((name) => cell(member(item, name)));
    return [
      ...(onChoice ? [boxes[at]] : []),
      fill(
        button("", () => open(item), { class: "link" }),
        key ?? h("i", {}, "absent"),
      ),
      ...others,
    ];
  });
  const head = [...(onChoice ? [all] : []), ...columns.map((name) => shortened(name, 60))];
  return div(
    "items stack",
    grid("Items", head, rows),
    names.length > COLUMNS && hint(`Open an item to see the other ${counted(names.length - COLUMNS, "attribute")}.`),
  );
}

/**
 * Each step reads one page.
 * @param {(previous?: Page) => Promise<Page>} read
 * @param {(items: Item[], hasMore: boolean) => Content} draw
 * @param {Content} [actions]
 */
export function pager(read, draw, actions) {
  const [body, summary] = [div("stack"), h("span", { class: "hint", role: "status" })];
  /**
   * The ends of the pages up to the one that is shown.
   * @type {Page[]}
   */
  let ends = [];
  let turn = 0;
  /** @param {number} at */
  const show = async (at) => {
    const own = ++turn;
    try {
      const { Items = [], ...end } = await read(ends[at - 1]);
      if (own !== turn) return;
      ends = [...ends.slice(0, at), end];
      [previous.disabled, next.disabled] = [at === 0, !(end.LastEvaluatedKey ?? end.NextToken)];
      const examined = (end.ScannedCount ?? 0) > Items.length ? ` of ${end.ScannedCount} examined` : "";
      fill(summary, `Page ${at + 1}: ${counted(Items.length, "item")}${examined}`);
      fill(body, draw(Items, !next.disabled));
      steps.hidden = previous.disabled && next.disabled && !Items.length;
    } catch (error) {
      fill(body, problem(error));
    }
  };
  const [previous, next] = [button("Previous", () => show(ends.length - 2)), button("Next", () => show(ends.length))];
  const steps = h("div", { class: "row end", hidden: true }, summary, previous, next);
  return { element: div("stack", div("row", actions, steps), body), refresh: () => show(Math.max(0, ends.length - 1)) };
}
