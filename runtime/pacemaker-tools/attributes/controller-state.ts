// Derives the state of Pacemaker's controller, as `crmadmin --status` reports it, from the cluster's status and the
// scheduler's plan.

import { setTimeout as sleep } from "node:timers/promises";
import type { Session } from "../../client/session.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";

export type ControllerState = "S_IDLE" | "S_TRANSITION_ENGINE" | "S_NOT_DC" | "S_ELECTION";

/**
 * The pause before a second check for work. An operation's result and the promotion score that its agent has set reach
 * the CIB in separate writes, and the cluster looks idle between them.
 */
const STABLE_MS = 200;

/**
 * The state of the named node; undefined unless that node responds now. Membership is not enough, because DRBD's
 * fence-peer handler takes a response as proof that the peer is alive.
 */
export async function controllerState(
  session: Session,
  name: string,
  signal: AbortSignal,
): Promise<ControllerState | undefined> {
  const look = () => session.call("status", { pending: true }, { signal });
  const report = await look();
  const id = report.nodes.find((node) => node.name === name)?.id;
  if (!(await responds(session, report, name, signal))) return undefined;
  if (report.standing?.established !== true) return "S_ELECTION";
  if (report.standing.coordinator !== id) return "S_NOT_DC";

  // Compute the plan here, so that a change counts even before the coordinator has planned it. The scheduler is large,
  // so it is loaded on demand.
  const { pendingWork } = await import("../../client/wait/idle.ts");
  if (pendingWork(report).length > 0) return "S_TRANSITION_ENGINE";
  await sleep(STABLE_MS);
  return pendingWork(await look()).length > 0 ? "S_TRANSITION_ENGINE" : "S_IDLE";
}

async function responds(session: Session, report: StatusReport, name: string, signal: AbortSignal): Promise<boolean> {
  if (name === report.node.name) return true;
  const memberOf = ({ nodes, standing }: StatusReport) =>
    standing?.view.members.find(({ id }) => id === nodes.find((node) => node.name === name)?.id);
  if (memberOf(report) === undefined) return false;
  // A complete list of pending operations shows that every member has just responded.
  if (report.pending?.complete === true) return true;

  // Otherwise some member has not responded, or has a newer CIB. A search for events serves as a ping: it names the
  // members that stay silent. It skips members that have left meanwhile, so the membership is checked again.
  const question = { sinceEpochMs: report.epochMs, untilEpochMs: report.epochMs, limit: 1 };
  const { silent } = await session.call("events", question, { signal });
  return !silent.includes(name) && memberOf(await session.call("status", {}, { signal })) !== undefined;
}
