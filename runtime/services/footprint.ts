// Derives a node's footprint from the CIB: what may still be running on that member or remote node. The footprint
// alone decides whether it is safe to take over the node's services. See runtime/services/controller/node-states.md.

import { childrenNamed, type Element } from "../kernel/cib/element.ts";
import { memoize } from "../kernel/objects.ts";
import { idOf } from "../model/cib/elements.ts";
import { isLost } from "../model/cib/remote-nodes.ts";
import { configSection } from "../model/cib/sections.ts";
import { nodeState } from "../model/cib/status-section.ts";
import { type BootMark, isFreshBoot, parseBootMark, statusBoot } from "../model/fencing/boots.ts";
import { historiesOf } from "../model/history/entries.ts";
import { cleanlyStoppedIncarnation, emptyRemoteNodes } from "../model/records/cluster-stop.ts";
import { keptStateOf, remoteStopOf } from "../model/records/kept-state.ts";
import { CUT_OFF, KEPT_SERVICES, nodeRecord } from "../model/records/node-records.ts";
import { LEFT_RUNNING } from "../model/status/nodes.ts";
import { isActive } from "./controller/status/history.ts";
import { isDown } from "./controller/status/node-states.ts";
import { isUnseen } from "./remote/node-state.ts";

export type Footprint =
  | { readonly runs: "nothing" | "anything" }
  /** The node has stopped cleanly, and left these services running. */
  | { readonly runs: "named"; readonly services: readonly string[] }
  /** Storage fencing has cut the node off. `mark`: the incarnation and the boot that have lost the storage. */
  | { readonly runs: "cut-off"; readonly mark: BootMark };

const NOTHING: Footprint = { runs: "nothing" };
const ANYTHING: Footprint = { runs: "anything" };

/** `id`: a member's number, or the name of a remote node. */
export function footprintOf(cib: Element, id: string): Footprint {
  const mark = cutOffMarks(cib).get(id);
  if (mark !== undefined && !isFreshBoot(mark.boot, statusBoot(cib, id))) return { runs: "cut-off", mark };

  const state = nodeState(cib, id);
  return state === undefined || isUnseen(state) ? recordedFootprint(cib, id) : footprintIn(state);
}

/** The footprint by the configuration alone. Unlike the status, the configuration outlasts a restart of all members. */
export function recordedFootprint(cib: Element, id: string): Footprint {
  if (cleanlyStoppedIncarnation(cib, id) !== undefined || emptyRemoteNodes(cib).includes(id)) return NOTHING;

  const services =
    keptStateOf(cib, id)?.services ??
    nodeRecord(cib, id, KEPT_SERVICES)?.split(" ") ??
    remoteStopOf(cib, id)?.agents.map((agent) => agent.id);
  return services === undefined ? ANYTHING : keeping(services);
}

/** The services that the node left running when it stopped. Empty unless it stopped cleanly. */
export function keptServicesOf(cib: Element, id: string): readonly string[] {
  const footprint = footprintOf(cib, id);
  return footprint.runs === "named" ? footprint.services : [];
}

export function mayRunAnything(cib: Element, id: string): boolean {
  return footprintOf(cib, id).runs === "anything";
}

/** Whether its services may start elsewhere. */
export function isVacated(cib: Element, id: string): boolean {
  return ["nothing", "cut-off"].includes(footprintOf(cib, id).runs);
}

const footprintIn = memoize((state: Element): Footprint => {
  const hasStopped = isDown(state) || (LEFT_RUNNING in state.attributes && !isLost(state));
  return hasStopped ? keeping(historiesOf(state).filter(isActive).map(idOf)) : ANYTHING;
});

function keeping(services: readonly string[]): Footprint {
  return services.length === 0 ? NOTHING : { runs: "named", services };
}

/** Cached, because they are read after every step. */
const knownMarks = new WeakMap<Element, ReadonlyMap<string, BootMark>>();

/** The marks of the nodes that were cut off from storage, by node id. Includes marks that a new boot has outdated. */
export function cutOffMarks(cib: Element): ReadonlyMap<string, BootMark> {
  const nodes = configSection(cib, "nodes");
  if (nodes === undefined) return new Map();

  let marks = knownMarks.get(nodes);
  if (marks === undefined) {
    const texts = childrenNamed(nodes, "node").map(
      (node) => [idOf(node), nodeRecord(cib, idOf(node), CUT_OFF)] as const,
    );
    marks = new Map(texts.flatMap(([id, text]) => (text === undefined ? [] : [[id, parseBootMark(text)]])));
    knownMarks.set(nodes, marks);
  }
  return marks;
}
