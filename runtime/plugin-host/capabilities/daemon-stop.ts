// Signals and stops a daemon. A stop ends only when all of its processes are gone.

import { setTimeout as wait } from "node:timers/promises";
import { AgentError } from "../../../sdk/errors.ts";
import type { DaemonState, DaemonStop, ProcessIdentity } from "../../../sdk/mod.ts";
import { STOP_SIGNALS } from "../../../sdk/parameters.ts";
import { backoff } from "../../kernel/backoff.ts";
import { resultWithin } from "../../os/deadline.ts";
import { lives, signalProcess } from "../../os/processes/find.ts";
import { startMemoryReader } from "../../os/processes/memory-files.ts";
import { processFacts, trySignal } from "../../os/processes/proc.ts";
import type { DaemonProcesses } from "./daemon-processes.ts";
import { beginGracePeriod, type StopCall } from "./grace-period.ts";

/** Cap of the backoff with which a stopping daemon is polled. */
const MAX_POLL_MS = 20;
/** A thread starts within this time, unless the machine is overloaded. */
const READER_START_MS = 200;

/** Signals a leader that lives. Returns whether its process group has got the signal too. */
function signalFirst(leader: ProcessIdentity, signal: NodeJS.Signals, to: DaemonStop["to"]): boolean {
  // The program may have left its process group.
  if (to !== "leader" && lives(leader) && trySignal(-leader.pid, signal)) return true;

  signalProcess(leader, signal);
  return false;
}

/** The leader gets the signal first. Once it has exited, so does each process that has not got it yet. */
export async function stopDaemon(
  leader: ProcessIdentity,
  processes: DaemonProcesses,
  options: DaemonStop,
  abort: AbortSignal,
  call: StopCall | undefined,
): Promise<void> {
  // The search for what the daemon leaves behind needs this thread. Until the signal, clients are still served.
  if (call !== undefined && options.graceMs !== 0) await resultWithin(READER_START_MS, startMemoryReader());

  const signal = readSignal(options.signal ?? "SIGTERM");
  const isGraceOver = await beginGracePeriod(options.graceMs, lives(leader) ? [leader.pid] : [], call);

  // Before the signal, while the descendants still have their parents.
  processes.follow();
  let isKilling = options.graceMs === 0;
  const hasSignalledGroup = !isKilling && signalFirst(leader, signal, options.to);
  const isUnsignalled = ({ pid }: ProcessIdentity) => !hasSignalledGroup || processFacts(pid)?.group !== leader.pid;
  let hasSignalledRest = false;

  for (let retry = 0; ; retry += 1) {
    if (isKilling) kill(leader, processes);
    await wait(backoff(retry, 1, MAX_POLL_MS), undefined, { signal: abort });

    // The leader is checked once per round: it may end between two checks, and its children would then be missed.
    const leaderLives = lives(leader);
    const left = leaderLives ? [leader] : await processes.list();
    if (left.length === 0 && !processes.hasMembers) return;

    if (!leaderLives && !hasSignalledRest && !isKilling) {
      hasSignalledRest = true;
      for (const identity of left.filter(isUnsignalled)) signalProcess(identity, signal);
    }
    isKilling ||= await isGraceOver(left.map(({ pid }) => pid));
  }
}

function kill(leader: ProcessIdentity, processes: DaemonProcesses): void {
  const left = processes.follow();
  processes.killMembers();
  signalFirst(leader, "SIGKILL", undefined);
  for (const identity of left) signalProcess(identity, "SIGKILL");
}

function readSignal(name: string): NodeJS.Signals {
  const found = STOP_SIGNALS.find((signal) => signal === name || signal === `SIG${name}`);
  if (found === undefined)
    throw new AgentError("not-configured", `${name} is not a stop signal; use one of ${STOP_SIGNALS.join(", ")}.`);
  return found;
}

export function signalLeader(signal: string, { identity, ended }: DaemonState): void {
  if (identity !== undefined && signalProcess(identity, readSignal(signal))) return;
  throw new AgentError(
    "generic",
    `It does not run, so it gets no ${signal}${ended === undefined ? "." : `: ${ended}.`}`,
  );
}
