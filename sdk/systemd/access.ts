// What the control of a systemd unit needs from its caller.

import type { BaseContext, RunResult } from "../context.ts";

/** The I/O that a `SystemdUnit` needs. */
export interface SystemdAccess {
  /** Resolves whatever the exit code is. */
  systemctl(args: readonly string[]): Promise<RunResult>;
  /** Resolves to its output, and soon: recovery waits for it. Without it, a failure quotes no output. */
  journalctl?(args: readonly string[]): Promise<string>;
  /** Undefined if the file does not exist. */
  readText(path: string): Promise<string | undefined>;
  /**
   * Also creates the directory. False if that is not allowed: a node that is not root may still be allowed to start
   * units.
   */
  writeDropIn(directory: string, path: string, text: string): Promise<boolean>;
  remove(path: string): Promise<unknown>;
  warn(text: string): void;
}

/** The operation in which a unit is controlled. An agent passes its `ctx`. */
export interface UnitCall extends Pick<BaseContext<unknown>, "sleep" | "remainingMs" | "placement"> {
  /** Leaves all signals to systemd, as the class `systemd` does. Processes that `KillMode` spares then do not count. */
  readonly neverKills?: boolean;
}
