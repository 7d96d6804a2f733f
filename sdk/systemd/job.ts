// Reports the last result of the service that a timer runs, its job. A failure stays until a later run has succeeded.
//
// systemd forgets a failure when the next run begins, at `reset-failed` and at a reboot, and the timer's next node never
// knew it. So the first failure is kept in the resource's shared record, as "JOB TEXT", and a success empties that.

import type { ResourceReport } from "../resource-agent.ts";
import { isResource } from "./drop-ins.ts";
import { endingOf } from "./processes.ts";
import { idOf, listProperty, type ShownUnit, unitProperty } from "./properties.ts";
import type { UnitDeps } from "./stop.ts";

const PROPERTIES = [
  "ActiveState,SubState,Result,Type,InvocationID,DropInPaths,ExecMainCode,ExecMainStatus,SuccessExitStatus,ExecStart",
  "InactiveExitTimestamp,InactiveExitTimestampMonotonic",
].join(",");
/** `ExecMainCode` of a process that has exited. */
const EXITED = "1";
/** Share of a monitor's remaining time for which it waits for the record. */
const RECORD_SHARE = 0.25;

interface Run {
  readonly invocation: string;
  readonly began: string;
  readonly failure: string | undefined;
}

/** What one monitor of a timer leaves for the next. */
export interface JobMemory {
  lastRun?: Run;
  /** The run with which the record agrees. Each is recorded once, so the instances of a clone do not compete. */
  recordedInvocation?: string;
}

/** The service that a timer starts. Undefined for any other unit. */
export function jobOf(unit: ShownUnit): string | undefined {
  return idOf(unit).endsWith(".timer")
    ? listProperty(unit, "Triggers").find((name) => name.endsWith(".service"))
    : undefined;
}

/** Undefined while the job runs, and if it was skipped or interrupted. */
function resultOf(job: ShownUnit): "failed" | "succeeded" | undefined {
  const value = (name: string) => unitProperty(job, name);
  if (!["", "success", "exec-condition"].includes(value("Result"))) return "failed";
  if (value("ActiveState") !== "inactive" && value("SubState") !== "exited") return undefined;
  if (value("ExecMainCode") !== EXITED) return value("Type") === "forking" ? "succeeded" : undefined;

  // `reset-failed` sets the result to "success", but leaves the exit code.
  const isAccepted = ["0", ...listProperty(job, "SuccessExitStatus")].includes(value("ExecMainStatus"));
  return isAccepted || job.stdout.includes("ignore_errors=yes") ? "succeeded" : "failed";
}

/** The job's last run, if it has a result. A run from before the timer's start may be older than another node's. */
function endedRun(job: ShownUnit, timer: ShownUnit): Run | undefined {
  const beganAt = (unit: ShownUnit) => Number(unitProperty(unit, "InactiveExitTimestampMonotonic"));
  const result = resultOf(job);
  if (result === undefined || beganAt(job) < beganAt(timer)) return undefined;

  const began = unitProperty(job, "InactiveExitTimestamp");
  const cause = unitProperty(job, "Result").replace("success", "exit-code");
  const failure = result === "failed" ? `its run of ${began} failed (${cause})${endingOf(job)}` : undefined;
  return { invocation: unitProperty(job, "InvocationID"), began, failure };
}

/** Brings the record into line with the last run on this node. Without such a run, resolves with the recorded failure. */
async function reconcile({ access }: UnitDeps, job: string, memory: JobMemory): Promise<string | undefined> {
  const { lastRun } = memory;
  if (lastRun !== undefined && lastRun.invocation === memory.recordedInvocation) return undefined;

  const text = await access.jobRecord?.get();
  const recorded = text?.startsWith(`${job} `) ? text.slice(job.length + 1) : undefined;
  if (lastRun === undefined) return recorded;

  const { failure, invocation } = lastRun;
  const agrees = (failure === undefined) === (recorded === undefined);
  if (agrees || (await access.jobRecord?.replace(text, failure === undefined ? "" : `${job} ${failure}`)))
    memory.recordedInvocation = invocation;
  return undefined;
}

/** The report of an active timer. Its job never fails it. */
export async function reportJob(
  deps: UnitDeps,
  timer: ShownUnit,
  memory: JobMemory,
): Promise<ResourceReport | undefined> {
  const { access, call } = deps;
  const name = jobOf(timer);
  if (name === undefined) return undefined;

  const job = await access.systemctl(["show", `--property=${PROPERTIES}`, "--", name]);
  if (isResource(job)) return undefined;

  // The same run cannot turn into a success.
  const run = endedRun(job, timer);
  if (run !== undefined && (run.failure !== undefined || run.invocation !== memory.lastRun?.invocation))
    memory.lastRun = run;

  // Without quorum the record cannot be written, and the next monitor tries again.
  const recorded = await Promise.race([
    reconcile(deps, name, memory).catch(() => undefined),
    call.sleep(call.remainingMs() * RECORD_SHARE).then(() => undefined),
  ]);

  const { lastRun } = memory;
  const failure = lastRun === undefined ? recorded : lastRun.failure;
  if (failure === undefined)
    return { state: "running", detail: lastRun ? `last run succeeded, ${lastRun.began}` : "no run on this node yet" };
  return {
    state: "running",
    detail: lastRun ? `last run failed, ${lastRun.began}` : "last run failed",
    degraded: `${name} has not succeeded since ${failure}. "systole resource logs" shows its output. To repeat it, run on this node: systemctl start ${name}`,
  };
}
