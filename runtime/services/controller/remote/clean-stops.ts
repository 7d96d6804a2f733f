// Remembers in the configuration that a remote node was disconnected cleanly, and which services it has kept.
//
// The node's <node_state> says the same, but the status is lost when all members exit. If the node were unreachable
// after that, it would be fenced like one that was never seen. So the property `systole-disconnected-NAME`, the
// "record", holds a copy. After each step, the coordinator of a primary view brings state and record into line:
//
//   the node, by its <node_state>             without a record    with a record
//   ---------------------------------------   -----------------   ---------------------------------
//   connected, or lost                        nothing             remove the record
//   disconnected, empty or with services      create the record   update the record
//   fenced                                    nothing             update the record: no services
//   unknown, because the status was lost      nothing             restore the state from the record
//   deleted, or a guest                       nothing             remove the record
//
// A record can be trusted because nothing is started on the node while the record exists: it is removed, at the latest,
// in the change that names the node's next owner, and no operation is sent before that change is committed
// (write-ahead.ts).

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

/** The text of each record, by the name of its node. */
const recordedStopsIn = memoize((records: readonly SafetyRecord[]): ReadonlyMap<string, string | undefined> => {
  const stops = records.filter(({ kind }) => kind === REMOTE_STOP);
  return new Map(stops.map(({ name, pair }) => [name.slice(REMOTE_STOP.name.length), pair.attributes["value"]]));
});

/** The states for which a record is created. */
const stoppedStates = nodeStatesWhere((state) => wasConnectedSinceFence(state) && isCleanlyDisconnected(state));

/** Applies the table above to each node that has a record or needs one. */
export function reconcileCleanStops(context: ControllerContext): void {
  const { writer, primary } = context;
  if (!primary) return;

  const records = recordedStopsIn(safetyRecords(writer.working));
  const stopped = stoppedStates(writer.working).map(idOf);
  const nodes = remoteNodes(writer.working);

  for (const name of new Set([...records.keys(), ...stopped])) {
    // False for a guest, and for a node whose connection was deleted.
    const isRemoteNode = nodes.get(name)?.kind === "remote";
    if (isRemoteNode && records.has(name) && !isSeen(writer.working, name)) restoreState(name, context);

    // Without a clean stop, the text is undefined, which removes the record.
    const stop = isRemoteNode ? cleanStopOf(writer.working, name, records.has(name)) : undefined;
    const text = stop && JSON.stringify(stop);
    if (text !== records.get(name))
      writer.writeForView([clusterRecordEdit(writer.working, REMOTE_STOP.name + name, text)], undefined);
  }
}

/** Whether the node is not connected, and its services are known: it has none, or they were left running on purpose. */
function isCleanlyDisconnected(state: Element): boolean {
  return (isUnused(state) || LEFT_RUNNING in state.attributes) && !isLost(state);
}

/**
 * Whether a daemon has been attached, and the node was not fenced since. Only then is a record created. Creating it
 * after a fence would make the failover wait for a configuration write on every member.
 */
function wasConnectedSinceFence({ attributes }: Element): boolean {
  return INCARNATION in attributes && attributes["node_fenced"] === "0";
}

/** The record that the node should have, if any. `isRecorded`: it has one already. */
function cleanStopOf(cib: Element, name: string, isRecorded: boolean): RemoteStop | undefined {
  const state = remoteState(cib, name);
  if (state === undefined || !isCleanlyDisconnected(state) || !(isRecorded || wasConnectedSinceFence(state)))
    return undefined;

  const { agents: active, promoted } = leftoversIn(state);
  const agents = [...active, ...unobservedOn(cib, name)];
  // `shutdown` means that the daemon has stopped too. A node with services then waits until the daemon answers, because
  // a failed attempt to connect would get it fenced. For an empty node, such an attempt is harmless.
  const awaitsDaemon = agents.length > 0 && transientAttribute(cib, name, "shutdown") !== undefined;
  return { era: erasOf(cib).at(-1) ?? "", agents, promoted, awaitsDaemon };
}

/**
 * Rebuilds a lost <node_state> from the record, with a history for each service. A record of another era is ignored.
 */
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
