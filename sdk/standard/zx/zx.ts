// `zx` for plugins. zx's small helpers come with 700 KiB of libraries, so they are reimplemented here on the call's
// clock. Only the exports of extras.ts load those libraries.

import { ProcessOutput } from "zx/core";
import type { Command, CommandDuration } from "../../dollar.ts";
import { AgentError, isAgentError } from "../../mod.ts";
import { currentCall } from "../call.ts";
import { unavailable } from "../errors.ts";

export * from "./core.ts";
export { dotenv, fs, glob, glob as globby, minimist, parseArgv, VERSION, version, versions, YAML } from "./extras.ts";

const UNITS_MS: Readonly<Record<string, number>> = { s: 1_000, m: 60_000 };

function toMilliseconds(duration: CommandDuration): number {
  if (typeof duration === "number" && duration >= 0) return duration;
  const [, amount, unit = ""] = /^(\d+)(ms|s|m)?$/.exec(String(duration)) ?? [];
  if (amount === undefined)
    throw new AgentError("generic", `"${duration}" is not a duration. Write 500, "500ms" or "5s".`);
  return Number(amount) * (UNITS_MS[unit] ?? 1);
}

/** Rejects at the call's deadline. */
export async function sleep(duration: CommandDuration): Promise<void> {
  await currentCall("sleep").context.sleep(toMilliseconds(duration));
}

export function* expBackoff(max: CommandDuration = "60s", first: CommandDuration = "100ms"): Generator<number, never> {
  for (let delayMs = toMilliseconds(first); ; delayMs *= 2) yield Math.min(delayMs, toMilliseconds(max));
}

/** Gives up early on a denial and at the call's deadline, where no further attempt can succeed. */
export async function retry<Result>(
  attempts: number,
  ...rest: [work: () => Result] | [delay: CommandDuration | Iterator<number>, work: () => Result]
): Promise<Awaited<Result>> {
  const [delay, work] = rest.length === 1 ? [0, rest[0]] : rest;
  const call = currentCall("retry");
  for (let attempt = 1; ; attempt++) {
    try {
      return await work();
    } catch (error) {
      if (!(attempt < attempts) || call.ended || (isAgentError(error) && error.denied === true)) throw error;
      await sleep(typeof delay === "object" ? (delay.next().value ?? 0) : delay).catch(() => Promise.reject(error));
    }
  }
}

/** Writes to the log. */
export function echo(first: unknown, ...rest: unknown[]): void {
  const show = (value: unknown): string => (value instanceof ProcessOutput ? value.toString().trimEnd() : `${value}`);
  const isTemplate = Array.isArray(first) && "raw" in first;
  const text = isTemplate ? String.raw({ raw: first }, ...rest.map(show)) : [first, ...rest].map(show).join(" ");
  currentCall("echo").context.log.info(text);
}

/** There is no terminal to draw on. */
export async function spinner<Result>(...args: [() => Result] | [string, () => Result]): Promise<Result> {
  return await (args.length === 1 ? args[0] : args[1])();
}

/** The global `fetch`, without zx's `.pipe`. */
export function fetch(...args: Parameters<typeof globalThis.fetch>): Promise<Response> {
  return globalThis.fetch(...args);
}

export const nothrow = (command: Command): Command => command.nothrow();
export const quiet = (command: Command): Command => command.quiet();
export const argv = { _: [] };
export const updateArgv = unavailable("updateArgv of zx", "Settings reach a plugin as parameters.");
export const question = unavailable("question of zx", "Settings reach a plugin as parameters.");
export const stdin = unavailable("stdin of zx", "Settings reach a plugin as parameters.");
export const tempdir = unavailable("tempdir of zx", "Use mkdtemp of node:fs/promises.");
export const tempfile = unavailable("tempfile of zx", "Use writeFile of node:fs/promises.");
export { tempdir as tmpdir, tempfile as tmpfile };
