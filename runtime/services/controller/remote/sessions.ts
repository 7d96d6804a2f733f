// The coordinator's record of who owns each remote node, and of whether it is up. All of it is in the status, so the
// next coordinator goes on from there.

import { childNamed, type Element, withAttributes, withChildren } from "../../../kernel/cib/element.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { CibEdit } from "../../../kernel/messages.ts";
import { OCF } from "../../../model/cib/ocf-codes.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { nodeStatePath } from "../../../model/cib/status-section.ts";
import { ENTRY, historiesOf, lastFailureId } from "../../../model/history/entries.ts";
import { emptyRemoteNodes } from "../../../model/records/cluster-stop.ts";
import { LEFT_RUNNING, RELEASE } from "../../../model/status/nodes.ts";
import { attributeEdit, transientAttribute } from "../../attributes/edits.ts";
import { isFailure, isRecurring } from "../../executor/history.ts";
import type { ExecutorOrder, NodeKey, OperationResult } from "../../operation.ts";
import type { RemoteReport, Session } from "../../remote/messages.ts";
import {
  failedStartAttribute,
  formatOwner,
  ISSUED_EPOCH,
  isConnected,
  issuedEpoch,
  isUnused,
  OWNER,
  ownerOf,
  remoteState,
  remoteStates,
  stateEdit,
} from "../../remote/node-state.ts";
import { recordElement, unobservedOn } from "../../start-records/reported.ts";
import { cleanUp } from "../cleanup.ts";
import { type ControllerContext, configurationOf, nodeName } from "../effects.ts";
import { unmanagedServices } from "../maintenance/unmanaged.ts";
import { externalFailureEdits } from "../status/external-failure.ts";
import { activeResources, callIdOf, historyOf, historyPath, isActive, isHealthyOn } from "../status/history.ts";
import { forgetEdits, INCARNATION } from "../status/node-states.ts";
import { forgetFailureEdits, forgetResourceEdits } from "../status/results.ts";

const DOWN = { in_ccm: "false", expected: "down", [OWNER]: null, [LEFT_RUNNING]: null } as const;

/**
 * The epoch for a new connection, and the edit that must be committed before it is used. The clock covers a status that
 * was lost.
 */
export function nextEpoch(name: string, { writer, epochMs }: ControllerContext): { epoch: number; edit: CibEdit } {
  const epoch = Math.max(issuedEpoch(writer.working, name) + 1, Math.floor(epochMs));
  const isNew = remoteState(writer.working, name) === undefined;
  return { epoch, edit: stateEdit(name, { ...(isNew ? DOWN : {}), [LEFT_RUNNING]: null, [ISSUED_EPOCH]: `${epoch}` }) };
}

export function recordReport(report: RemoteReport, from: NodeId, context: ControllerContext): void {
  if (context.incarnationOf(from) === undefined) return;

  const { remote, epoch } = report;
  const cib = context.writer.working;
  const isOwner = ownerOf(cib, remote)?.epoch === epoch;
  switch (report.type) {
    case "remote-attached":
      if (isOwner || epoch >= issuedEpoch(cib, remote)) recordAttach(report, from, context);
      else release(report, from, context);
      break;
    case "remote-superseded":
      // An epoch that no coordinator remembers: the status was lost, and the clock is behind.
      if (report.laterEpoch > issuedEpoch(cib, remote))
        context.writer.write([stateEdit(remote, { [ISSUED_EPOCH]: `${report.laterEpoch}` })]);
      release(report, from, context);
      break;
    case "remote-lost":
      if (isOwner) recordUnmonitoredLoss(report, from, context);
      else release(report, from, context);
      break;
    case "remote-rebooted":
      if (isOwner) recordReboot(remote, context);
      else release(report, from, context);
      break;
    case "remote-answers":
      if (epoch === issuedEpoch(cib, remote)) admit(remote, from, context);
      break;
  }
}

