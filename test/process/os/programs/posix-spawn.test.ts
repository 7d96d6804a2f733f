// Tests that a program started through posix_spawn, without a fork, gets the same environment and gives the same result
// as with `node:child_process`.

import assert from "node:assert/strict";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import {
  chmodSync,
  closeSync,
  constants,
  copyFileSync,
  mkdtempSync,
  openSync,
  readdirSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { PROTOCOL } from "../../../../runtime/os/files/helper-protocol.ts";
import { adoptOrphans } from "../../../../runtime/os/orphans.ts";
import { startHelper } from "../../../../runtime/os/processes/helpers.ts";
import { procText } from "../../../../runtime/os/processes/proc.ts";
import { spawnChild } from "../../../../runtime/os/programs/child.ts";
import { openPosixSpawn } from "../../../../runtime/os/programs/posix-spawn.ts";
import { runCommand } from "../../../../runtime/os/programs/run.ts";
import { useForklessSpawn } from "../../../../runtime/os/programs/spawn.ts";
import { GuestChild } from "../../../../runtime/plugin-host/sandbox/child.ts";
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

let forks = 0;
subscribe("child_process", () => {
  forks += 1;
});

/** Runs `observe` with forks and then without, and asserts that the results are equal. */
async function assertSameWithoutFork(observe: () => Promise<unknown>): Promise<void> {
  useForklessSpawn(undefined);
  const initial = forks;
  const forked = await observe();
  const before = forks;
  assert.ok(before > initial);

  useForklessSpawn(posixSpawn);
  assert.deepEqual(await observe(), forked);
  assert.equal(forks, before);
}

const COMMANDS: Readonly<Record<string, Command>> = {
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
  "shell for a script without an interpreter": [script("plain", 'echo "$0" "$@"\n'), ["word"]],
  "error if it is missing": ["no-such-program", []],
  "error if it may not be executed": ["/etc/passwd", []],
  "error if its directory is missing": ["true", [], { directory: join(directory, "missing") }],
  "error if an argument is too long": ["true", ["x".repeat(200_000)]],
};

for (const [name, command] of Object.entries(COMMANDS))
  test(`without a fork, a program has the same ${name}`, () =>
    assertSameWithoutFork(() => run(command).catch(({ code, cause }) => [code, cause.code])));

test("an argument with a null character is refused, not cut short", async () => {
  useForklessSpawn(posixSpawn);
  await assert.rejects(run(["echo", ["permitted\0suffix"]]), { code: "generic" });
});

test("without a fork, a service has the same descriptors, and its log file blocks", () =>
  assertSameWithoutFork(async () => {
    const output = openSync(script("log", ""), constants.O_WRONLY | constants.O_APPEND | constants.O_NONBLOCK);
    const command = { file: "sleep", args: ["30"], env: { PATH: "/missing:/bin" }, directory: "/" };
    const service = await spawnChild({ ...command, role: "service", mark: undefined, output });
    closeSync(output);
    await eventually(() => procText(`${service.pid}/wchan`)?.includes("sleep"), "the service is loaded");

    const flags = readdirSync(`/proc/${service.pid}/fd`).map((descriptor) =>
      procText(`${service.pid}/fdinfo/${descriptor}`)
        ?.match(/flags.*/)
        ?.at(0),
    );
    service.signalGroup("SIGTERM");
    await eventually(() => service.hasExited, "the service has exited");
    return [flags, await service.exited];
  }));

test("without a fork, a sandbox gets its executable, and reports its end or failure the same way", () =>
  assertSameWithoutFork(async () => {
    const program = { confinement: "sandboxed", description: "", env: {}, executable: "/bin/sh" } as const;
    const heard: string[] = [];
    const listener = { line: (text: string) => heard.push(text), ended: (why: string) => heard.push(why) };

    const command = ["/proc/self/fd/3", "-c", 'read line; echo "$line"; read line; exit 3'] as const;
    const guest = new GuestChild({ ...program, command }, "/", listener);
    guest.write("hello");
    await eventually(() => heard.length > 0, "the guest has answered");
    guest.write("end");
    await guest.exited;

    await new GuestChild({ ...program, command: ["/missing"] }, "/", listener).exited;
    return heard;
  }));

test("without a fork, a helper gets large and small messages in order, and ends with its channel", () =>
  assertSameWithoutFork(async () => {
    const messages: unknown[] = [];
    const helper = startHelper({ args: [PROTOCOL, `${process.pid}`] }, (message) => messages.push(message));
    for (const [id, path] of ["x".repeat(1_000_000), "/bin/sh"].entries()) {
      helper.send({ id, name: "checkExecutable", args: [path] });
      await eventually(() => messages.length === id + 2, "the helper has answered");
    }

    helper.channel?.destroy();
    return [messages, await once(helper.process, "exit")];
  }));

test("without a fork, a program runs as another user", { skip: process.getuid?.() !== 0 && "needs root" }, async () => {
  const context = { signal: new AbortController().signal, childEnvironment: {}, user: { uid: 65_534, gid: 65_533 } };
  const identity = async () => (await runCommand("sh", ["-c", "id -u; id -G"], {}, context)).stdout;

  await assertSameWithoutFork(identity);
  assert.equal(await identity(), "65534\n65533\n");

  const forRoot = join(directory, "for-root");
  copyFileSync("/bin/true", forRoot);
  chmodSync(forRoot, 0o700);
  await assert.rejects(runCommand(forRoot, [], {}, context));
});

test("beside the reaper of orphans, every exit code arrives, and no descriptor is left", async () => {
  const countDescriptors = () => readdirSync("/proc/self/fd").length;
  const before = countDescriptors();
  adoptOrphans();
  useForklessSpawn(posixSpawn);

  const codes = Array.from({ length: 40 }, (_, code) => code);
  const results = await Promise.all(codes.map((code) => run(["sh", ["-c", `true & exit ${code}`], { input: "" }])));
  assert.deepEqual(
    results.map(({ code }) => code),
    codes,
  );

  for (const _ of codes) await assert.rejects(run(["true", [], { directory: join(directory, "missing") }]));
  await eventually(() => countDescriptors() <= before, "all pipes are closed");
});
