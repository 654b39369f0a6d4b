// Charts of the load, for the cluster or for one table.

import { adminList, get } from "../data/api.js";
import { rate, samples } from "../data/samples.js";
import { go } from "../routes.js";
import { chart, heatMap } from "../widgets/charts.js";
import { select } from "../widgets/controls.js";
import { div } from "../widgets/dom.js";
import { empty, heading, hint, live, notice } from "../widgets/layout.js";

/** @import {Context, Partition, Sample} from "../data/types.js" */

/** @param {Sample[]} all */
function requestCharts(all) {
  /** @param {"p50" | "p99"} measure */
  const lines = (measure) => {
    const of = (/** @type {string} */ kind) => (/** @type {Sample} */ it) => it.requests[kind]?.[measure];
    return { Reads: of("read"), Writes: of("write"), PartiQL: of("statement") };
  };
  return [chart("Median latency, ms", all, lines("p50")), chart("99th percentile of latency, ms", all, lines("p99"))];
}

/** @param {Context} context @param {string} [table] */
export async function load({ signal, path, query }, table) {
  const minutes = select({ 5: "Last 5 minutes", 15: "Last 15 minutes", 60: "Last hour" }, query.get("minutes") ?? "", {
    "aria-label": "Period",
  });
  minutes.addEventListener("change", () => go(path, { minutes: minutes.value }));
  /** @type {{throughput: string}} */
  const { throughput } = await get("v1/status");
  const draw = async () => {
    const [known, partitions] = await Promise.all([samples(), adminList("partitions", (/** @type {Partition} */ it) => it.id)]);
    const last = known.at(-1);
    if (!last) return empty("Taking the first sample", "The charts appear in a moment.");
    const all = known.filter((it) => it.at > last.at - Number(minutes.value) * 60e3);
    const rates = (/** @type {string} */ what) =>
      chart(`${what} a second`, all, {
        Reads: (it) => rate(it, `read${what}`, table),
        Writes: (it) => rate(it, `write${what}`, table),
      });
    return [
      last.missing.length > 0 && notice(`The numbers of ${last.missing.join(", ")} are missing: see the page Nodes.`),
      div("columns", rates("Units"), rates("Throttles"), !table && requestCharts(all)),
      throughput === "Ignore" &&
        rate(last, "readThrottles", table) + rate(last, "writeThrottles", table) > 0 &&
        notice("This database ignores limits: these requests would be throttled, and are served."),
      heatMap(
        all,
        partitions.filter((it) => !table || it.table.split("/")[0] === table),
      ),
    ];
  };
  return div(
    "stack",
    div("row middle", minutes, hint("A sample every five seconds, since the console was opened.")),
    await live(signal, draw, 2500),
  );
}

/** @param {Context} context */
export const livePage = async (context) => [heading("Live"), await load(context)];