function recordAttach(
  report: Extract<RemoteReport, { type: "remote-attached" }>,
  member: NodeId,
  context: ControllerContext,
): void {
  const { remote, epoch, incarnation, version } = report;
  const cib = context.writer.working;
  const state = remoteState(cib, remote);
  const isTakeover = ownerOf(cib, remote)?.epoch !== epoch;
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
  };
  const kept = isSameDaemon ? historiesOf(state) : [];
  // Start records end with a boot. Services that were left running keep their attributes, such as promotion scores.
  const isFresh = isTakeover && !isSameDaemon && report.recorded.length === 0;
  const forgotten = isFresh ? forgetEdits(state, remote) : [];
  const inherited = isTakeover ? [inheritedEdit(report, kept), ...pastBreakEdits(remote, member, context)] : [];
  // It was the former daemon that asked to leave.
  const stays = isFresh || isSameDaemon ? undefined : attributeEdit(cib, remote, "shutdown", null);
  const edits = [...forgotten, stateEdit(remote, attributes), ...inherited, ...(stays === undefined ? [] : [stays])];
  context.writer.report(edits, undefined);

  const text = `${remote} is connected through ${nodeName(context.config, member)}`;
  context.report({ kind: "view", code: "remote-connected", text, severity: "info", node: remote });
  context.replan(text);
}

/**
 * With `reconnect_interval`, the scheduler fences for any recorded break, even for one that the node has since returned
 * from. Fail counts stay.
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
function inheritedEdit(
  { remote, recorded }: Extract<RemoteReport, { type: "remote-attached" }>,
  histories: readonly Element[],
): CibEdit {
  const active = new Set(histories.filter(isActive).map(({ attributes }) => attributes["id"]));
  const unobserved = recorded.filter(({ id }) => !active.has(id));
  const kept = histories.filter(({ attributes }) => !unobserved.some(({ id }) => id === attributes["id"]));

  const resources = { name: "lrm_resources", attributes: {}, children: kept.map(withoutMonitors) };
  const element = { name: "lrm", attributes: { id: remote }, children: [resources, ...unobserved.map(recordElement)] };
  return { edit: "put", parent: nodeStatePath(remote), element };
}

/**
 * The new executor runs no monitors yet, and counts its results from the start. A failure that a monitor has seen end
 * goes with that monitor.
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

/** Ends a member's session. Its connection is probed again, unless it has failed: the scheduler needs that failure. */
function release({ remote, epoch }: Session, member: NodeId, context: ControllerContext): void {
  const { writer } = context;
  context.emit({
    type: "send",
    to: member,
    message: { type: "remote-order", remote, epoch, order: { type: "release" } },
  });

  const owner = ownerOf(writer.working, remote);
  if (owner?.epoch === epoch) writer.write([stateEdit(remote, { in_ccm: "false", [OWNER]: null })]);
  else if (owner?.member === member) return;
  if (!isHealthyOn(writer.working, `${member}`, remote)) return;

  context.send(member, { type: "history-clear", resource: remote });
  writer.write(forgetResourceEdits(writer.working, `${member}`, remote));
  context.replan(`${nodeName(context.config, member)} no longer has the connection of ${remote}`);
}

export function recordFence(name: string, context: ControllerContext): void {
  recordOff(name, context);
  awaitDaemon(name, `${name} is off`, context);
}

/**
 * The connection of a node that runs nothing waits until the daemon answers again, instead of failing on one member
 * after the other.
 */
function awaitDaemon(name: string, why: string, context: ControllerContext): void {
  const { writer } = context;
  if (remoteNodes(writer.working).get(name)?.kind !== "remote") return;

  const edit = attributeEdit(writer.working, name, "shutdown", epochSeconds(context));
  if (edit !== undefined) writer.write([edit]);
  context.replan(why);
}

/** The status is lost when all members exit, but the record of a cluster stop tells which nodes it has left empty. */
export function recordStoppedNodes(context: ControllerContext): void {
  const { writer, primary } = context;
  for (const name of primary ? emptyRemoteNodes(writer.working) : []) {
    if (remoteState(writer.working, name) !== undefined || !remoteNodes(writer.working).has(name)) continue;

    writer.write([stateEdit(name, { ...DOWN, node_fenced: "0", [ISSUED_EPOCH]: "0" })]);
    awaitDaemon(name, `${name} was stopped with the cluster`, context);
  }
}

function recordReboot(name: string, context: ControllerContext): void {
  recordOff(name, context);
  const text = `${name} has rebooted; its resources are checked again`;
  context.report({ kind: "view", code: "node-restarted", text, severity: "warning", node: name });
  context.replan(`${name} has rebooted`);
}

