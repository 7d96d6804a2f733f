// `ctx.spawn` and `ctx.shell`: start child processes with streamed input and output, after a permission check.

import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { once } from "node:events";
import { constants } from "node:os";
import { isFreeDirectory, pipelineRequests, programRequests } from "../../../sdk/grants/requests.ts";
import {
  AgentError,
  type ExitStatus,
  type ProgramOptions,
  type Shell,
  type Spawn,
  type Subprocess,
} from "../../../sdk/mod.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { visibleStats } from "../../os/programs/find-program.ts";
import { afterOutput, KILL_GRACE_MS, signalGroup, startError } from "../../os/programs/run.ts";
import { startAsUser } from "../../os/programs/user.ts";
import { startAs } from "../../os/scheduling-priority.ts";
import type { CallScope } from "./call-scope.ts";
import { checkPath } from "./files/paths.ts";
import type { PathGrants } from "./grants.ts";
import { StreamReader } from "./stream-reader.ts";
import { endStream, writeTo } from "./stream-writer.ts";

/** More than a pipe holds, so that all output of an exited program is kept until it is read. */
const REST_OF_OUTPUT_BYTES = 1024 * 1024;
const BASH = "/bin/bash";

export interface ProgramDeps {
  readonly params: Readonly<Record<string, unknown>>;
  readonly grants: PathGrants;
  readonly childEnvironment: Readonly<Record<string, string>>;
}

export async function checkProgramOptions({ params, grants }: ProgramDeps, options: ProgramOptions): Promise<void> {
  for (const request of programRequests(options)) grants.check(request);
  const { directory = "/" } = options;
  if (!isFreeDirectory(directory, params)) await checkPath(grants, "read", directory);
}

/** SIGTERM, and then SIGKILL, also for members of the group that outlive its leader. */
function terminate(child: ChildProcessWithoutNullStreams): void {
  const { pid } = child;
  if (pid === undefined || child.exitCode !== null || child.signalCode !== null) return;
  signalGroup(child, "SIGTERM");
  const timer = setTimeout(() => signalGroup(child, "SIGKILL"), KILL_GRACE_MS);
  child.once("exit", () => {
    clearTimeout(timer);
    try {
      process.kill(-pid, "SIGKILL");
    } catch {
      // The group is already empty.
    }
  });
}

function watch(
  child: ChildProcessWithoutNullStreams,
  program: string,
  { stdout, stderr, release }: { stdout: StreamReader; stderr: StreamReader; release: () => void },
  scope: CallScope,
): Subprocess {
  const toPipeError = (error: unknown): AgentError =>
    error instanceof AgentError
      ? error
      : new AgentError("generic", `${program} has closed a pipe (EPIPE).`, { cause: error, systemCode: "EPIPE" });
  const attached = [stdout.attach(child.stdout, toPipeError), stderr.attach(child.stderr, toPipeError)];
  child.stdin.on("error", () => undefined);
  child.once("exit", () => {
    for (const reader of [stdout, stderr]) reader.readAhead(REST_OF_OUTPUT_BYTES);
  });
  afterOutput(child, () => {
    for (const detach of attached) detach();
    for (const reader of [stdout, stderr]) reader.finish();
    release();
  });
  const exited = new Promise<ExitStatus>((resolve) => {
    child.once("exit", (code, signal) => resolve(signal === null ? { code: code ?? -1 } : { code: -1, signal }));
  });
  return {
    pid: child.pid ?? 0,
    stdin: {
      write: (bytes) =>
        writeTo(child.stdin, bytes, `The input of ${program}`).catch((error: unknown) =>
          Promise.reject(toPipeError(error)),
        ),
      end: () => endStream(child.stdin),
    },
    stdout: { read: stdout.read },
    stderr: { read: stderr.read },
    async wait() {
      const status = await exited;
      scope.lifetime.throwIfOver();
      return status;
    },
    async kill(signal = "SIGTERM") {
      if (!Object.hasOwn(constants.signals, signal))
        throw new AgentError("arguments", `${signal} is not the name of a signal, such as SIGTERM.`, {
          systemCode: "EINVAL",
        });
      signalGroup(child, signal);
    },
  };
}

async function start(
  parts: ProgramDeps,
  scope: CallScope,
  program: string,
  args: readonly string[],
  options: ProgramOptions,
): Promise<Subprocess> {
  await checkProgramOptions(parts, options);
  const { directory = "/" } = options;
  const started = startAsUser(options.user, { program, args, directory }, (variables) =>
    environmentFor(parts.childEnvironment, { LC_ALL: "C", ...variables, ...options.env }),
  );
  const [stdout, stderr] = [new StreamReader(), new StreamReader()];
  let child: ChildProcessWithoutNullStreams | undefined;
  const release = scope.add("run", (reason) => {
    for (const reader of [stdout, stderr]) reader.abort(reason);
    if (child === undefined) return;
    terminate(child);
    child.stdin.destroy();
  });
  try {
    const spawned = startAs("program", () =>
      spawn(started.file, [...started.args], { cwd: directory, env: started.env, detached: true }),
    );
    // Without a pid it emits its error instead.
    if (spawned.pid === undefined) await once(spawned, "spawn");
    child = spawned;
    return watch(child, program, { stdout, stderr, release }, scope);
  } catch (error) {
    release();
    throw startError(program, directory, error, started.env["PATH"]);
  }
}

export function grantedPrograms(
  parts: ProgramDeps,
  scope: CallScope,
): { readonly spawn: Spawn; readonly shell: Shell } {
  const { grants } = parts;
  return {
    async spawn(program, args = [], options = {}) {
      // The other programs of the pipeline are audited when they start.
      for (const other of pipelineRequests(options.pipeline)) if (!grants.allows(other)) grants.check(other);
      grants.check({ kind: "run", program, args });
      return await start(parts, scope, program, args, options);
    },
    async shell(script, options = {}) {
      grants.check({ kind: "shell", script });
      // Node's pipes are sockets, and a bash that finds one as its input would read ~/.bashrc.
      const [shell, ...flags] = visibleStats(BASH) === undefined ? (["/bin/sh"] as const) : ([BASH, "--norc"] as const);
      return await start(parts, scope, shell, [...flags, "-c", "--", script], options);
    },
  };
}
