// Interprets what a health check has found: tells a busy service from a failed one.

import { isAgentError } from "../errors.ts";
import type { ResourceReport, ResourceState } from "../resource-agent.ts";
import type { Symptom } from "./spec.ts";

/** Why a health check has not passed. */
export interface HealthProblem {
  readonly reason: string;
  /** `busy`: the server says so itself. */
  readonly symptom?: Symptom | "busy" | undefined;
}

/** What a health check returns: a state, a report, or a problem that `assess` has yet to interpret. */
export type Finding = Exclude<ResourceState, "stopped"> | ResourceReport | HealthProblem;

export interface HealthCheck<State = Finding> {
  /** What has to answer, for messages. */
  readonly subject: string;
  run(timeoutMs: number): Promise<State | HealthProblem>;
}

const SYMPTOMS: Readonly<Record<string, Symptom>> = {
  ECONNRESET: "dropped",
  EPIPE: "dropped",
  UND_ERR_SOCKET: "dropped",
  ETIMEDOUT: "silent",
  UND_ERR_CONNECT_TIMEOUT: "silent",
};
/** A server that takes longer to respond is degraded. */
const SLOW_MS = 2_000;

/** Time reserved for diagnosing and reporting a problem: at most this long, and at most this share of the call. */
const REPORTING_MS = 1_500;
const REPORTING_SHARE = 0.1;
/** The time limit of a check in a call without a deadline. */
export const MAX_TIMEOUT_MS = 3_600_000;

export function reportingTimeMs(remainingMs: number): number {
  return Math.min(REPORTING_MS, remainingMs * REPORTING_SHARE);
}

/** How long a health check may take, so that its result is reported before the operation times out. */
export function checkTimeMs(remainingMs: number): number {
  return Math.max(1, Math.floor(Math.min(remainingMs - reportingTimeMs(remainingMs), MAX_TIMEOUT_MS)));
}

/** The symptom behind an error. Follows `cause`, because the standard APIs wrap the error of a capability. */
function symptomOf(error: unknown): Symptom | undefined {
  if (isAgentError(error)) return SYMPTOMS[error.systemCode ?? ""];
  return error instanceof Error ? symptomOf(error.cause) : undefined;
}

export function problemOf(error: unknown): HealthProblem {
  return { reason: error instanceof Error ? error.message : String(error), symptom: symptomOf(error) };
}

export function isProblem(finding: Finding): finding is HealthProblem {
  return typeof finding === "object" && "reason" in finding;
}

/** Why the service does not serve; undefined if it does. */
export function whyNotServing(finding: Finding): string | undefined {
  if (typeof finding === "string") return undefined;
  if (isProblem(finding)) return finding.reason;
  return "failed" in finding ? finding.failed : finding.unavailable;
}

/**
 * Runs a health check, and turns its finding into the result of a monitor. A slow or busy service is only degraded,
 * because a restart would just interrupt its clients. `isFull`: whether the symptom means that the service is out of
 * connections. `roleOf`: the role to report for a degraded service, given whether it has answered the check.
 */
export async function assess<State extends Exclude<Finding, HealthProblem>>(
  subject: string,
  check: () => Promise<State | HealthProblem>,
  isFull: (symptom: Symptom) => Promise<boolean>,
  roleOf: (hasAnswered: boolean) => Promise<ResourceReport["state"]> = async () => "running",
): Promise<State | ResourceReport | { readonly failed: string }> {
  const beganMs = performance.now();
  const finding = await check();
  const degraded = async (why: string): Promise<ResourceReport> => ({
    state: await roleOf(finding === "running"),
    detail: "busy",
    degraded: why,
  });
  if (finding === "running" && performance.now() - beganMs >= SLOW_MS)
    return await degraded(`${subject} takes over ${SLOW_MS / 1_000} s to answer.`);
  if (!isProblem(finding)) return finding;

  const { reason, symptom } = finding;
  if (symptom === "busy") return await degraded(`${reason.replace(/\.$/, "")}, so its health is unknown.`);
  if (symptom !== undefined && (await isFull(symptom)))
    return await degraded(`It is out of connections: ${reason} Raise its limit, or lower the load.`);
  return { failed: reason };
}
