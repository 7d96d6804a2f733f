// Runs one command: without a shell, in its own process group, with bounded output, and killed at the call's deadline.

import { AgentError } from "../../../sdk/errors.ts";
import type { RunOptions, RunResult } from "../../../sdk/mod.ts";
import { oneLine } from "../../model/one-line.ts";
import { unlessAborted, withDeadline } from "../deadline.ts";
import { errorText, systemCode } from "../errors.ts";
import { visibleFacts } from "../files/resource-files.ts";
import { noteProgram } from "../name-lookups.ts";
import { trackProgram } from "../processes/lost-marks.ts";
import { operationTracking, type Tracking } from "../processes/operation-groups.ts";
import { registerProgram } from "../processes/running-programs.ts";
import { TOKEN_ENVIRONMENT } from "../processes/tokens.ts";
import { type Child, type ChildRequest, spawnChild } from "./child.ts";
import { environmentFor } from "./environment.ts";
import { checkStart, findProgram, locateStart, type ProgramSearch } from "./find-program.ts";
import { indirectStart } from "./indirect-start.ts";
import { interpreterProblem } from "./interpreter.ts";
import { spawnInTurn } from "./start-queue.ts";
import { startAs, startWith } from "./user.ts";

/** For stdout and stderr each. */
const OUTPUT_LIMIT_BYTES = 1024 * 1024;
/** Between SIGTERM and SIGKILL, when a command is aborted. */
const KILL_GRACE_MS = 500;

