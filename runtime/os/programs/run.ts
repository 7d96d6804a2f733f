// Runs one command: without a shell, in its own process group, with bounded output, and killed at the call's deadline.

import { type ChildProcess, spawn } from "node:child_process";
import { AgentError, type RunOptions, type RunResult } from "../../../sdk/mod.ts";
import { oneLine } from "../../model/one-line.ts";
import { errorText, systemCode } from "../errors.ts";
import { startAs } from "../scheduling-priority.ts";
import { environmentFor } from "./environment.ts";
import { isInstalled, visibleStats } from "./find-program.ts";
import { discardOutput } from "./leftover-output.ts";
import { startAsUser } from "./user.ts";

/** For stdout and stderr each. */
const OUTPUT_LIMIT_BYTES = 1024 * 1024;
/** Between SIGTERM and SIGKILL, when a command is aborted. */
export const KILL_GRACE_MS = 500;
/** How long to wait for output after the command exits: a leftover process may hold the pipe open. */
const OUTPUT_GRACE_MS = 200;

/** Explains why a program could not be started. `path` is the PATH that was searched. */
export function startError(
  program: string,
  directory: string,
  error: unknown,
  path = environmentFor({})["PATH"],
): AgentError {
  const code = systemCode(error);
  const missing = { systemCode: "ENOENT" };
  // execvp(3) reports EACCES for a missing program, too, if any directory in PATH may not be searched.
  const isNotInPath = code === "EACCES" && !program.includes("/") && !isInstalled(program, directory, path);
  if (code === "ENOENT" || code === "ENOTDIR" || isNotInPath) {
    if (visibleStats(directory)?.isDirectory() !== true) {
      return new AgentError(
        "arguments",
        `The working directory ${directory} does not exist on this node, so ${program} was not started.`,
        missing,
      );
    }
    return new AgentError(
      "not-installed",
      `The program ${program} is not installed on this node: install it, or correct its path.`,
      missing,
    );
  }
  if (code === "EACCES" || code === "EPERM") {
    return new AgentError(
      "privileges",
      `The program ${program} may not be executed by Systole's user (${code}): check its permissions.`,
      { systemCode: code },
    );
  }
  return new AgentError("generic", `The program ${program} could not be started: ${errorText(error)}.`, {
    systemCode: code || undefined,
  });
}

/** Signals the process group of a running child. */
export function signalGroup(child: ChildProcess, signal: string): void {
  // Until the exit event, the pid still belongs to the child (at least as a zombie), so the group is the right one.
  if (child.pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  try {
    process.kill(-child.pid, signal);
  } catch {
    // The whole group has just exited.
  }
}

/** Calls `done` once the program has exited and its output has ended or timed out. The caller must stop reading then. */
export function afterOutput(child: ChildProcess, done: () => void): void {
  child.once("exit", () => {
    let isDone = false;
    const finish = (): void => {
      if (isDone) return;
      isDone = true;
      clearTimeout(timer);
      done();
      for (const pipe of [child.stdout, child.stderr]) discardOutput(pipe);
    };
    // Poll the pipes once more first, in case this process was stalled.
    const timer = setTimeout(() => setImmediate(finish), OUTPUT_GRACE_MS);
    child.once("close", finish);
  });
}

/** Terminates the group without waiting for it. */
function terminateGroup(child: ChildProcess): void {
  signalGroup(child, "SIGTERM");
  const timer = setTimeout(() => signalGroup(child, "SIGKILL"), KILL_GRACE_MS);
  child.once("exit", () => clearTimeout(timer));
}

/** Collects a stream up to the limit, then calls `overflow`. Without `overflow`, drops the oldest output. */
function collect(stream: NodeJS.ReadableStream | null, overflow?: () => void): () => string {
  const chunks: Buffer[] = [];
  let size = 0;
  stream?.on("data", (chunk: Buffer) => {
    size += chunk.length;
    if (size <= OUTPUT_LIMIT_BYTES || overflow === undefined) chunks.push(chunk);
    else overflow();
    while (overflow === undefined && size > OUTPUT_LIMIT_BYTES && chunks.length > 1)
      size -= chunks.shift()?.length ?? 0;
  });
  // The exit status is more informative than a broken pipe.
  stream?.on("error", () => undefined);
  return () => Buffer.concat(chunks.splice(0)).toString("utf8");
}

export interface RunContext {
  readonly signal: AbortSignal;
  readonly childEnvironment: Readonly<Record<string, string>>;
  /** Runs as this user, without supplementary groups. Default: the node's user. */
  readonly user?: { readonly uid: number; readonly gid: number };
  /** For a script agent: on abort its whole group is killed at once, and it is never killed for excess output. */
  readonly isAgent?: boolean;
}

/** Resolves when the command exits; see `Run` in sdk/context.ts for how it rejects. */
export function runCommand(
  program: string,
  args: readonly string[],
  options: RunOptions,
  { signal, childEnvironment, user, isAgent = false }: RunContext,
): Promise<RunResult> {
  const directory = options.directory ?? "/";
  return new Promise((resolve, reject) => {
    signal.throwIfAborted();
    const started = startAsUser(options.user, { program, args, directory }, (variables) =>
      environmentFor(childEnvironment, { LC_ALL: "C", ...variables, ...options.env }),
    );
    // Node's pipes are sockets, and a bash whose input is a socket assumes a remote login and reads ~/.bashrc.
    const stdin = options.input === undefined ? "ignore" : "pipe";
    const stdio = [stdin, "pipe", "pipe"] as const;
    const how = { cwd: directory, env: started.env, detached: true, stdio: [...stdio], ...user };
    const start = () => spawn(started.file, [...started.args], how);
    const child = startAs("program", start);
    const fail = (error: unknown): void => {
      signal.removeEventListener("abort", onAbort);
      reject(error);
    };
    const onAbort = (): void => {
      // Wait for the exit: the agent's output is useful, and nothing else may run before it is gone.
      if (isAgent) {
        signalGroup(child, "SIGKILL");
        return;
      }
      terminateGroup(child);
      fail(signal.reason);
    };
    const tooMuch = (): void => {
      terminateGroup(child);
      fail(new AgentError("generic", `${program} printed more than ${OUTPUT_LIMIT_BYTES} bytes and was terminated.`));
    };
    const stdout = collect(child.stdout, isAgent ? undefined : tooMuch);
    const stderr = collect(child.stderr, isAgent ? undefined : tooMuch);
    signal.addEventListener("abort", onAbort, { once: true });
    child.once("error", (error) => fail(startError(program, directory, error, started.env["PATH"])));
    afterOutput(child, () => {
      signal.removeEventListener("abort", onAbort);
      const result = { code: child.exitCode ?? -1, stdout: stdout(), stderr: stderr() };
      if (result.code === 0 || options.allowFailure === true) resolve(result);
      else reject(new AgentError("generic", failure(program, result, child.signalCode)));
    });
    child.stdin?.on("error", () => undefined);
    child.stdin?.end(options.input);
  });
}

function failure(program: string, result: RunResult, ended: string | null): string {
  const how = ended === null ? `exit code ${result.code}` : `signal ${ended}`;
  const output = oneLine(result.stderr.trim() || result.stdout.trim(), 300);
  return `${program} failed with ${how}${output === "" ? " and said nothing" : `: ${output}`}`;
}
