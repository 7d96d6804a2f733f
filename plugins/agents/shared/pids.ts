// Observes and terminates a process that is not the instance's daemon, because another program has started it. Source:
// proc(5).

import { AgentError, type BaseContext, backoff, type FileReader, isAgentError, pollUntil, type Run } from "systole/sdk";
import type { Health } from "./http.ts";

export const PID_PERMISSIONS = {
  run: ["kill -TERM *", "kill -KILL *"],
  read: ["/proc/*/stat", "/proc/*/cmdline"],
} as const;

/** The rest of a stop's time is for killing the service. A stop that times out gets the node fenced. */
const GRACE_SHARE = 0.8;
/** For a call without a deadline. */
const MAX_GRACE_MS = 86_400_000;
const POLLING = backoff(10, 500);

type Ctx = BaseContext<unknown> & { readonly fs: FileReader; readonly run: Run };

export interface LiveProcess {
  readonly pid: number;
  readonly parent: number;
  readonly startTicks: number;
  /** By a signal, such as SIGSTOP. */
  readonly isFrozen: boolean;
}

/** Empty if the process has gone, also between opening and reading. */
async function procText({ fs }: Ctx, pid: number, name: "stat" | "cmdline"): Promise<string> {
  try {
    return (await fs.readText(`/proc/${pid}/${name}`)) ?? "";
  } catch (error) {
    if (isAgentError(error) && error.systemCode === "ESRCH") return "";
    throw error;
  }
}

/** Undefined if it has exited, or the pid is none. */
export async function liveProcess(ctx: Ctx, pid: number): Promise<LiveProcess | undefined> {
  const stat = Number.isInteger(pid) && pid > 0 ? await procText(ctx, pid, "stat") : "";
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const [state = "", parent] = fields;
  if (["", "Z", "X"].includes(state)) return undefined;
  return { pid, parent: Number(parent), startTicks: Number(fields[19]), isFrozen: state === "T" };
}

export async function commandLine(ctx: Ctx, pid: number): Promise<string[]> {
  return (await procText(ctx, pid, "cmdline")).split("\0");
}

/** How long a stop can wait for a service to exit. */
export function gracePeriodMs({ remainingMs }: Ctx, killAfterMs = MAX_GRACE_MS): number {
  return Math.floor(Math.min(killAfterMs, remainingMs() * GRACE_SHARE));
}

export function exitsWithin(ctx: Ctx, { pid, startTicks }: LiveProcess, timeoutMs: number): Promise<boolean> {
  const isGone = async () => (await liveProcess(ctx, pid))?.startTicks !== startTicks;
  return pollUntil(ctx, { interval: POLLING, timeoutMs }, isGone);
}

/** For a process that is frozen now. It may be so only briefly, as for a core dump. */
export async function frozenHealth(ctx: Ctx, what: string, { pid }: LiveProcess, timeoutMs: number): Promise<Health> {
  const problem = `A signal has frozen ${what} (pid ${pid})`;
  const hasThawed = async () => (await liveProcess(ctx, pid))?.isFrozen === false;
  if (!(await pollUntil(ctx, { interval: POLLING, timeoutMs }, hasThawed))) return { failed: `${problem}.` };
  return { state: "running", degraded: `${problem} for a while.` };
}

/** Sends SIGTERM, and SIGKILL after the grace period. Rejects unless the process exits. */
export async function terminate(ctx: Ctx, target: LiveProcess, graceMs: number): Promise<void> {
  const signal = (name: string) => ctx.run("kill", [name, `${target.pid}`], { allowFailure: true });

  await signal("-TERM");
  if (await exitsWithin(ctx, target, target.isFrozen ? 0 : graceMs)) return;

  const { stderr } = await signal("-KILL");
  if (await exitsWithin(ctx, target, gracePeriodMs(ctx))) return;
  throw new AgentError(
    "generic",
    `Process ${target.pid} does not terminate: ${stderr.trim() || "it survives SIGKILL"}.`,
  );
}
