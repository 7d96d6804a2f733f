// Reads the state that crm_mon and crm_resource show: a CIB file as it is, or the running cluster as this node sees it.

import { clockText } from "../../formats/status/results.ts";
import { type Provenance, recordedProvenance } from "../../formats/status/summary.ts";
import { childNamed, childrenNamed, type Element, element, withAttributes } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { lastWritten, momentAt } from "../../model/cib/moment.ts";
import { redactedAttribute } from "../../model/status/attributes.ts";
import { type NodeFacts, RELEASE, readNodes } from "../../model/status/nodes.ts";
import type { NodeState } from "../../model/status/schema.ts";
import { localZone } from "../../os/time-zone.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";
import type { FenceRecord } from "../../services/fencer/types.ts";
import type { Cluster, Node, Values } from "../../services/scheduler/mod.ts";
import { withClusterProperties, withFrontEndDeviceTypes } from "../cib/presentation.ts";
import type { ToolContext } from "../context.ts";
import { fenceEvents } from "../fencing/events.ts";
import { clusterOf } from "../resource/state.ts";

export interface Snapshot {
  readonly cluster: Cluster;
  readonly provenance: Provenance;
  readonly visibleAttributes: (node: Node) => Values;
  /** The newest first. A file has none. */
  readonly fenceEvents: readonly FenceRecord[];
}

export async function readSnapshot(context: ToolContext): Promise<Snapshot> {
  if (context.cib.isLive) return liveSnapshot(await (await context.localNode()).report(), context);
  const cluster = clusterOf(await context.cib.read());
  return { cluster, provenance: recordedProvenance(cluster), visibleAttributes: withoutRecords, fenceEvents: [] };
}

function withoutRecords({ attributes }: Node): Values {
  return new Map([...attributes].filter(([name]) => !name.startsWith("systole-")));
}

export function liveSnapshot(report: StatusReport, { resource }: ToolContext): Snapshot {
  const configuration = configurationAt(report.cib, momentAt(report.epochMs, localZone));
  const nodes = readNodes(report.cib, report.nodes, { quorumState: report.standing, configuration });
  const cib = withClusterProperties(withMembership(report, nodes), report.cluster);
  // As in cibadmin, agents see the stored names of fence devices.
  const cluster = clusterOf(resource === undefined ? withFrontEndDeviceTypes(cib) : cib, report.epochMs);
  const visibleAttributes = (node: Node): Values =>
    new Map([
      ...[...withoutRecords(node)].map(([name, value]) => [name, redactedAttribute(name, value)] as const),
      ["#feature-set", cib.attributes["crm_feature_set"] ?? ""],
    ]);
  const releases = nodes.filter(({ state }) => state === "online").map((node) => node.nodeState?.attributes[RELEASE]);
  const provenance = {
    ...recordedProvenance(cluster),
    isMixed: new Set(releases).size > 1,
    change: lastChange(report.cib),
  };
  return { cluster, provenance, visibleAttributes, fenceEvents: fenceEvents(report.fencingHistory, report.cib) };
}

const ABSENT = { in_ccm: "false", crmd: "offline", join: "down" };
/** The attributes of <node_state> by which Pacemaker records each state of a node. */
const RECORDED_AS: Partial<Record<NodeState, Readonly<Record<string, string>>>> = {
  pending: { in_ccm: "true", crmd: "online", join: "pending" },
  offline: { ...ABSENT, expected: "down" },
  unclean: { ...ABSENT, expected: "member" },
};

/**
 * The CIB with the membership and quorum that this node sees. Only a partition with quorum writes the CIB, so elsewhere
 * the stored CIB still shows lost nodes as online. Before this node has formed a membership, no node gets a state.
 */
function withMembership({ cib, standing }: StatusReport, nodes: readonly NodeFacts[]): Element {
  const states = nodes.flatMap(({ id, name, type, state, nodeState }) => {
    const isUnseen = standing === undefined || (nodeState === undefined && state !== "pending");
    if (isUnseen) return [];
    const recorded = nodeState ?? element("node_state", { id, uname: name });
    return [type === "member" ? withAttributes(recorded, RECORDED_AS[state] ?? {}) : recorded];
  });
  const added = nodes
    .filter((node) => node.element === undefined && node.type === "member")
    .map(({ id, name }) => element("node", { id, uname: name }));
  const status = childNamed(cib, "status");
  const sections = childNamed(cib, "configuration")?.children.map((section) =>
    section.name === "nodes" ? { ...section, children: [...section.children, ...added] } : section,
  );
  const quorum = { "have-quorum": standing?.quorate ? "1" : "0", "dc-uuid": standing?.coordinator.toString() };
  return element("cib", { ...cib.attributes, ...quorum }, [
    element("configuration", {}, sections),
    element("status", {}, [...states, ...childrenNamed(status, "tickets")]),
  ]);
}

/** Systole records the time in UTC, and the user as the client. Pacemaker shows local time. */
function lastChange(cib: Element): Provenance["change"] {
  const { "cib-last-written": written, "update-client": who, "update-origin": origin } = cib.attributes;
  return {
    time: written && clockText(lastWritten(cib).nowEpochSeconds),
    user: who?.replace(/^(\S+)@\S+$/, "$1"),
    client: who && "systole",
    origin,
  };
}
