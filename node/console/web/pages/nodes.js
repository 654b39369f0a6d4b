// The nodes, by zone.

import { adminList, get } from "../data/api.js";
import { count, moment } from "../data/format.js";
import { div, h } from "../widgets/dom.js";
import { badge, card, facts, heading, hint, live, problem } from "../widgets/layout.js";

/** @import {Context, Partition} from "../data/types.js" */
/**
 * @typedef {{id: string, name: string, zone: string, state: string, role: string, reached: boolean, diskFull: boolean,
 *   troubles?: {since: number, message: string}[], unable?: boolean, awaySince?: number, replicas: number}} Member
 */
/** @typedef {{featureLevel: number, throughput: string, catalogLeader?: string, partitions: Record<string, number>}} Status */

/** @param {Member} node @param {Status} status @param {Partition[]} partitions */
function nodeCard(node, status, partitions) {
  const state = node.reached || node.state === "LOST" ? node.state : "not reached";
  return div(
    "node stack",
    div(
      "row middle",
      h("strong", { class: "grow" }, node.name || "The only node"),
      badge(state),
      node.diskFull && badge("disk nearly full"),
      node.unable && badge("turns clients away"),
    ),
    (node.troubles ?? []).map((trouble) => problem(`Since ${moment(trouble.since)}, ${trouble.message}.`)),
    facts({
      Replicas: count(node.replicas),
      Leads: count(partitions.filter((it) => it.leader === node.id).length),
      Catalog: status.catalogLeader === node.id ? "leader" : node.role.toLowerCase(),
    }),
    state === "not reached" &&
      hint(
        node.awaySince ? `Away since ${moment(node.awaySince)}: others take its replicas. ` : "",
        "Look at its log, and at its pod or process.",
      ),
  );
}

async function draw() {
  /** @type {[Status, {nodes: Member[]}, Partition[]]} */
  const [status, { nodes }, partitions] = await Promise.all([
    get("v1/status"),
    get("v1/nodes"),
    adminList("partitions", (/** @type {Partition} */ it) => it.id),
  ]);
  const { total, underReplicated, withoutLeader, changing } = status.partitions;
  const zones = [...new Set(nodes.map((it) => it.zone))].sort();
  const summary = facts({
    "Nodes reached": `${nodes.filter((it) => it.reached).length} of ${nodes.filter((it) => it.state !== "LOST").length}`,
    Partitions: count(total),
    "Below three replicas": count(underReplicated),
    "Without a leader": count(withoutLeader),
    Changing: count(changing),
    Throughput: status.throughput,
    "Feature level": count(status.featureLevel),
  });
  return [
    !status.catalogLeader && problem("The catalog has no leader. Tables cannot be changed until most of its voters are up."),
    div("card", summary),
    div(
      "columns narrow",
      zones.map((zone) =>
        card(
          zone || "No zone",
          nodes.filter((it) => it.zone === zone).map((it) => nodeCard(it, status, partitions)),
        ),
      ),
    ),
  ];
}

/** @param {Context} context */
export const nodesPage = async ({ signal }) => [heading("Nodes"), await live(signal, draw)];
