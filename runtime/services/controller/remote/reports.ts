// Handles what the members report about remote nodes: that they have attached to one, have lost it, or have reached its
// daemon. A report names its session by the epoch, which tells the present owner from a former one.
// docs/internals/remote-nodes.md has the terms; search.ts explains a search.

import type { NodeId } from "../../../kernel/membership/view.ts";
import { LOST } from "../../../model/cib/remote-nodes.ts";
import { isRecurring } from "../../executor/history.ts";
import type { RemoteReport, Session } from "../../remote/messages.ts";
import {
  ISSUED_EPOCH,
  issuedEpoch,
  ownerOf,
  remoteState,
  SILENCE,
  stateEdit,
  unreachedBy,
} from "../../remote/node-state.ts";
import type { ControllerContext } from "../effects.ts";
import { historyOf } from "../status/history.ts";
import { allowConnection, recordOff, reportReboot } from "./absence.ts";
import { recordAddress } from "./addresses.ts";
import { hasCrashedAtWork, isNewBoot, recordAttach } from "./attach.ts";
import type { Ownership } from "./ownership.ts";
import { Search } from "./search.ts";
import { endSession, liveOwner, reprobe, setUnreached, updateState } from "./sessions.ts";

export function handleReport(
  ownership: Ownership,
  report: RemoteReport,
  from: NodeId,
  context: ControllerContext,
): void {
  if (context.incarnationOf(from) === undefined) return;

  const { remote, epoch } = report;
  const cib = context.writer.working;
  const isOwner = ownerOf(cib, remote)?.epoch === epoch;
  switch (report.type) {
    case "remote-attached":
      attached(ownership, report, from, context);
      break;
    case "remote-superseded":
      // The daemon knows a higher epoch than was issued: the status was lost, and the clock is behind.
      if (report.laterEpoch > issuedEpoch(cib, remote))
        context.writer.write([stateEdit(remote, { [ISSUED_EPOCH]: `${report.laterEpoch}` })]);
      endSession(report, from, context);
      break;
    case "remote-silent":
      if (isOwner) silent(ownership, report, from, context);
      break;
    case "remote-lost":
      if (!isOwner) endSession(report, from, context);
      // If the connection has a recurring monitor, its failure follows, and its on-fail decides.
      else if (!historyOf(cib, `${from}`, remote)?.children.some(isRecurring))
        ownership.lose(remote, report.reason, context);
      break;
    case "remote-rebooted":
      if (isOwner) rebooted(ownership, report, from, context);
      else endSession(report, from, context);
      break;
    case "remote-answers":
      answered(ownership, report, from, context);
      break;
    case "remote-moved":
      recordAddress(remote, report.address, context);
      break;
  }
}

/**
 * Handles a member's report that it has attached to the daemon. The member becomes the owner, except in three cases:
 * - A later epoch was issued meanwhile, so this session is ended.
 * - The node has rebooted, and its connection is managed. It is recorded as off.
 * - The daemon fell silent unannounced while it was starting or promoting a resource, and a new daemon answers. That
 *   resource's agent may still be running, so the node is lost.
 */
function attached(
  ownership: Ownership,
  report: Extract<RemoteReport, { type: "remote-attached" }>,
  from: NodeId,
  context: ControllerContext,
): void {
  const { remote, epoch } = report;
  const cib = context.writer.working;
  const isOwner = ownerOf(cib, remote)?.epoch === epoch;
  const isOutdated = !isOwner && epoch < issuedEpoch(cib, remote);
  const search = ownership.searchOf(remote);

  if (isOutdated) endSession(report, from, context);
  else if (isNewBoot(report, cib) && ownership.termsOf(remote)?.isManaged) rebooted(ownership, report, from, context);
  else if (!isOwner && search?.isUnannounced && hasCrashedAtWork(report, cib)) {
    endSession(report, from, context);
    ownership.lose(remote, "its daemon has crashed", context);
  } else {
    recordAttach(report, from, context);
    ownership.endSearch(remote, context);
  }
}

/**
 * Ends the session of a node that has rebooted, and records that it runs nothing. If the connection is unmanaged, no
 * probe can follow, so the history stays and keeps the services from starting elsewhere.
 */
function rebooted(ownership: Ownership, session: Session, owner: NodeId, context: ControllerContext): void {
  const { remote } = session;
  ownership.endSearch(remote, context);
  if (ownership.termsOf(remote)?.isManaged === false) {
    endSession(session, owner, context);
    reprobe(remote, owner, context);
  } else {
    recordOff(remote, context);
    reportReboot(remote, context);
  }
}

/** Begins the search for a node whose owner hears nothing from it. */
function silent(
  ownership: Ownership,
  { remote, silentMs, allowedMs }: Extract<RemoteReport, { type: "remote-silent" }>,
  owner: NodeId,
  { writer, nowMs }: ControllerContext,
): void {
  const search = new Search(silentMs, allowedMs, nowMs);
  search.resume(owner, remoteState(writer.working, remote)?.attributes[SILENCE]);
  // An announced restart is allowed more time than the detection time.
  search.isUnannounced = allowedMs <= ownership.detectionMs(remote);
  ownership.beginSearch(remote, search, nowMs);
}

/** Handles a member's report that the daemon has answered its dial. */
function answered(ownership: Ownership, { remote, epoch }: Session, member: NodeId, context: ControllerContext): void {
  const search = ownership.searchOf(remote);
  const { members = [], isManaged = true, isRestartable = false } = ownership.termsOf(remote) ?? {};
  const marked = unreachedBy(remoteState(context.writer.working, remote));
  // A search updates the list of unreached members only while one member tries to attach. If all allowed members are on
  // that list, none tries, so this member is taken off it here.
  const isStalled = members.length > 0 && members.every((id) => marked.includes(id));
  if (search === undefined || isStalled) setUnreached(remote, context, (id, isMarked) => isMarked && id !== member);
  if (members.includes(member) || !isManaged) search?.answered(member, !isManaged, context.nowMs);

  // The dial began before the last epoch was issued, so its answer may be outdated.
  if (epoch !== issuedEpoch(context.writer.working, remote)) return;

  // The node stays lost if it has an owner, which notices the return itself, or if its fence has begun. A guest that
  // can be restarted counts as being fenced.
  const isFenced = isRestartable || context.isFencingRemote(remote);
  const mayReturn = liveOwner(remote, context) === undefined && !isFenced;
  if (mayReturn && updateState(remote, LOST, undefined, context)) context.replan(`${remote} answers again`);
  allowConnection(remote, member, context);
}
