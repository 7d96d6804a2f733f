// The line to systemd (sd_notify): a unix socket that takes datagrams, which systemd names in the environment of a unit of Type=notify.
// Node.js has no such sockets, so the C library sends them. Without koffi the program systemd-notify does it.

import { withDeadline } from "./deadline.ts";
import { nativeProblem, sendDatagram } from "./native.ts";
import { runCommand } from "./programs/run.ts";

/** systemd-notify waits until systemd has read. */
const PROGRAM_TIMEOUT_MS = 5_000;

/** systemd, as the process that it watches sees it. */
export interface ServiceManager {
  /** systemd kills this process when it hears no WATCHDOG=1 for so long; undefined when it does not watch. */
  readonly watchdogMs: number | undefined;
  /** Lines such as READY=1. False when they did not arrive; to be tried again later. Never rejects. */
  tell(lines: readonly string[]): Promise<boolean>;
}

/**
 * systemd, if it has started this process and wants to hear of it. Its variables are taken out of the environment, so that no child takes
 * them for its own.
 */
export function takeServiceManager(env: NodeJS.ProcessEnv): ServiceManager | undefined {
  const { NOTIFY_SOCKET: path, WATCHDOG_USEC: limit, WATCHDOG_PID: watched } = env;
  for (const name of ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]) delete env[name];
  if (path === undefined || !/^[/@]./.test(path)) return undefined;
  const isOurs = watched === undefined || watched === `${process.pid}`;
  const watchdogMs = isOurs && Number(limit) > 0 ? Number(limit) / 1000 : undefined;
  const tell = nativeProblem() === undefined ? throughLibrary : throughProgram;
  return { watchdogMs, tell: (lines) => tell(path, lines) };
}

async function throughLibrary(path: string, lines: readonly string[]): Promise<boolean> {
  return sendDatagram(path, lines.join("\n")) === 0;
}

/** It speaks in the name of its parent, which is this process. */
export async function throughProgram(path: string, lines: readonly string[]): Promise<boolean> {
  try {
    await withDeadline(PROGRAM_TIMEOUT_MS, (signal) =>
      runCommand("systemd-notify", lines, { env: { NOTIFY_SOCKET: path } }, { signal, childEnvironment: {} }),
    );
    return true;
  } catch {
    return false;
  }
}
