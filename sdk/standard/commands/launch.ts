// Starts a command over `ctx`: one program, a pipeline of programs, or a shell script.

import type { ByteReader, ByteWriter, ExitStatus, Spawn, SpawnOptions, Subprocess } from "../../mod.ts";
import { AgentError, isAgentError } from "../../mod.ts";
import type { Shell, ShellOptions } from "../../shell.ts";
import { type ArgumentList, type Fragment, parseCommand } from "./parse.ts";
import { toScript } from "./script.ts";

export interface Launcher {
  readonly spawn: Spawn;
  readonly shell: Shell;
}

/**
 * How a command is run: as a pipeline of programs, or as a shell script. `needsShell`: the construct that requires the
 * shell.
 */
export type Plan =
  | { readonly pipeline: readonly ArgumentList[] }
  | { readonly script: string; readonly needsShell: string };

/** `program`: the pipeline member that determined the status. */
export interface JobStatus extends ExitStatus {
  readonly program: string;
}

/** A started command: one program, a pipeline or a script. */
export interface Job {
  readonly pid: number;
  readonly stdin: ByteWriter;
  readonly stdout: ByteReader;
  /** One for each program. */
  readonly stderr: readonly ByteReader[];
  wait(): Promise<JobStatus>;
  kill(signal?: string): Promise<void>;
}

/** The capacity of a pipe on Linux. */
const PIPE_BYTES = 64 * 1024;

/** The exit code that a shell reports for a pipeline member killed by SIGPIPE. */
const BROKEN_PIPE = { code: 141 };

interface Member {
  readonly program: string;
  readonly process: Subprocess;
}

/** Plans a pipeline if the command needs no shell, and otherwise a script that begins with `prefix`. */
export function planCommand(fragments: readonly Fragment[], prefix = ""): Plan {
  const parsed = parseCommand(fragments);
  return "pipeline" in parsed ? parsed : { script: prefix + toScript(fragments), needsShell: parsed.needsShell };
}

export function definedVariables(env: Readonly<Record<string, unknown>>): Record<string, string> {
  return Object.fromEntries(
    Object.entries(env).flatMap(([name, value]) => (value === undefined ? [] : [[name, String(value)]])),
  );
}

/**
 * Copies one program's output to the next one's input. If the reader has gone, the writer gets SIGPIPE, as in a shell.
 * That happens only after more bytes than a pipe holds, so that `list | grep -q name` does not fail by chance.
 */
async function connect(from: Subprocess, to: Subprocess): Promise<void> {
  let lostBytes = 0;
  for (let bytes = await from.stdout.read(); bytes !== undefined; bytes = await from.stdout.read()) {
    if (lostBytes > 0 || !(await writeInput(to, bytes))) lostBytes += bytes.length;
    if (lostBytes > PIPE_BYTES) await from.kill("SIGPIPE");
  }
  await to.stdin.end().catch((error: unknown) => {
    if (!isClosedInput(error)) throw error;
  });
}

/** False if the program does not read its input any more. */
async function writeInput(to: Subprocess, bytes: Uint8Array): Promise<boolean> {
  try {
    await to.stdin.write(bytes);
    return true;
  } catch (error) {
    if (isClosedInput(error)) return false;
    throw error;
  }
}

export function isClosedInput(error: unknown): boolean {
  return isAgentError(error) && error.systemCode === "EPIPE";
}

function toJob(first: Member, others: readonly Member[], pipefail: boolean): Job {
  const members = [first, ...others];
  const last = others.at(-1) ?? first;
  const copying = others.map((to, index) => connect((members[index] ?? first).process, to.process));
  const endings = members.map(async ({ program, process }) => {
    const status = await process.wait();
    return { ...(status.signal === "SIGPIPE" && process !== last.process ? BROKEN_PIPE : status), program };
  });
  const finished = Promise.all([Promise.all(endings), ...copying]);
  return {
    pid: last.process.pid,
    stdin: first.process.stdin,
    stdout: last.process.stdout,
    stderr: members.map(({ process }) => process.stderr),
    async wait() {
      const [all] = await finished;
      const deciding = pipefail ? all : all.slice(-1);
      return deciding.findLast(({ code }) => code !== 0) ?? { code: 0, program: last.program };
    },
    kill: async (signal) => void (await Promise.all(members.map(({ process }) => process.kill(signal)))),
  };
}

async function startScript(launcher: Launcher, script: string, needsShell: string, options: ShellOptions) {
  try {
    return await launcher.shell(script, options);
  } catch (error) {
    if (!isAgentError(error) || error.denied !== true) throw error;
    const construct = needsShell.includes(" ") ? needsShell : `"${needsShell}"`;
    throw new AgentError(error.code, `The command needs a shell because of ${construct}. ${error.message}`, {
      denied: true,
      cause: error,
    });
  }
}

export interface LaunchOptions extends SpawnOptions {
  /** Any failed program fails a pipeline, not only the last one. */
  readonly pipefail?: boolean;
  /** A script runs in sh. */
  readonly posix?: boolean;
  /** Commands that are connected to this one: it starts only if they are granted too. */
  readonly connected?: readonly ArgumentList[];
}

/**
 * Starts a command. Rejects like `ctx.spawn`, after terminating the programs that it has already started. The caller
 * must `wait` for the job at once.
 */
export async function launch(launcher: Launcher, plan: Plan, options: LaunchOptions): Promise<Job> {
  const { pipefail = false, connected = [], posix = false, ...how } = options;
  if ("script" in plan) {
    const process = await startScript(launcher, plan.script, plan.needsShell, posix ? { ...how, posix } : how);
    return toJob({ program: "The shell command", process }, [], pipefail);
  }

  const members: Member[] = [];
  try {
    for (const command of plan.pipeline) {
      const [program, ...args] = command;
      const pipeline = [...plan.pipeline, ...connected].filter((other) => other !== command);
      const process = await launcher.spawn(program, args, { ...how, ...(pipeline.length > 0 ? { pipeline } : {}) });
      members.push({ program, process });
    }
  } catch (error) {
    await Promise.allSettled(members.map(({ process }) => process.kill()));
    throw error;
  }

  const [first, ...others] = members;
  if (first === undefined) throw new AgentError("generic", "A pipeline needs at least one program.");
  return toJob(first, others, pipefail);
}
