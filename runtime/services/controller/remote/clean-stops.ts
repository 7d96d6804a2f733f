// Keeps the state of a cleanly disconnected remote node in the configuration. The status is lost when all members exit,
// and the node would then be fenced as one that was never seen.
//
// The record is removed in the change that names the node's next owner, and no operation is sent before that is
// committed (write-ahead.ts). So nothing has been started there while a record exists.

import type { Element } from "../../../kernel/cib/element.ts";
import { memoize } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { isLost, isSeen, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { nodeStatesWhere } from "../../../model/cib/status-section.ts";
import { erasOf } from "../../../model/records/eras.ts";
import { type RemoteStop, remoteStopOf } from "../../../model/records/kept-state.ts";
import {
  clusterRecordEdit,
  REMOTE_STOP,
  type SafetyRecord,
  safetyRecords,
} from "../../../model/records/safety-state.ts";
import { INCARNATION, LEFT_RUNNING } from "../../../model/status/nodes.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import { ISSUED_EPOCH, issuedEpoch, isUnused, remoteState, stateEdit } from "../../remote/node-state.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { ControllerContext } from "../effects.ts";
import { keptHistoryEdit, leftoversIn } from "../maintenance/left-running.ts";
import { awaitDaemon } from "./absence.ts";
import { DISCONNECTED } from "./sessions.ts";

/** By node. */
const recordedStopsIn = memoize((records: readonly SafetyRecord[]): ReadonlyMap<string, string | undefined> => {
  const stops = records.filter(({ kind }) => kind === REMOTE_STOP);
  return new Map(stops.map(({ name, pair }) => [name.slice(REMOTE_STOP.name.length), pair.attributes["value"]]));
});

const stoppedStates = nodeStatesWhere((state) => wasConnectedSinceFence(state) && isCleanlyDisconnected(state));

/** Restores a lost state from its record, and otherwise makes the record follow the state. */
export function reconcileCleanStops(context: ControllerContext): void {
  const { writer, primary } = context;
  if (!primary) return;

  const records = recordedStopsIn(safetyRecords(writer.working));
  const stopped = stoppedStates(writer.working).map(idOf);
  const nodes = remoteNodes(writer.working);

  for (const name of new Set([...records.keys(), ...stopped])) {
    const isRemoteNode = nodes.get(name)?.kind === "remote";
    if (isRemoteNode && records.has(name) && !isSeen(writer.working, name)) restoreState(name, context);

    const stop = isRemoteNode ? cleanStopOf(writer.working, name, records.has(name)) : undefined;
    const text = stop && JSON.stringify(stop);
    if (text !== records.get(name))
      writer.writeForView([clusterRecordEdit(writer.working, REMOTE_STOP.name + name, text)], undefined);
  }
}

function isCleanlyDisconnected(state: Element): boolean {
  return (isUnused(state) || LEFT_RUNNING in state.attributes) && !isLost(state);
}

/** A fence begins no record, so that a failover waits for no disk. */
function wasConnectedSinceFence({ attributes }: Element): boolean {
  return INCARNATION in attributes && attributes["node_fenced"] === "0";
}

function cleanStopOf(cib: Element, name: string, isRecorded: boolean): RemoteStop | undefined {
  const state = remoteState(cib, name);
  if (state === undefined || !isCleanlyDisconnected(state) || !(isRecorded || wasConnectedSinceFence(state)))
    return undefined;

  const { agents: active, promoted } = leftoversIn(state);
  const agents = [...active, ...unobservedOn(cib, name)];
  // An empty node gets one attempt to connect anyway, because its failure fences nothing.
  const awaitsDaemon = agents.length > 0 && transientAttribute(cib, name, "shutdown") !== undefined;
  return { era: erasOf(cib).at(-1) ?? "", agents, promoted, awaitsDaemon };
}

function restoreState(name: string, context: ControllerContext): void {
  const { writer } = context;
  const stop = remoteStopOf(writer.working, name);
  if (stop === undefined) return;

  const withServices = stop.agents.length > 0 && { expected: "member", [LEFT_RUNNING]: "true" };
  const attributes = {
    ...DISCONNECTED,
    ...withServices,
    node_fenced: "0",
    [ISSUED_EPOCH]: `${issuedEpoch(writer.working, name)}`,
  };
  writer.write([stateEdit(name, attributes), keptHistoryEdit(name, stop)]);

  const reason = `${name} was disconnected before the cluster started`;
  if (stop.awaitsDaemon) awaitDaemon(name, reason, context);
  else context.replan(reason);
}
