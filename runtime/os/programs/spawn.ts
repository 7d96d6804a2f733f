// The one place where a node starts a process. It avoids fork(2), which stops all of its threads, and with them its
// heartbeats: see docs/internals/time-slices.md.

import { type ChildProcess, spawn } from "node:child_process";
import type { EventEmitter } from "node:events";
import { noteFailedStart } from "../shortages.ts";
import type { ProgramStart } from "./user.ts";

export interface SpawnRequest extends ProgramStart {
  readonly directory: string;
  /** By descriptor. A number is a descriptor of this process. */
  readonly stdio: readonly ("ignore" | "pipe" | number)[];
  /** The path of `file`, if it is known. */
  readonly executable?: string | undefined;
  /** The user to run as. This needs a fork, so it is used only on machines without `setpriv`. */
  readonly user?: { readonly uid: number; readonly gid: number } | undefined;
}

/** Emits `error`, `exit` and `close` like a `ChildProcess`. */
export type SpawnedProcess = EventEmitter &
  Pick<ChildProcess, "pid" | "stdin" | "stdout" | "stderr" | "exitCode" | "signalCode" | "ref" | "unref"> & {
    readonly stdio: readonly unknown[];
    kill(signal: NodeJS.Signals): void;
  };

/** Undefined for a request that it cannot serve. */
export type ForklessSpawn = (request: SpawnRequest) => SpawnedProcess | undefined;

let forklessSpawn: ForklessSpawn | undefined;

/**
 * Sets the way to start processes without a fork. Without this call, as in the command line tools, processes are
 * forked.
 */
export function useForklessSpawn(wanted: ForklessSpawn | undefined): void {
  forklessSpawn = wanted;
}

/** The process gets a session of its own. */
export function spawnProcess(request: SpawnRequest): SpawnedProcess {
  const { file, args, directory: cwd, env, stdio, user } = request;
  try {
    const child =
      forklessSpawn?.(request) ?? spawn(file, args, { cwd, env, stdio: [...stdio], detached: true, ...user });
    if (child.pid === undefined) child.once("error", noteFailedStart);
    return child;
  } catch (error) {
    noteFailedStart(error);
    throw error;
  }
}
