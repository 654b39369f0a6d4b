// The samples of the last hour, which the server takes.

import { get } from "./api.js";
import { sum } from "./format.js";
import { member } from "./values.js";

/** @import {Sample} from "./types.js" */

/** @type {Sample[]} */
let known = [];

export async function samples() {
  const before = known;
  /** @type {Sample[]} */
  const all = [...before, ...(await get(`history/${before.at(-1)?.at ?? 0}`))];
  known = all.filter((it) => it.at > all[all.length - 1].at - 3600e3);
  return known;
}

/**
 * A rate of one table or of all, such as `readUnits`.
 * @param {Sample} sample
 * @param {string} name
 * @param {string} [table]
 */
export const rate = (sample, name, table) =>
  sum((table ? [member(sample.tables, table)] : Object.values(sample.tables)).map((it) => it?.[name] ?? 0));
