// The bar with the user's last requests: their units, and their code.

import { receiptListeners } from "../data/api.js";
import { asBoto3, asCli } from "../data/code.js";
import { counted, duration } from "../data/format.js";
import { button, code, dialog } from "./controls.js";
import { div, fill, h } from "./dom.js";
import { grid } from "./layout.js";

/** @import {Receipt} from "../data/api.js" */

const KEPT = 30;

/** @param {import("../data/types.js").Database} database */
export function receipts(database) {
  /** @param {Receipt} receipt */
  const cells = ({ operation, input, millis, units, failure }) => [
    h("strong", {}, operation),
    h("span", {}, failure ?? (units === undefined ? "done" : counted(units, "unit"))),
    h("span", { class: "hint" }, duration(Math.round(millis))),
    div(
      "row end",
      button("AWS CLI", () => dialog(`${operation} with the AWS CLI`, code(asCli(database, operation, input)))),
      button("boto3", () => dialog(`${operation} with boto3`, code(asBoto3(database, operation, input)))),
    ),
  ];
  /** @type {Receipt[]} */
  let all = [];
  const earlier = button("Earlier", () =>
    dialog("Your last requests", grid("Requests", ["Operation", "Cost", "Time", ""], all.map(cells))),
  );
  const bar = h("footer", { "aria-label": "Last request" });
  receiptListeners.add((receipt) => {
    all = [receipt, ...all].slice(0, KEPT);
    fill(bar, cells(receipt), earlier);
  });
  return bar;
}
