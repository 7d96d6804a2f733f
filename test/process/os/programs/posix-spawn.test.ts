// A program that starts without a fork gets the same process, and has the same result, as with `node:child_process`.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { adoptOrphans } from "../../../../runtime/os/orphans.ts";
import { useQuickSpawn } from "../../../../runtime/os/programs/child.ts";
import { openPosixSpawn } from "../../../../runtime/os/programs/posix-spawn.ts";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import type { RunOptions } from "../../../../sdk/mod.ts";
import { eventually } from "../../../eventually.ts";

type Command = readonly [program: string, args: readonly string[], options?: RunOptions];

const posixSpawn = openPosixSpawn();
const directory = mkdtempSync(join(tmpdir(), "systole-spawn-"));
after(() => rmSync(directory, { recursive: true }));

function script(name: string, text: string): string {
  writeFileSync(join(directory, name), text, { mode: 0o755 });
  return join(directory, name);
}

function run([program, args, options]: Command, signal = new AbortController().signal) {
  return runCommand(program, args, { allowFailure: true, ...options }, { signal, childEnvironment: {}, isAgent: true });
}

/** Resolves with whether the program started without a fork. */
async function assertSameResult(command: Command): Promise<boolean> {
  useQuickSpawn(undefined);
  const forked = await run(command).catch(String);

  let isQuick = false;
  useQuickSpawn((request) => {
    const program = posixSpawn?.(request);
    isQuick = program !== undefined;
    return program;
  });
  assert.deepEqual(await run(command).catch(String), forked);
  return isQuick;
}

const QUICK: Readonly<Record<string, Command>> = {
  arguments: ["sh", ["-c", "cat /proc/$$/cmdline; true", "", "a b", "ü😀", "x".repeat(100_000)]],
  environment: ["env", [], { env: { TEXT: "a=b\nü", EMPTY: "" } }],
  "working directory": ["pwd", [], { directory }],
  "signal settings": ["sed", ["-n", "/^Sig\\(Blk\\|Ign\\)/p", "/proc/self/status"]],
  session: ["sh", ["-c", "set -- $(cat /proc/$$/stat); echo $(($1 == $5 && $1 == $6))"]],
  descriptors: ["sh", ["-c", "ls /proc/self/fd; readlink /proc/self/fd/0; grep flags /proc/self/fdinfo/[012]"]],
  limits: ["cat", ["/proc/self/limits", "/proc/self/oom_score_adj"]],
  "input and output beyond the size of a pipe": ["cat", [], { input: "line\n".repeat(150_000) }],
  "result with unread input": ["true", [], { input: "line\n".repeat(150_000) }],
  "exit code and error output": ["sh", ["-c", "echo broken >&2; exit 255"]],
  "fatal signal": ["sh", ["-c", "kill -TERM $$"]],
  "result while a child holds its pipes": ["sh", ["-c", "echo done; (sleep 2; true) &"]],
  interpreter: [script("script", '#!/bin/sh\necho "$0" "$@"\n'), ["word"]],
};

const FORKED: Readonly<Record<string, Command>> = {
  "a script without an interpreter": [script("plain", "echo plain\n"), []],
  "a missing program": ["no-such-program", []],
  "a missing directory": ["true", [], { directory: join(directory, "missing") }],
  "a null character": ["echo", ["permitted\0suffix"]],
};

for (const [name, command] of Object.entries(QUICK))
  test(`without a fork, a program has the same ${name}`, async () => assert.ok(await assertSameResult(command)));

for (const [name, command] of Object.entries(FORKED))
  test(`${name} is left to Node.js`, async () => assert.ok(!(await assertSameResult(command))));

test("beside the reaper of orphans, every exit code arrives, and no descriptor is left", async () => {
  const countDescriptors = () => readdirSync("/proc/self/fd").length;
  const before = countDescriptors();
  adoptOrphans();
  useQuickSpawn(posixSpawn);

  const codes = Array.from({ length: 40 }, (_, code) => code);
  const results = await Promise.all(codes.map((code) => run(["sh", ["-c", `true & exit ${code}`], { input: "" }])));
  assert.deepEqual(
    results.map(({ code }) => code),
    codes,
  );

  for (const _ of codes) await assert.rejects(run(["true", [], { directory: join(directory, "missing") }]));
  await eventually(() => countDescriptors() <= before, "all pipes are closed");
});
