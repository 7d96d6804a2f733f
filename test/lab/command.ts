// Runs programs for the lab. A command is a list of words, so that a prefix can place it on a machine.

import assert from "node:assert/strict";
import { type SpawnOptions, type SpawnSyncOptions, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";

/** Generous: only a very busy machine comes near it. */
export const WAIT_MS = 180_000;

const LIMIT = { timeout: WAIT_MS, killSignal: "SIGKILL" } as const;

export type Command = readonly string[];

/** Runs a command as the first process of a PID namespace. When it ends, the kernel kills all others. */
export const PID_NAMESPACE: Command = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"];

export interface CommandResult {
  /** Null after a signal or the timeout. */
  readonly code: number | null;
  readonly out: string;
  readonly err: string;
}

/** Runs a command that may fail. */
export async function attempt([program = "", ...words]: Command, options: SpawnOptions = {}): Promise<CommandResult> {
  const child = spawn(program, words, { ...LIMIT, ...options, stdio: ["ignore", "pipe", "pipe"] });
  const [out, err] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "close")]);
  return { code: child.exitCode, out, err };
}

/** Asserts that a command has succeeded, and returns its trimmed output. */
export function outputOf({ code, out, err }: CommandResult, description: string): string {
  assert.equal(code, 0, `${description}\n${out}${err}`);
  return out.trim();
}

/** Runs a command that must succeed, and returns its output. */
export function runSync([program = "", ...words]: Command, options: SpawnSyncOptions = {}): string {
  const { status, stdout, stderr, error } = spawnSync(program, words, { ...LIMIT, ...options, encoding: "utf8" });
  assert.equal(status, 0, `${program} ${words.join(" ")}: ${error ?? ""}${stderr}${stdout}`);
  return stdout;
}

/** Tries a command once, to find out whether this machine permits it. */
export function allowed(program: string, ...words: Command): boolean {
  return spawnSync(program, words, { stdio: "ignore" }).status === 0;
}
