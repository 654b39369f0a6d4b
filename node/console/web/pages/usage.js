// What each table uses, and what that costs in a month at the user's rates.

import { describeAll, tableNames } from "../data/api.js";
import { count, duration, size, sum } from "../data/format.js";
import { rate, samples } from "../data/samples.js";
import { capacityText, classOf, indexesOf, unitsOf } from "../data/tables.js";
import { reload } from "../routes.js";
import { button, field, form, input, submit } from "../widgets/controls.js";
import { div, h } from "../widgets/dom.js";
import { card, empty, grid, heading, hint, link, live } from "../widgets/layout.js";

/** @import {Context, Sample, Table} from "../data/types.js" */

const HOURS_A_MONTH = 730;
/**
 * The label and the first value of each.
 * @type {Record<string, [string, number]>}
 */
const RATES = {
  reads: ["A million read units", 0.125],
  writes: ["A million write units", 0.625],
  readHour: ["A provisioned read unit, an hour", 0.00013],
  writeHour: ["A provisioned write unit, an hour", 0.00065],
  storage: ["A GiB, a month", 0.25],
  infrequentStorage: ["Infrequent access: a GiB, a month", 0.1],
  infrequentFactor: ["Infrequent access: factor for units", 1.25],
};
const money = new Intl.NumberFormat("en-US", { minimumFractionDigits: 2, maximumFractionDigits: 2 }).format;

/** @param {Table} table @param {Sample[]} all @param {Record<string, number>} rates */
function usage(table, all, rates) {
  const mean = (/** @type {string} */ name) =>
    sum(all.map((it) => rate(it, name, table.TableName) * it.seconds)) / (sum(all.map((it) => it.seconds)) || 1);
  const [reads, writes] = [mean("readUnits"), mean("writeUnits")];
  const bytes = table.TableSizeBytes + sum(indexesOf(table).map((it) => it.IndexSizeBytes ?? 0));
  const provisioned = [table, ...indexesOf(table)].flatMap((it) => unitsOf(it) ?? []);
  const hourly = provisioned.length
    ? sum(provisioned.map((it) => it.ReadCapacityUnits * rates.readHour + it.WriteCapacityUnits * rates.writeHour))
    : (3600 * (reads * rates.reads + writes * rates.writes)) / 1e6;
  const [factor, storage] =
    classOf(table) === "STANDARD" ? [1, rates.storage] : [rates.infrequentFactor, rates.infrequentStorage];
  return { table, reads, writes, bytes, price: hourly * HOURS_A_MONTH * factor + (bytes / 2 ** 30) * storage };
}

/** @param {Context} context */
export async function usagePage({ signal }) {
  /** @type {Record<string, number>} */
  const stored = JSON.parse(localStorage.getItem("rates") ?? "{}");
  const inputs = Object.entries(RATES).map(([name, [, first]]) =>
    input(stored[name] ?? first, { name, type: "number", min: 0, step: "any", required: true }),
  );
  const read = () => Object.fromEntries(inputs.map((it) => [it.name, it.valueAsNumber]));
  const [rates, tables] = [read(), await describeAll(await tableNames())];
  /** @param {Record<string, number>} next */
  const save = (next) => {
    localStorage.setItem("rates", JSON.stringify(next));
    reload();
  };
  const draw = async () => {
    if (!tables.length) return empty("No tables yet", "Create a table, and its usage appears here.");
    const all = await samples();
    const used = tables.map((table) => usage(table, all, rates)).sort((one, other) => other.price - one.price);
    const total = (/** @type {"reads" | "writes" | "bytes" | "price"} */ name) => sum(used.map((it) => it[name]));
    const rows = used.map(({ table, ...it }) => [
      link(table.TableName, "tables", table.TableName, "live"),
      capacityText(table),
      count(it.reads),
      count(it.writes),
      size(it.bytes),
      money(it.price),
    ]);
    const last = [
      "All tables",
      "",
      count(total("reads")),
      count(total("writes")),
      size(total("bytes")),
      money(total("price")),
    ].map((it) => h("strong", {}, it));
    return [
      grid(
        "Usage",
        ["Table", "Capacity", "Read units/s", "Write units/s", "Size", "Price a month"],
        [...rows, last],
        [2, 3, 4, 5],
      ),
      hint(
        `With indexes, and without backups, streams and other regions. A month is taken to be like the last ${duration(1e3 * sum(all.map((it) => it.seconds)))}.`,
      ),
    ];
  };
  const fields = div(
    "rates",
    inputs.map((it) => field(RATES[it.name][0], it)),
  );
  return [
    heading("Usage"),
    await live(signal, draw),
    card(
      "Rates",
      hint("These are examples. Set your own, in any currency: they stay in this browser."),
      form(
        () => save(read()),
        fields,
        div(
          "row",
          submit("Use these rates"),
          button("Reset", () => save({})),
        ),
      ),
    ),
  ];
}
