// sd_notify client: sends datagrams to the Unix socket that systemd names in the environment of a Type=notify unit.
// Node.js has no Unix datagram sockets, so this uses the C library.

import { sendDatagram } from "./native.ts";

export interface ServiceManager {
  /** systemd kills this process if no WATCHDOG=1 arrives for this long; undefined if it has no watchdog. */
  readonly watchdogMs: number | undefined;
  /** Sends lines such as READY=1. Resolves with false if they did not arrive and should be retried. Never rejects. */
  notify(lines: readonly string[]): Promise<boolean>;
}

/**
 * Undefined unless systemd expects notifications. Removes its variables from the environment, so that no child uses
 * them.
 */
export function takeServiceManager(env: NodeJS.ProcessEnv): ServiceManager | undefined {
  const { NOTIFY_SOCKET: path, WATCHDOG_USEC: limit, WATCHDOG_PID: watched } = env;
  for (const name of ["NOTIFY_SOCKET", "WATCHDOG_USEC", "WATCHDOG_PID"]) delete env[name];
  if (path === undefined || !/^[/@]./.test(path)) return undefined;
  const isOurs = watched === undefined || watched === `${process.pid}`;
  const watchdogMs = isOurs && Number(limit) > 0 ? Number(limit) / 1000 : undefined;
  return { watchdogMs, notify: async (lines) => sendDatagram(path, lines.join("\n")) === 0 };
}
