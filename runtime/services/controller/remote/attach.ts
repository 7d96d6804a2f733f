// Records that a member has attached to a remote node, and so has become its owner. The new owner inherits the node's
// operation history if the daemon is the same; otherwise the daemon's start records are probed.
// docs/internals/remote-nodes.md has the terms.

import { childNamed, type Element, withAttributes, withChildren } from "../../../kernel/cib/element.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { LAST_HEARD, LOST, remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { nodeState, nodeStatePath } from "../../../model/cib/status-section.ts";
import { ENTRY, historiesOf, lastFailureId } from "../../../model/history/entries.ts";
import { RELEASE } from "../../../model/status/nodes.ts";
import { attributeEdit } from "../../attributes/edits.ts";
import { isPending, isRecurring } from "../../executor/history.ts";
import type { RemoteReport } from "../../remote/messages.ts";
import {
  formatOwner,
  ISSUED_EPOCH,
  isConnected,
  issuedEpoch,
  OWNER,
  ownerOf,
  remoteState,
  stateEdit,
} from "../../remote/node-state.ts";
import { recordElement } from "../../start-records/reported.ts";
import { type ControllerContext, nodeName } from "../effects.ts";
import { callIdOf, historyOf, isActive } from "../status/history.ts";
import { forgetEdits, INCARNATION, isDown } from "../status/node-states.ts";
import { forgetFailureEdits, forgetResourceEdits } from "../status/results.ts";
import { reportReboot } from "./absence.ts";
import { setUnreached } from "./sessions.ts";

type Attach = Extract<RemoteReport, { type: "remote-attached" }>;

/** Whether the node has rebooted during this session, and the status does not show that yet. */
export function isNewBoot({ remote, incarnation, hasRebooted }: Attach, cib: Element): boolean {
  return hasRebooted === true && remoteState(cib, remote)?.attributes[INCARNATION] !== `${incarnation}`;
}

export function recordAttach(report: Attach, member: NodeId, context: ControllerContext): void {
  const { remote, epoch, incarnation, version } = report;
  const cib = context.writer.working;
  const state = remoteState(cib, remote);
  const isBooted = isNewBoot(report, cib);
  const isTakeover = isBooted || ownerOf(cib, remote)?.epoch !== epoch;
  const isSameDaemon = state?.attributes[INCARNATION] === `${incarnation}`;
  if (!isTakeover && isSameDaemon && isConnected(state)) return;

  const attributes = {
    in_ccm: "true",
    expected: "member",
    node_fenced: "0",
    [OWNER]: formatOwner({ member, incarnation: context.incarnationOf(member) ?? 0, epoch }),
    [ISSUED_EPOCH]: `${Math.max(epoch, issuedEpoch(cib, remote))}`,
    [INCARNATION]: `${incarnation}`,
    [RELEASE]: version ?? null,
    [LOST]: null,
    [LAST_HEARD]: null,
  };

  const kept = isSameDaemon ? historiesOf(state) : [];
  // A new daemon without start records runs nothing, so the node's attributes are deleted. If services were left
  // running, they keep their attributes, such as promotion scores.
  const isFresh = isTakeover && !isSameDaemon && report.recorded.length === 0;
  const forgotten = isFresh ? forgetEdits(state, remote) : [];
  const inherited = isTakeover ? [inheritedEdit(report, kept), ...pastBreakEdits(remote, member, context)] : [];
  // A request to shut down came from the former daemon, and does not apply to the new one.
  const shutdownRemoval = isFresh || isSameDaemon ? undefined : attributeEdit(cib, remote, "shutdown", null);
  const edits = [
    ...forgotten,
    stateEdit(remote, attributes),
    ...inherited,
    ...(shutdownRemoval === undefined ? [] : [shutdownRemoval]),
  ];
  context.writer.writeForView([...edits, ...leftBehindEdits(remote, context)], undefined);

  // Take the new owner off the list of members that do not reach the node.
  setUnreached(remote, context, (id, isMarked) => isMarked && id !== member);
  if (isBooted) {
    // Delete the failure of the connection. While it is recorded, the node's services would start elsewhere before the
    // node is probed.
    context.writer.write(forgetFailureEdits(context.writer.working, `${member}`, remote));
    reportReboot(remote, context);
  }

  const text = `${remote} is connected through ${nodeName(context.config, member)}`;
  context.report({ kind: "view", code: "remote-connected", text, severity: "info", node: remote });
  context.replan(text);
}