function recordOff(name: string, context: ControllerContext): void {
  const { writer } = context;
  const before = writer.working;
  const state = remoteState(before, name);
  const owner = ownerOf(before, name);
  if (owner !== undefined && context.incarnationOf(owner.member) === owner.incarnation)
    release({ remote: name, epoch: owner.epoch }, owner.member, context);

  // The new epoch outdates every report from before.
  const attributes = {
    ...DOWN,
    node_fenced: epochSeconds(context),
    [ISSUED_EPOCH]: `${issuedEpoch(before, name) + 1}`,
  };
  writer.write([...forgetEdits(state, name), stateEdit(name, attributes)]);
  context.onLoss({ id: name, name }, before);
}

/** The member can reach the daemon again. */
function admit(name: string, member: NodeId, context: ControllerContext): void {
  const { writer } = context;
  const isHeld = context.incarnationOf(name) === undefined;
  const edit = isHeld ? attributeEdit(writer.working, name, "shutdown", null) : undefined;
  if (edit !== undefined) {
    writer.write([edit]);
    context.replan(`${name} answers again`);
  }

  const history = historyOf(writer.working, `${member}`, name);
  const hasFailed = transientAttribute(writer.working, `${member}`, failedStartAttribute(name)) !== undefined;
  if (hasFailed && (history === undefined || !isActive(history)))
    cleanUp({ resource: name, node: nodeName(context.config, member), operation: "start_0" }, context);
}

/** Call after the result of an operation of a connection is written. */
export function recordConnectionResult(result: OperationResult, before: Element, context: ControllerContext): void {
  const { action, intervalMs, resource } = result.operation;
  const owner = ownerOf(context.writer.working, resource.id);
  if (action === "migrate_from" && isFailure(result)) takeBackMigration(result, context);

  const state = remoteState(context.writer.working, resource.id);
  if (action === "start" && isFailure(result) && state !== undefined && isUnused(state))
    awaitDaemon(resource.id, `${resource.id} is not reachable`, context);
  if (owner?.member !== result.node && isSessionGone(result, before))
    cleanUp({ resource: resource.id, node: nodeName(context.config, result.node) }, context);
  if (owner?.member !== result.node || owner.incarnation !== result.incarnation) return;

  if (action === "stop" && !isFailure(result)) recordStop(resource.id, owner.epoch, context);
  else if (action === "monitor" && intervalMs > 0) recordMonitor(result, before, context);
}

/**
 * The member has handed the node over to one that was lost at once. That says nothing about the node, which the
 * scheduler would fence.
 */
function isSessionGone(result: OperationResult, before: Element): boolean {
  const { action, intervalMs, resource } = result.operation;
  const history = historyOf(before, `${result.node}`, resource.id);
  const hasFailedBefore = childNamed(history, ENTRY, lastFailureId(resource.id)) !== undefined;
  return action === "monitor" && intervalMs > 0 && result.rc === OCF.notRunning && !hasFailedBefore;
}

/**
 * The scheduler would fence the node, although its owner still has it. So this counts as a failed start on the target,
 * and the source is probed again.
 */
function takeBackMigration({ node, operation }: OperationResult, context: ControllerContext): void {
  const { writer, config } = context;
  const { id } = operation.resource;
  for (const name of [operation.meta["migrate_source"] ?? "", nodeName(config, node)])
    cleanUp({ resource: id, node: name }, context);

  const edit = attributeEdit(writer.working, `${node}`, failedStartAttribute(id), "INFINITY");
  if (edit !== undefined) writer.write([edit]);
}

function recordMonitor(result: OperationResult, before: Element, context: ControllerContext): void {
  const { id: name } = result.operation.resource;
  const isLost = isFailure(result);
  if (isLost !== isConnected(remoteState(context.writer.working, name))) return;

  if (isLost) recordLoss(name, result.reason, before, context);
  else context.writer.report([stateEdit(name, { in_ccm: "true" })], undefined);
}

function recordUnmonitoredLoss(
  { remote, reason }: Extract<RemoteReport, { type: "remote-lost" }>,
  member: NodeId,
  context: ControllerContext,
): void {
  const before = context.writer.working;
  if (isMonitored(before, member, remote)) return;

  if (recordFailure(remote, member, reason, context)) context.replan(`${remote} is lost`);
  if (isConnected(remoteState(before, remote))) recordLoss(remote, reason, before, context);
}

