// Starts one service or program as a child of this process, at ordinary priority and in a session of its own. A service
// runs on with its output in a log file, and carries a mark, a number by which its descendants are found
// (processes/marks.ts). A program is a command whose output and exit are awaited.

import { once } from "node:events";
import type { Readable, Writable } from "node:stream";
import type { ExitStatus } from "../../../sdk/mod.ts";
import { withResolvers } from "../concurrency.ts";
import { type Mark, startMarked } from "../processes/marks.ts";
import { processFacts, trySignal } from "../processes/proc.ts";
import { startWithToken } from "../processes/tokens.ts";
import { startUnprotected } from "../scheduling-priority.ts";
import { discardOutput } from "./leftover-output.ts";
import { type SpawnedProcess, type SpawnRequest, spawnProcess } from "./spawn.ts";

/** How long to wait for output after the exit: a leftover process may hold the pipe open. */
const OUTPUT_GRACE_MS = 200;

export type ChildRequest = Omit<SpawnRequest, "stdio"> & { readonly token?: string } & (
    | {
        readonly role: "program";
        readonly hasInput: boolean;
        /** The outputs that are read to their end after the exit, without a timeout, until `releaseOutput`. */
        readonly awaitedOutput?: readonly ("stdout" | "stderr")[];
      }
    | {
        readonly role: "service";
        readonly mark: Mark | undefined;
        /**
         * The descriptor of its log file, which must stay open until the start has settled. Or a path, which the
         * process opens: see indirect-start.ts.
         */
        readonly output: number | string;
      }
  );

/** A started process. A service has no pipes, and does not keep this process alive. */
export interface Child {
  readonly pid: number;
  /** 0 without /proc. */
  readonly startTicks: number;
  readonly stdin: Writable | null;
  readonly stdout: Readable | null;
  readonly stderr: Readable | null;
  readonly hasExited: boolean;
  readonly exited: Promise<ExitStatus>;
  /** Like `exited`, but after the output has ended or timed out. The caller must stop reading then. */
  readonly finished: Promise<ExitStatus>;
  /** Does nothing after the exit. */
  signalGroup(signal: string): void;
  /** Ends the wait for `awaitedOutput`. */
  releaseOutput(): void;
}

/** Signals a process group, which may be empty. */
export function killGroup(leader: number, signal: string): void {
  trySignal(-leader, signal);
}

function spawnForRole(request: ChildRequest): SpawnedProcess {
  const spawn = (standard: SpawnRequest["stdio"]) =>
    startWithToken(request.token, standard, (stdio) => startUnprotected(() => spawnProcess({ ...request, stdio })));
  // Node's pipes are sockets, and a bash whose input is a socket assumes a remote login and reads ~/.bashrc.
  if (request.role === "program") return spawn([request.hasInput ? "pipe" : "ignore", "pipe", "pipe"]);

  const output = typeof request.output === "number" ? request.output : "ignore";
  const service = startMarked(request.mark, () => spawn(["ignore", output, output]));
  service.unref();
  return service;
}

/** Resolves when the output pipes have closed, or after `OUTPUT_GRACE_MS`. Call at the child's exit. */
function outputEnded(child: SpawnedProcess): Promise<void> {
  return new Promise((resolve) => {
    // Poll the pipes once more first, in case this process was stalled.
    const timer = setTimeout(() => setImmediate(resolve), OUTPUT_GRACE_MS);
    child.once("close", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

function awaitedOutputClosed(child: SpawnedProcess, request: ChildRequest): Promise<unknown> {
  const names = request.role === "program" ? (request.awaitedOutput ?? []) : [];
  return Promise.all(names.map((name) => new Promise((resolve) => child[name]?.once("close", resolve))));
}

/** Blocks this thread until the program is loaded. Rejects with the system's error. */
export async function spawnChild(request: ChildRequest): Promise<Child> {
  const child = spawnForRole(request);
  const { pid, stdin, stdout, stderr } = child;
  if (pid === undefined) throw (await once(child, "error"))[0];
  // The exit status is more informative than a broken pipe.
  for (const pipe of [stdin, stdout, stderr]) pipe?.on("error", () => undefined);

  let ended: Promise<void> | undefined;
  const exited = new Promise<ExitStatus>((resolve) => {
    child.once("exit", (code: number | null, signal: string | null) => {
      ended = outputEnded(child);
      resolve(signal === null ? { code: code ?? -1 } : { code: -1, signal });
    });
  });

  const { promise: awaited, resolve: releaseOutput } = withResolvers();
  void awaitedOutputClosed(child, request).then(() => releaseOutput());
  const finished = exited.then(async (status) => {
    await Promise.all([ended, awaited]);
    for (const pipe of [stdout, stderr]) discardOutput(pipe);
    return status;
  });

  // Until the exit event, the pid belongs to the child, at least as a zombie.
  const startTicks = processFacts(pid)?.startTicks ?? 0;
  return {
    pid,
    startTicks,
    stdin,
    stdout,
    stderr,
    exited,
    finished,
    releaseOutput,
    get hasExited() {
      return ended !== undefined;
    },
    signalGroup(signal) {
      if (ended === undefined) killGroup(pid, signal);
    },
  };
}
