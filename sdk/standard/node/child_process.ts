// `node:child_process` over `ctx.spawn` and `ctx.shell`. Command lines are read as `$` reads them, and a denial fails the call.

import { Buffer } from "node:buffer";
import { fileURLToPath } from "node:url";
import { isAgentError } from "../../mod.ts";
import { currentCall } from "../call.ts";
import { Child } from "../commands/child.ts";
import { definedVariables, launch, type Plan, planCommand } from "../commands/launch.ts";
import { systemError, toSystemError, unsupported } from "../errors.ts";

interface Options {
  readonly cwd?: string | URL;
  readonly env?: Readonly<Record<string, unknown>>;
  readonly shell?: boolean | string;
  readonly stdio?: unknown;
  readonly signal?: AbortSignal;
  readonly timeout?: number;
  readonly killSignal?: string | number;
  readonly encoding?: string | null;
  readonly maxBuffer?: number;
  readonly uid?: number;
  readonly gid?: number;
  readonly detached?: boolean;
}

type Output = string | Buffer;
type Callback = (error: Error | null, stdout: Output, stderr: Output) => void;
type Rest = readonly (readonly string[] | Options | Callback | null | undefined)[];

/** Node's default. */
const MAX_BUFFER_BYTES = 1024 * 1024;

/** Arguments, options and callback are all optional. */
function sort(rest: Rest) {
  const args = rest.find((one): one is readonly string[] => Array.isArray(one)) ?? [];
  const options = rest.find((one): one is Options => typeof one === "object" && one !== null && !Array.isArray(one));
  return { args: args.map(String), options: options ?? {}, callback: rest.find((one) => typeof one === "function") };
}

export function spawn(program: string, ...rest: Rest): Child {
  const { args, options } = sort(rest);
  const call = currentCall("node:child_process");
  if ((options.uid ?? options.gid) !== undefined)
    throw unsupported("Running a program by uid or gid", "Use the option `user` of ctx.run or $.");
  if (options.detached === true) throw unsupported("A detached process", "Use ctx.daemon.");
  const plan: Plan = options.shell ? planCommand([[program, ...args].join(" ")]) : { pipeline: [[program, ...args]] };
  const { cwd, env = {}, stdio, signal, killSignal, timeout = 0 } = options;
  const directory = cwd === undefined ? {} : { directory: typeof cwd === "string" ? cwd : fileURLToPath(cwd) };
  const child = new Child(() => launch(call.context, plan, { env: definedVariables(env), ...directory }), {
    stdio,
    signal,
    killSignal,
    log: call.context.log,
    guard: (work) => call.ended || call.guard(work),
    translate(error) {
      if (isAgentError(error) && error.denied === true) call.fail(error);
      const details = { syscall: `spawn ${program}`, path: program, spawnargs: args };
      if (!isAgentError(error) || error.code !== "not-installed") return toSystemError(error, details);
      return systemError("ENOENT", error.message, { ...details, cause: error });
    },
  });
  if (timeout > 0) {
    const timer = setTimeout(() => child.kill(killSignal), timeout);
    child.once("close", () => clearTimeout(timer));
  }
  return child;
}

/** Collects the output of a child, and calls back as `execFile` does. */
function collect(child: Child, options: Options, callback: Callback | undefined): void {
  const { maxBuffer = MAX_BUFFER_BYTES, encoding = "utf8" } = options;
  let failure: Error | undefined;
  const [stdout, stderr] = [child.stdout, child.stderr].map((stream) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    stream?.on("data", (chunk: Buffer) => {
      if (bytes < maxBuffer) chunks.push(chunk.subarray(0, maxBuffer - bytes));
      bytes += chunk.length;
      if (bytes <= maxBuffer || failure !== undefined) return;
      failure = systemError("ERR_CHILD_PROCESS_STDIO_MAXBUFFER", `The output is longer than maxBuffer (${maxBuffer}).`);
      child.kill(options.killSignal);
    });
    return chunks;
  });
  const decode = (chunks: Buffer[] = []): Output =>
    encoding !== null && Buffer.isEncoding(encoding) ? Buffer.concat(chunks).toString(encoding) : Buffer.concat(chunks);
  child.on("error", (error: Error) => {
    failure ??= error;
  });
  child.once("close", (code: number | null, signal: string | null) => {
    if (code !== 0 && failure === undefined) {
      const how = signal === null ? `exit code ${code}` : signal;
      const message = `Command failed: ${child.program} (${how})\n${Buffer.concat(stderr ?? [])}`.trimEnd();
      failure = Object.assign(new Error(message), { code, signal, killed: child.killed });
    }
    callback?.(failure ?? null, decode(stdout), decode(stderr));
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
  const { args, options, callback } = sort(rest);
  const child = spawn(program, args, { ...options, stdio: "pipe" });
  collect(child, options, callback);
  return child;
});

export const exec = promisifiable((command, ...rest) => {
  const { options, callback } = sort(rest);
  return execFile(command, { ...options, shell: true }, callback);
});

const refused = (name: string, instead: string) => (): never => {
  throw unsupported(`${name} of node:child_process`, instead);
};

export const spawnSync = refused("spawnSync", "Use spawn, or await $`...`.");
export const execSync = refused("execSync", "Use exec, or await $`...`.");
export const execFileSync = refused("execFileSync", "Use execFile, or await $`...`.");
export const fork = refused("fork", "Use spawn or ctx.daemon.");
export { Child as ChildProcess };

export default { spawn, exec, execFile, spawnSync, execSync, execFileSync, fork, ChildProcess: Child };