/** Explains why a program could not be started. */
async function startError(search: ProgramSearch, error: unknown): Promise<AgentError> {
  const { program, directory } = search;
  const code = systemCode(error);
  const missing = { systemCode: "ENOENT" };

  // execvp(3) reports EACCES for a missing program, too, if any directory in PATH may not be searched.
  const isNotInPath = code === "EACCES" && !program.includes("/") && (await findProgram(search)) === undefined;
  if (code === "ENOENT" || code === "ENOTDIR" || isNotInPath) {
    if ((await visibleFacts(directory))?.type !== "directory") {
      return new AgentError(
        "arguments",
        `The working directory ${directory} does not exist on this node, so ${program} was not started.`,
        missing,
      );
    }

    const found = await findProgram(search);
    if (found !== undefined) {
      const text = `The program ${found} exists, but its loader or interpreter does not: it was probably built for another system.`;
      return new AgentError("not-installed", text, missing);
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

  return failedStart(program, error);
}

function failedStart(program: string, error: unknown): AgentError {
  return new AgentError("generic", `The program ${program} could not be started: ${errorText(error)}.`, {
    systemCode: systemCode(error) || undefined,
  });
}

interface StartContext extends Pick<RunContext, "signal" | "forResource" | "isMonitor"> {
  /**
   * The token and control group by which a service's processes are found. A program gets those of its resource's
   * operation (processes/operation-groups.ts).
   */
  readonly tracking?: Tracking;
}

/**
 * Starts a process. Those of resources are queued (start-queue.ts); all others, such as fence agents, start at
 * once. The start goes through a shell (indirect-start.ts) if the process must enter a control group, open its log
 * file, or touch a file system that may hang. `program` is the command as the caller names it, and `request.file` may
 * be a wrapper such as setpriv.
 *
 * The caller must check the signal afterwards. Rejects with the signal's reason, or with an AgentError whose cause is
 * the system's error.
 */
export async function startChild(program: string, request: ChildRequest, context: StartContext): Promise<Child> {
  const { signal, forResource: resource, isMonitor } = context;
  signal.throwIfAborted();
  const search = { program, directory: request.directory, path: request.env["PATH"] };
  const { isForeign, executable, isBinary } = locateStart({ ...search, program: request.file });
  const mayBeScript = !isBinary || request.file !== program;
  const problem = mayBeScript && (await unlessAborted(interpreterProblem(search), signal));
  if (problem) throw new AgentError("not-installed", problem, { systemCode: "ENOENT" });

  try {
    // Track the programs that may change a service. A monitor changes nothing.
    const mayChange = request.role === "program" && resource !== undefined && !isMonitor;
    const { token, group } = (mayChange ? operationTracking(resource) : context.tracking) ?? {};
    const opensOutput = request.role === "service" && typeof request.output === "string";
    const isIndirect = group !== undefined || opensOutput || isForeign;
    // Check first that the program exists. A shell, setpriv or prlimit would report its absence only on the program's
    // own output.
    if (isIndirect || request.file !== program) await unlessAborted(checkStart(search), signal);

    const tracked =
      token === undefined ? request : { ...request, token, env: { ...TOKEN_ENVIRONMENT, ...request.env } };
    const start = isIndirect ? indirectStart(tracked, group) : { ...tracked, executable };
    const child = await (resource === undefined ? spawnChild(start) : spawnInTurn(start, signal));
    if (request.role === "program") trackProgram(child);
    noteProgram(resource, child);
    if (mayChange && group === undefined) registerProgram(child);
    return child;
  } catch (cause) {
    signal.throwIfAborted();
    const explained = startError(search, cause).catch((error: unknown) => failedStart(program, error));
    throw Object.assign(await unlessAborted(explained, signal), { cause });
  }
}

/** Terminates the group without waiting for it. */
export function terminateGroup(child: Child): void {
  child.signalGroup("SIGTERM");
  const timer = setTimeout(() => child.signalGroup("SIGKILL"), KILL_GRACE_MS);
  void child.exited.then(() => clearTimeout(timer));
}

/** Collects a stream up to the limit, then calls `overflow`. Without `overflow`, drops the oldest output. */
function collect(stream: NodeJS.ReadableStream | null, limitBytes: number, overflow?: () => void): () => string {
  const chunks: Buffer[] = [];
  let size = 0;
  stream?.on("data", (chunk: Buffer) => {
    size += chunk.length;
    if (size <= limitBytes || overflow === undefined) chunks.push(chunk);
    else overflow();
    while (overflow === undefined && size > limitBytes && chunks.length > 1) size -= chunks.shift()?.length ?? 0;
  });
  return () => Buffer.concat(chunks.splice(0)).toString("utf8");
}

export interface RunContext {
  readonly signal: AbortSignal;
  readonly childEnvironment: Readonly<Record<string, string>>;
  /** Runs as this user, without supplementary groups. Default: the node's user. */
  readonly user?: { readonly uid: number; readonly gid: number };
  /** For a script agent: on abort its whole group is killed at once, and it is never killed for excess output. */
  readonly isAgent?: boolean;
  /** The resource whose agent runs it, if any. Such starts are queued. */
  readonly forResource?: string | undefined;
  /** The program belongs to a monitor. It changes nothing, so it is not tracked as part of an operation. */
  readonly isMonitor?: boolean | undefined;
  readonly outputLimitBytes?: number;
  /** Receives stderr as it arrives. */
  readonly onErrorOutput?: (chunk: Buffer) => void;
}

/** `signal` is given only for a script agent. */
export type CommandResult = RunResult & { readonly signal?: string };

/** Resolves when the command exits; see `Run` in sdk/context.ts for how it rejects. */
export async function runCommand(
  program: string,
  args: readonly string[],
  options: RunOptions,
  context: RunContext,
): Promise<CommandResult> {
  const { signal, childEnvironment, user, isAgent = false, outputLimitBytes = OUTPUT_LIMIT_BYTES } = context;
  const { directory = "/", input } = options;
  signal.throwIfAborted();

  const started = startWith(options, { program, args }, (variables) =>
    environmentFor(childEnvironment, { LC_ALL: "C", ...variables, ...options.env }),
  );
  const command = user === undefined ? started : startAs(user, started);
  const hasInput = input !== undefined;
  const child = await startChild(program, { role: "program", ...command, directory, hasInput }, context);

  return await new Promise((resolve, reject) => {
    const fail = (error: unknown): void => {
      signal.removeEventListener("abort", onAbort);
      terminateGroup(child);
      reject(error);
    };
    // Wait for an agent's exit: its output is useful, and nothing else may run before it is gone.
    const onAbort = (): void => (isAgent ? child.signalGroup("SIGKILL") : fail(signal.reason));

    const tooMuch = (): void =>
      fail(new AgentError("generic", `${program} printed more than ${outputLimitBytes} bytes and was terminated.`));
    const stdout = collect(child.stdout, outputLimitBytes, isAgent ? undefined : tooMuch);
    const stderr = collect(child.stderr, outputLimitBytes, isAgent ? undefined : tooMuch);
    if (context.onErrorOutput !== undefined) child.stderr?.on("data", context.onErrorOutput);

    void child.finished.then((status) => {
      signal.removeEventListener("abort", onAbort);
      const result = { code: status.code, stdout: stdout(), stderr: stderr() };
      const ending = isAgent && status.signal !== undefined ? { signal: status.signal } : {};
      if (result.code === 0 || options.allowFailure === true) resolve({ ...result, ...ending });
      else reject(new AgentError("generic", failure(program, result, status.signal)));
    });

    if (signal.aborted) return onAbort();
    signal.addEventListener("abort", onAbort, { once: true });
    child.stdin?.end(input);
  });
}

type ToolOptions = RunOptions & { readonly timeoutMs: number };

/** Runs a command outside the call of a plugin, so with a deadline of its own. */
export function runTool(command: readonly string[], options: ToolOptions, context: Partial<RunContext> = {}) {
  const [program = "", ...args] = command;
  const run = (signal: AbortSignal) => runCommand(program, args, options, { childEnvironment: {}, ...context, signal });
  return withDeadline(options.timeoutMs, run, context.signal);
}

function failure(program: string, result: RunResult, ended: string | undefined): string {
  const how = ended === undefined ? `exit code ${result.code}` : `signal ${ended}`;
  const output = oneLine(result.stderr.trim() || result.stdout.trim(), 300);
  return `${program} failed with ${how}${output === "" ? " and no output" : `: ${output}`}`;
}
