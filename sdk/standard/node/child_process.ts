// `node:child_process` over `ctx.spawn` and `ctx.shell`. Command lines are parsed as for zx's `$`, and a denial fails
// the call.

import { Buffer } from "node:buffer";
import { isAgentError } from "../../mod.ts";
import { type Call, currentCall } from "../call.ts";
import { Child, NOT_FOUND_EXIT_CODE, type ShellFailure } from "../commands/child.ts";
import { launch, type Plan, planCommand } from "../commands/launch.ts";
import { CHILD_PROCESS, type ChildProcessOptions as Options, programOptions } from "../commands/options.ts";
import { systemError, toSystemError, unavailable } from "../errors.ts";
import { checkOptions } from "../options.ts";

type Output = string | Buffer;
type Callback = (error: Error | null, stdout: Output, stderr: Output) => void;
type Rest = readonly (readonly string[] | Options | Callback | null | undefined)[];

/** Node's default. */
const MAX_BUFFER_BYTES = 1024 * 1024;
const NOT_EXECUTABLE_EXIT_CODE = 126;

/** Tells apart the arguments, the options and the callback, which are all optional. */
function splitArguments(rest: Rest) {
  const args = rest.find((arg): arg is readonly string[] => Array.isArray(arg)) ?? [];
  const options = rest.find((arg): arg is Options => typeof arg === "object" && arg !== null && !Array.isArray(arg));
  return { args: args.map(String), options: options ?? {}, callback: rest.find((arg) => typeof arg === "function") };
}

/**
 * The exit code and message with which a shell would report a missing or non-executable program. Undefined for other
 * errors.
 */
function asShellFailure(error: unknown): ShellFailure | undefined {
  if (!isAgentError(error) || error.denied === true) return undefined;
  const isNotExecutable = error.code === "privileges" && error.systemCode === "EACCES";
  if (error.code !== "not-installed" && !isNotExecutable) return undefined;
  return { code: isNotExecutable ? NOT_EXECUTABLE_EXIT_CODE : NOT_FOUND_EXIT_CODE, stderr: `${error.message}\n` };
}

function startError(call: Call, error: unknown, program: string, args: readonly string[]): Error {
  if (isAgentError(error) && error.denied === true) call.fail(error);
  const details = { syscall: `spawn ${program}`, path: program, spawnargs: args };
  if (!isAgentError(error) || error.code !== "not-installed") return toSystemError(error, details);
  return systemError("ENOENT", error.message, { ...details, cause: error });
}

/**
 * Plans a command line. `echo` with an option or a backslash needs a real shell, whose builtin treats those differently
 * from the program.
 */
function planShellCommand(command: string): Plan {
  const plan = planCommand([command]);
  if ("script" in plan) return plan;

  const dependsOnShell = plan.pipeline.some(
    ([program, ...args]) => program === "echo" && args.some((word) => /\\|^-(?:[neE]*[eE]|nn|-[hv])/.test(word)),
  );
  return dependsOnShell ? { script: command, needsShell: "an option or backslash for echo" } : plan;
}

export function spawn(program: string, ...rest: Rest): Child {
  const { args, options } = splitArguments(rest);
  const call = currentCall("node:child_process");
  checkOptions("node:child_process", CHILD_PROCESS, options);
  const { shell, stdio, signal, killSignal, timeout = 0 } = options;
  const command = [program, ...args].join(" ");
  const plan: Plan = shell ? planShellCommand(command) : { pipeline: [[program, ...args]] };
  const how = programOptions(options);

  const child = new Child(() => launch(call.context, plan, how), {
    stdio,
    signal,
    killSignal,
    log: call.context.log,
    guard: (work) => call.ended || call.guard(work),
    translate: (error) => (shell ? asShellFailure(error) : undefined) ?? startError(call, error, program, args),
  });
  if (timeout > 0) {
    const timer = setTimeout(() => child.kill(killSignal), timeout);
    child.once("close", () => clearTimeout(timer));
  }

  const spawnargs = shell ? [shell === true ? "/bin/sh" : shell, "-c", command] : [program, ...args];
  return Object.assign(child, { spawnfile: spawnargs[0], spawnargs });
}