/**
 * Call before each plan: a connection that was lost in maintenance has no failure yet, and the plan may not get as far
 * as its monitor.
 */
export function recordFailedConnections(context: ControllerContext): void {
  for (const state of remoteStates(context.writer.working)) {
    const { id: name = "" } = state.attributes;
    const owner = isConnected(state) ? undefined : ownerOf(context.writer.working, name);
    const isOwned = owner !== undefined && context.incarnationOf(owner.member) === owner.incarnation;
    if (isOwned && !isMonitored(context.writer.working, owner.member, name))
      recordFailure(name, owner.member, "its daemon does not answer", context);
  }
}

function isMonitored(cib: Element, member: NodeId, connection: string): boolean {
  return historyOf(cib, `${member}`, connection)?.children.some(isRecurring) === true;
}

/**
 * The scheduler fences a node whose connection has failed. Returns false if that is recorded already, or if the
 * connection is unmanaged.
 */
function recordFailure(name: string, member: NodeId, reason: string, context: ControllerContext): boolean {
  const { writer, config } = context;
  const cib = writer.working;
  const host = remoteNodes(cib).get(name)?.host;
  const isUnmanaged = unmanagedServices(cib, configurationOf(context), `${member}`).some(
    (resource) => resource === name || resource === host,
  );
  if (isUnmanaged || !remoteNodes(cib).has(name) || !isHealthyOn(cib, `${member}`, name)) return false;

  const node = { id: `${member}`, name: nodeName(config, member) };
  const failure = { reason, uuid: config.runId, nowEpochSeconds: Number(epochSeconds(context)) };
  writer.report(externalFailureEdits(cib, node, name, failure), undefined);
  return true;
}

function recordLoss(name: string, reason: string, before: Element, context: ControllerContext): void {
  context.writer.report([stateEdit(name, { in_ccm: "false" })], undefined);

  const text = `${name} is lost: ${reason}. Its resources may still run there`;
  context.report({ kind: "view", code: "remote-lost", text, severity: "error", node: name });
  context.onLoss({ id: name, name }, before);
}

/** What is still active keeps its history, so that it is not started elsewhere. */
function recordStop(name: string, epoch: number, context: ControllerContext): void {
  const cib = context.writer.working;
  const state = remoteState(cib, name);
  const isEmpty = activeResources(cib, name).length === 0 && unobservedOn(cib, name).length === 0;
  const issued = { [ISSUED_EPOCH]: `${Math.max(issuedEpoch(cib, name), epoch + 1)}` };
  const history = isEmpty && childNamed(state, "lrm") !== undefined ? historyPath(name).slice(0, -1) : undefined;
  const busy = { expected: "member", [LEFT_RUNNING]: isConnected(state) ? "true" : null };
  const edits: CibEdit[] = [
    ...(history === undefined ? [] : [{ edit: "delete", path: history } as const]),
    stateEdit(name, { ...DOWN, ...issued, ...(!isEmpty && busy) }),
  ];
  context.writer.report(edits, undefined);

  const text = `${name} is disconnected`;
  if (isConnected(state)) context.report({ kind: "view", code: "remote-left", text, severity: "info", node: name });
}

function epochSeconds({ epochMs }: ControllerContext): string {
  return `${Math.floor(epochMs / 1000)}`;
}

/** Undefined unless the node is connected, and its owner is still a member. */
export function sessionEpoch(name: string, { writer, incarnationOf }: ControllerContext): number | undefined {
  const owner = ownerOf(writer.working, name);
  if (owner === undefined || incarnationOf(owner.member) !== owner.incarnation) return undefined;
  return isConnected(remoteState(writer.working, name)) ? owner.epoch : undefined;
}

/** The executor of a remote node is reached through the member that owns it. */
export function sendOrder(to: NodeKey, order: ExecutorOrder, { writer, emit }: ControllerContext): void {
  if (typeof to !== "string") {
    emit({ type: "send", to, message: order });
    return;
  }

  const owner = ownerOf(writer.working, to);
  if (owner !== undefined)
    emit({ type: "send", to: owner.member, message: { type: "remote-order", remote: to, epoch: owner.epoch, order } });
}
