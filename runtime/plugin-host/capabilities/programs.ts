// `ctx.spawn` and `ctx.shell`: start child processes with streamed input and output, after a permission check.

import { constants } from "node:os";
import { AgentError } from "../../../sdk/errors.ts";
import { isFreeDirectory, pipelineRequests, programRequests } from "../../../sdk/grants/requests.ts";
import type { ProgramOptions, Spawn, Subprocess } from "../../../sdk/mod.ts";
import type { Shell, ShellOptions } from "../../../sdk/shell.ts";
import { assert } from "../../kernel/assert.ts";
import { ownFacts } from "../../os/files/resource-files.ts";
import { type Child, killGroup } from "../../os/programs/child.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { findProgram } from "../../os/programs/find-program.ts";
import { startChild, terminateGroup } from "../../os/programs/run.ts";
import { type ProgramStart, startWith } from "../../os/programs/user.ts";
import type { CallScope } from "./call-scope.ts";
import { checkPath } from "./files/paths.ts";
import type { PathGrants } from "./grants.ts";
import { StreamReader } from "./stream-reader.ts";
import { endStream, writeTo } from "./stream-writer.ts";

/**
 * How much output is buffered after a program has exited. It is more than a pipe holds, so none is lost before it is
 * read.
 */
const REST_OF_OUTPUT_BYTES = 1024 * 1024;
const BASH = "/bin/bash";

export interface ProgramDeps {
  readonly params: Readonly<Record<string, unknown>>;
  readonly grants: PathGrants;
  readonly childEnvironment: Readonly<Record<string, string>>;
  /** The resource, if the plugin is a resource agent. */
  readonly forResource?: string | undefined;
  /** See `RunContext`. */
  readonly isMonitor?: boolean | undefined;
}

export async function checkProgramOptions({ params, grants }: ProgramDeps, options: ProgramOptions): Promise<void> {
  for (const request of programRequests(options)) grants.check(request);
  const { directory = "/" } = options;
  // A working directory needs a read permission, unless it is / or the operator has named it in a parameter.
  if (!isFreeDirectory(directory, params)) await checkPath(grants, "read", directory);
}

/** Sends SIGTERM and then SIGKILL to the program's process group, including members that outlive its leader. */
function terminate(child: Child): void {
  if (child.hasExited) return;
  terminateGroup(child);
  void child.exited.then(() => killGroup(child.pid, "SIGKILL"));
}

function watch(
  child: Child,
  program: string,
  { stdout, stderr, release }: { stdout: StreamReader; stderr: StreamReader; release: () => void },
  scope: CallScope,
): Subprocess {
  const { stdin } = child;
  assert(stdin !== null && child.stdout !== null && child.stderr !== null, "a program is started with three pipes");

  const toPipeError = (error: unknown): AgentError =>
    error instanceof AgentError
      ? error
      : new AgentError("generic", `${program} has closed a pipe (EPIPE).`, { cause: error, systemCode: "EPIPE" });
  const attached = [stdout.attach(child.stdout, toPipeError), stderr.attach(child.stderr, toPipeError)];

  void child.exited.then(() => {
    for (const reader of [stdout, stderr]) reader.readAhead(REST_OF_OUTPUT_BYTES);
  });
  void child.finished.then(() => {
    for (const detach of attached) detach();
    for (const reader of [stdout, stderr]) reader.finish();
    release();
  });

  return {
    pid: child.pid,
    stdin: {
      write: (bytes) =>
        writeTo(stdin, bytes, `The input of ${program}`).catch((error: unknown) => Promise.reject(toPipeError(error))),
      end: () => endStream(stdin),
    },
    stdout: { read: stdout.read },
    stderr: { read: stderr.read },
    async wait() {
      const status = await child.exited;
      scope.signal.throwIfAborted();
      return status;
    },
    async kill(signal = "SIGTERM") {
      if (!Object.hasOwn(constants.signals, signal))
        throw new AgentError("arguments", `${signal} is not the name of a signal, such as SIGTERM.`, {
          systemCode: "EINVAL",
        });
      child.signalGroup(signal);
    },
  };
}

/**
 * Builds a program's command line, with the node's environment, or with only that of the options if `inheritEnv` is
 * false. The program is looked up in the node's PATH either way.
 */
async function commandLine(
  { childEnvironment }: ProgramDeps,
  program: string,
  args: readonly string[],
  options: ShellOptions,
): Promise<ProgramStart & { readonly found?: string }> {
  const { directory = "/", env, inheritEnv = true } = options;
  const inherited = (variables = {}) => environmentFor(childEnvironment, { LC_ALL: "C", ...variables, ...env });
  if (inheritEnv) return startWith(options, { program, args }, inherited);

  const { PATH = "" } = inherited();
  const found = await findProgram({ program, directory, path: PATH });
  // The usual start explains what is missing.
  if (found === undefined) return startWith(options, { program, args }, inherited);

  // Without PATH, bash looks for programs in its working directory, where the plugin may be allowed to write.
  const kept = directory === "/" ? {} : { PATH };
  return { found, ...startWith(options, { program: found, args }, () => ({ ...kept, ...env, ...childEnvironment })) };
}

async function start(
  parts: ProgramDeps,
  scope: CallScope,
  program: string,
  args: readonly string[],
  options: ShellOptions,
): Promise<Subprocess> {
  await checkProgramOptions(parts, options);
  const { directory = "/", awaitedOutput = [] } = options;
  const { found = program, ...started } = await commandLine(parts, program, args, options);

  const stdout = new StreamReader();
  const stderr = new StreamReader();
  let child: Child | undefined;
  const close = (reason: unknown): void => {
    for (const reader of [stdout, stderr]) reader.abort(reason);
    if (child === undefined) return;
    terminate(child);
    child.releaseOutput();
    child.stdin?.destroy();
  };
  const release = scope.add("run", close);

  const { signal } = scope;
  try {
    const context = { signal, forResource: parts.forResource, isMonitor: parts.isMonitor };
    child = await startChild(found, { role: "program", ...started, directory, hasInput: true, awaitedOutput }, context);
  } catch (error) {
    release();
    throw error;
  }

  const subprocess = watch(child, program, { stdout, stderr, release }, scope);
  if (signal.aborted) close(signal.reason);
  signal.throwIfAborted();
  return subprocess;
}

export function grantedPrograms(
  parts: ProgramDeps,
  scope: CallScope,
): { readonly spawn: Spawn; readonly shell: Shell } {
  const { grants } = parts;
  return {
    async spawn(program, args = [], options = {}) {
      // Refuses the whole pipeline if one of its other programs is not allowed. `check` also writes the audit log, so
      // it is skipped for those that are allowed: they are logged when they start.
      for (const other of pipelineRequests(options.pipeline)) if (!grants.allows(other)) grants.check(other);
      grants.check({ kind: "run", program, args });
      return await start(parts, scope, program, args, options);
    },
    async shell(script, options = {}) {
      grants.check({ kind: "shell", script });
      // Node's pipes are sockets, and a bash that finds one as its input would read ~/.bashrc.
      const isBash = options.posix !== true && ownFacts(BASH) !== undefined;
      const [shell, ...flags] = isBash ? ([BASH, "--norc"] as const) : (["/bin/sh"] as const);
      return await start(parts, scope, shell, [...flags, "-c", "--", script], options);
    },
  };
}