/** Deletes the connection's history on members that left in maintenance. It has ended with their process. */
function leftBehindEdits(name: string, { writer: { working }, config }: ControllerContext): CibEdit[] {
  return config.nodes.flatMap(({ id }) => {
    const state = nodeState(working, `${id}`);
    return state !== undefined && isDown(state) ? forgetResourceEdits(working, `${id}`, name) : [];
  });
}

/** Whether a new daemon has replaced one that was activating a resource. That resource's agent may still be running. */
export function hasCrashedAtWork({ remote, incarnation, recorded }: Attach, cib: Element): boolean {
  const state = remoteState(cib, remote);
  if (state?.attributes[INCARNATION] === `${incarnation}` || recorded.length === 0) return false;

  return historiesOf(state).some(({ children }) => children.some(({ attributes }) => isPending(attributes)));
}

/**
 * Deletes the recorded failures of a connection that is up again, except failed starts. With `reconnect_interval`, the
 * scheduler would fence the node for them. Fail counts stay.
 */
function pastBreakEdits(name: string, owner: NodeId, { writer, config }: ControllerContext): CibEdit[] {
  const cib = writer.working;
  if (remoteNodes(cib).get(name)?.kind !== "remote") return [];

  return config.nodes.flatMap(({ id }) => {
    const history = historyOf(cib, `${id}`, name);
    const failure = childNamed(history, ENTRY, lastFailureId(name));
    if (history === undefined || failure === undefined || failure.attributes["operation"] === "start") return [];
    return id === owner || !isActive(history) ? forgetFailureEdits(cib, `${id}`, name) : [];
  });
}

/** The history that a new owner starts with. Whatever may run there, but is not active by the history, is probed. */
function inheritedEdit({ remote, recorded }: Attach, histories: readonly Element[]): CibEdit {
  const active = new Set(histories.filter(isActive).map(({ attributes }) => attributes["id"]));
  const unobserved = recorded.filter(({ id }) => !active.has(id));
  const kept = histories.filter(({ attributes }) => !unobserved.some(({ id }) => id === attributes["id"]));

  const resources = { name: "lrm_resources", attributes: {}, children: kept.map(withoutMonitors) };
  const element = { name: "lrm", attributes: { id: remote }, children: [resources, ...unobserved.map(recordElement)] };
  return { edit: "put", parent: nodeStatePath(remote), element };
}

/**
 * Adapts a history to the executor of a new owner, which runs no monitors yet and numbers its calls from the start:
 * removes the recurring monitors, and renumbers the other entries. A monitor's failure is removed too if a later
 * monitor has succeeded, because only that success showed that the failure was over.
 */
function withoutMonitors(history: Element): Element {
  const newest = (entries: readonly Element[]): number => Math.max(0, ...entries.map(callIdOf));
  const isFailedMonitor = (entry: Element): boolean => entry.attributes["interval"] !== "0" && !isRecurring(entry);

  const monitoredId = newest(history.children.filter(isRecurring));
  const operatedId = newest(history.children.filter(({ attributes }) => attributes["interval"] === "0"));
  const isOver = (entry: Element): boolean =>
    isFailedMonitor(entry) && callIdOf(entry) > operatedId && callIdOf(entry) < monitoredId;
  const entries = history.children.filter((entry) => !isRecurring(entry) && !isOver(entry));

  const ids = [...new Set(entries.map(callIdOf).filter((id) => id > 0))].sort((a, b) => a - b);
  const renumbered = entries.map((entry) =>
    callIdOf(entry) > 0 ? withAttributes(entry, { "call-id": `${ids.indexOf(callIdOf(entry)) + 1}` }) : entry,
  );
  return withChildren(history, renumbered);
}
