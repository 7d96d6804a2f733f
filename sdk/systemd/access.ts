// What the control of a systemd unit needs from its caller.

import type { BaseContext, RunResult, SharedRecord } from "../context.ts";

/** The I/O that a `SystemdUnit` needs. */
export interface SystemdAccess {
  /** Runs `systemctl`, and resolves whatever its exit code is. */
  systemctl(args: readonly string[]): Promise<RunResult>;
  /**
   * Runs `journalctl` and resolves with its output. It must be quick, because recovery waits for it. If it is absent,
   * the message of a failure quotes no output.
   */
  journalctl?(args: readonly string[]): Promise<string>;
  /**
   * Runs a program that asks about packages (`cat`, `stat`, `find`, `dpkg-query` or `rpm`), and resolves whatever its
   * exit code is. If it is absent, a start does not wait for the installation of the unit's package.
   */
  query?(program: string, args: readonly string[]): Promise<RunResult>;
  /** Keeps the failure of a timer's job. If it is absent, a move or a reboot ends the report of that failure. */
  readonly jobRecord?: SharedRecord;
  /** Undefined if the file does not exist. */
  readText(path: string): Promise<string | undefined>;
  /**
   * Writes a drop-in file, and creates its directory. Resolves with false if that is not allowed, as on a node that is
   * not root but may still start units.
   */
  writeDropIn(directory: string, path: string, text: string): Promise<boolean>;
  remove(path: string): Promise<unknown>;
  warn(text: string): void;
  /** Shows in the status what a start waits for. An empty text removes that. */
  progress?(detail: string): unknown;
}

/** The operation in which a unit is controlled. An agent passes its `ctx`. */
export interface UnitCall extends Pick<BaseContext<unknown>, "sleep" | "remainingMs" | "placement"> {
  /** Leaves all signals to systemd, as the class `systemd` does. Processes that `KillMode` spares then do not count. */
  readonly neverKills?: boolean;
}
