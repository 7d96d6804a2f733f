// Signals and stops a daemon. A stop ends only when all of its processes are gone. The "leader" is the process that the
// host has started, and daemon-processes.ts finds the others.

import { setTimeout as wait } from "node:timers/promises";
import { AgentError } from "../../../sdk/errors.ts";
import type { DaemonState, DaemonStop, ProcessIdentity } from "../../../sdk/mod.ts";
import { STOP_SIGNALS } from "../../../sdk/parameters.ts";
import { backoff } from "../../kernel/backoff.ts";
import { resultWithin } from "../../os/deadline.ts";
import { lives, signalProcess } from "../../os/processes/find.ts";
import { startMemoryReader } from "../../os/processes/memory-files.ts";
import { childrenOf, processFacts, procText, trySignal } from "../../os/processes/proc.ts";
import type { DaemonProcesses } from "./daemon-processes.ts";
import { beginGracePeriod, type StopCall } from "./grace-period.ts";

/** Cap of the backoff with which a stopping daemon is polled. */
const MAX_POLL_MS = 20;
/** After this many polls (about 100 ms), a stop is noted in the daemon's record. Most end sooner, and need no write. */
const QUICK_STOP_POLLS = 8;
const USER_SWITCHES = ["su", "runuser"];
/**
 * The longest wait for the thread that reads the memory of processes. It starts sooner, unless the machine is
 * overloaded.
 */
const READER_START_MS = 200;

/**
 * Whether the process is `su` or `runuser` with a running command. Those are never signalled, because they would kill
 * their command two seconds later. They exit by themselves when the command has.
 */
function isUserSwitch(pid: number): boolean {
  return USER_SWITCHES.includes(procText(`${pid}/comm`)?.trim() ?? "") && (childrenOf(pid)?.length ?? 0) > 0;
}

/** The process itself, or the command that it runs as another user. */
function behindSwitch(pid: number): number[] {
  return isUserSwitch(pid) ? (childrenOf(pid) ?? []).flatMap(behindSwitch) : [pid];
}

/**
 * Sends the first signal to the leader, by default with its process group. Returns a test of which processes got it.
 */
function signalFirst(
  leader: ProcessIdentity,
  all: readonly ProcessIdentity[],
  signal: NodeJS.Signals,
  to: DaemonStop["to"],
): (pid: number) => boolean {
  if (!lives(leader)) return () => false;

  const isInGroup = (pid: number) => to !== "leader" && processFacts(pid)?.group === leader.pid;
  const first = [leader.pid, ...all.map(({ pid }) => pid).filter(isInGroup)];
  // One signal to the whole group is preferred. The processes are signalled singly if the group has `su` or `runuser`,
  // or if that signal fails because the program has left its group.
  if (to !== "leader" && !first.some(isUserSwitch) && trySignal(-leader.pid, signal)) return isInGroup;

  const targets = new Set(first.flatMap(behindSwitch));
  for (const identity of all.filter(({ pid }) => targets.has(pid))) signalProcess(identity, signal);
  return (pid) => targets.has(pid);
}

/**
 * Stops a daemon, and resolves when all its processes are gone. The leader gets the signal first. Once it has exited,
 * so does each process that has not got it yet. After the grace period, all are killed.
 */
export async function stopDaemon(
  leader: ProcessIdentity,
  processes: DaemonProcesses,
  options: DaemonStop,
  abort: AbortSignal,
  call: StopCall | undefined,
): Promise<void> {
  // The search for leftover processes reads their memory in a worker thread. That thread is started before the signal,
  // while clients are still served.
  if (call !== undefined && options.graceMs !== 0) await resultWithin(READER_START_MS, startMemoryReader());

  const signal = readSignal(options.signal ?? "SIGTERM");
  // The default grace period is renewed while the daemon saves data (grace-period.ts). Files that are open before the
  // signal are no sign of that, so they are noted now. After an interrupted stop, any open file may be one.
  const unsignalled = lives(leader) && !processes.isStopping ? [leader.pid] : [];
  const isGraceOver = await beginGracePeriod(options.graceMs, unsignalled, call);

  // Lists the processes before the signal, while the descendants still have their parents.
  const all = processes.follow();
  let isKilling = options.graceMs === 0;
  const isSignalled = isKilling ? () => true : signalFirst(leader, all, signal, options.to);
  let hasSignalledRest = false;

  for (let retry = 0; ; retry += 1) {
    if (isKilling) kill(leader, processes);
    if (retry === QUICK_STOP_POLLS) processes.noteStopping();
    await wait(backoff(retry, 1, MAX_POLL_MS), undefined, { signal: abort });

    // The leader is checked once per round: it may end between two checks, and its children would then be missed.
    const leaderLives = lives(leader);
    const left = leaderLives ? [leader] : await processes.list();
    if (left.length === 0 && !processes.hasMembers) return;

    if (!leaderLives && !hasSignalledRest && !isKilling) {
      hasSignalledRest = true;
      const rest = left.filter(({ pid }) => !isSignalled(pid) && !isUserSwitch(pid));
      for (const identity of rest) signalProcess(identity, signal);
    }
    isKilling ||= await isGraceOver(left.map(({ pid }) => pid));
  }
}

function kill(leader: ProcessIdentity, processes: DaemonProcesses): void {
  const left = processes.follow();
  processes.killMembers();
  if (lives(leader)) trySignal(-leader.pid, "SIGKILL");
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
