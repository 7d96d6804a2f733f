// Derives the state of Pacemaker's controller, as `crmadmin --status` reports it, from the cluster's status and the
// scheduler's plan.

import { setTimeout as sleep } from "node:timers/promises";
import { pendingParams, type Session } from "../../client/session.ts";
import { FEATURES } from "../../kernel/release.ts";
import type { StatusReport } from "../../protocol/control/schema.ts";

export type ControllerState = "S_IDLE" | "S_TRANSITION_ENGINE" | "S_NOT_DC" | "S_ELECTION";

/** A result and the promotion score that its agent has set reach the CIB in separate writes. */
const STABLE_MS = 200;

/**
 * Undefined unless the node responds now. Membership is not enough: DRBD's handler takes a response as proof that its
 * peer is alive.
 */
export async function controllerState(
  session: Session,
  name: string,
  signal: AbortSignal,
): Promise<ControllerState | undefined> {
  const look = () => session.call("status", pendingParams(session), { signal });
  const report = await look();
  const id = report.nodes.find((node) => node.name === name)?.id;
  if (!(await responds(session, report, name, signal))) return undefined;
  if (report.standing?.established !== true) return "S_ELECTION";
  if (report.standing.coordinator !== id) return "S_NOT_DC";
  // The plan is computed here, so a change counts at once, also before the coordinator has planned it. The scheduler is
  // large.
  const { pendingWork } = await import("../../client/wait/idle.ts");
  if (pendingWork(report).length > 0) return "S_TRANSITION_ENGINE";
  await sleep(STABLE_MS);
  return pendingWork(await look()).length > 0 ? "S_TRANSITION_ENGINE" : "S_IDLE";
}

async function responds(session: Session, report: StatusReport, name: string, signal: AbortSignal): Promise<boolean> {
  if (name === report.node.name) return true;
  const memberOf = ({ nodes, standing }: StatusReport) =>
    standing?.view.members.find(({ id }) => id === nodes.find((node) => node.name === name)?.id);
  const member = memberOf(report);
  if (member === undefined) return false;
  if (report.pending?.complete === true && member.featureLevel >= FEATURES.pendingResponses) return true;
  // Some member is silent or ahead. A search for events names the silent ones, and skips those that have left
  // meanwhile.
  const question = { sinceEpochMs: report.epochMs, untilEpochMs: report.epochMs, limit: 1 };
  const { silent } = await session.call("events", question, { signal });
  return !silent.includes(name) && memberOf(await session.call("status", {}, { signal })) !== undefined;
}