/** Collects the output of a child, and calls back as `execFile` does. `cmd`: the command line, for the error. */
function collect(child: Child, cmd: string, options: Options, callback: Callback | undefined): void {
  const { maxBuffer = MAX_BUFFER_BYTES, encoding: wanted = "utf8" } = options;
  const encoding = wanted !== null && Buffer.isEncoding(wanted) ? wanted : undefined;

  // Stop reading after a timeout or an error. The kill misses a process that the program has left running, and its open
  // pipes would delay `close`.
  const abandonOutput = (): void => {
    for (const stream of [child.stdout, child.stderr]) stream?.destroy();
  };
  const timer = options.timeout ? setTimeout(abandonOutput, options.timeout) : undefined;

  let failure: Error | undefined;
  const [stdout, stderr] = [child.stdout, child.stderr].map((stream) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    if (encoding !== undefined) stream?.setEncoding(encoding);
    stream?.on("data", (data: Output) => {
      const chunk = typeof data === "string" ? Buffer.from(data, encoding) : data;
      if (bytes < maxBuffer) chunks.push(chunk.subarray(0, maxBuffer - bytes));
      bytes += chunk.length;
      if (bytes <= maxBuffer || failure !== undefined) return;
      const tooLong = new RangeError(`The output is longer than maxBuffer (${maxBuffer}).`);
      failure = Object.assign(tooLong, { code: "ERR_CHILD_PROCESS_STDIO_MAXBUFFER" });
      child.kill(options.killSignal);
      abandonOutput();
    });
    return chunks;
  });

  const decode = (chunks: Buffer[] = []): Output =>
    encoding === undefined ? Buffer.concat(chunks) : Buffer.concat(chunks).toString(encoding);
  child.on("error", (error: Error) => {
    failure ??= error;
    abandonOutput();
  });
  child.once("close", (code: number | null, signal: string | null) => {
    clearTimeout(timer);
    if (code !== 0 && failure === undefined) {
      // Without the arguments, which may be secret.
      const how = signal === null ? `exit code ${code}` : signal;
      const message = `Command failed: ${child.program} (${how})\n${Buffer.concat(stderr ?? [])}`.trimEnd();
      failure = Object.assign(new Error(message), { code, signal, killed: child.killed });
    }
    callback?.(failure === undefined ? null : Object.assign(failure, { cmd }), decode(stdout), decode(stderr));
  });
}

/** Adds the custom `util.promisify` form. */
function promisifiable(start: (program: string, ...rest: Rest) => Child) {
  const promisified = (program: string, ...rest: Rest) => {
    let callback: Callback | undefined;
    const result = new Promise((resolve, reject) => {
      callback = (error, stdout, stderr) =>
        error === null ? resolve({ stdout, stderr }) : reject(Object.assign(error, { stdout, stderr }));
    });
    return Object.assign(result, { child: start(program, ...rest, callback) });
  };
  return Object.assign(start, { [Symbol.for("nodejs.util.promisify.custom")]: promisified });
}

export const execFile = promisifiable((program, ...rest) => {
  const { args, options, callback } = splitArguments(rest);
  const child = spawn(program, args, { ...options, stdio: "pipe" });
  collect(child, [program, ...args].join(" "), options, callback);
  return child;
});

export const exec = promisifiable((command, ...rest) => {
  const { options, callback } = splitArguments(rest);
  return execFile(command, { ...options, shell: options.shell || true }, callback);
});

export const spawnSync = unavailable("spawnSync of node:child_process", "Use spawn, or await $`...`.");
export const execSync = unavailable("execSync of node:child_process", "Use exec, or await $`...`.");
export const execFileSync = unavailable("execFileSync of node:child_process", "Use execFile, or await $`...`.");
export const fork = unavailable("fork of node:child_process", "Use spawn or ctx.daemon.");
export { Child as ChildProcess };

export default { spawn, exec, execFile, spawnSync, execSync, execFileSync, fork, ChildProcess: Child };
