// `node:process` and the global `process`: fixed values that reveal nothing of the machine, and no control over
// anything.

import { EventEmitter } from "node:events";
import { unavailable, unsupported } from "../errors.ts";
import { realGlobal } from "../real-global.ts";
import { inCall, queueMicrotask } from "./timers.ts";

const NANOSECONDS_PER_MS = 1_000_000;
const NANOSECONDS_PER_SECOND = 1_000_000_000n;

function nanoseconds(): bigint {
  return BigInt(Math.round(performance.now() * NANOSECONDS_PER_MS));
}

export const hrtime = Object.assign(
  ([seconds, rest]: readonly [number, number] = [0, 0]): [number, number] => {
    const elapsed = nanoseconds() - BigInt(seconds) * NANOSECONDS_PER_SECOND - BigInt(rest);
    return [Number(elapsed / NANOSECONDS_PER_SECOND), Number(elapsed % NANOSECONDS_PER_SECOND)];
  },
  { bigint: nanoseconds },
);

/** A standard stream that writes to the log. */
function logStream(fd: number, level: "log" | "error") {
  const write = (chunk: string | Uint8Array, ...rest: unknown[]): boolean => {
    const text = (typeof chunk === "string" ? chunk : new TextDecoder().decode(chunk)).trimEnd();
    if (text !== "") console[level](text);
    const callback = rest.at(-1);
    if (typeof callback === "function") queueMicrotask(() => callback());
    return true;
  };

  const stream = new EventEmitter();
  const end = (...args: unknown[]): void => {
    const [chunk] = args;
    write(typeof chunk === "string" || chunk instanceof Uint8Array ? chunk : "", ...args);
    queueMicrotask(() => stream.emit("finish"));
  };
  return Object.assign(stream, { fd, isTTY: false, writable: true, write, end });
}

/**
 * The plugin's environment, which is almost empty: settings reach a plugin as parameters. If the `env` of a program
 * contains NODE_ENV, it counts as a copy of this object, and the program inherits the node's environment
 * (commands/options.ts).
 */
export const env: Record<string, string | undefined> = { NODE_ENV: "production" };
export const argv: string[] = [];
export const execArgv: string[] = [];
export const execPath = "";
export const title = "systole-plugin";
export const pid = 1;
export const platform = "linux";
export const arch: string = realGlobal.process?.arch ?? "x64";
/** The oldest Node.js that Systole supports: libraries choose their code by it. */
export const version = "v20.20.0";
export const versions = { node: version.slice(1) };
export const release = { name: "node" };
export const features = {};
export const stdout = logStream(1, "log");
export const stderr = logStream(2, "error");
export const cwd = (): string => "/";
export const uptime = (): number => performance.now() / 1_000;
/** 0 is Node's answer for a limit that is not known. */
export const constrainedMemory = (): number => 0;
export const emitWarning = (warning: unknown): void => console.debug(String(warning));
export const exit = unavailable("process.exit", "Return from the function, or throw an AgentError.");
export const kill = unavailable("process.kill", "Use ctx.daemon or ctx.processes.");
export const chdir = unavailable("process.chdir", "Use absolute paths, or the option cwd of a command.");

export function umask(mask?: unknown): number {
  if (mask !== undefined) throw unsupported("Setting process.umask", "Give each new file its mode.");
  return 0o077;
}

export function nextTick(callback: (...args: never[]) => unknown, ...args: unknown[]): void {
  queueMicrotask(inCall(callback, args));
}

export default Object.assign(new EventEmitter(), {
  env,
  argv,
  execArgv,
  execPath,
  title,
  pid,
  platform,
  arch,
  version,
  versions,
  release,
  features,
  stdout,
  stderr,
  cwd,
  umask,
  uptime,
  constrainedMemory,
  hrtime,
  nextTick,
  emitWarning,
  exit,
  kill,
  chdir,
  [Symbol.toStringTag]: "process",
});
