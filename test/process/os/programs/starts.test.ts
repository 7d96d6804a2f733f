// Tests how the programs and services of resources are started. This process has the role of the node.

import assert from "node:assert/strict";
import { setMaxListeners } from "node:events";
import { existsSync, mkdtempSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { claimNode, markOf } from "../../../../runtime/os/processes/marks.ts";
import { processFacts } from "../../../../runtime/os/processes/proc.ts";
import { type RunContext, runCommand, startChild } from "../../../../runtime/os/programs/run.ts";
import { spawnInTurn } from "../../../../runtime/os/programs/start-queue.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { StreamReader } from "../../../../runtime/plugin-host/capabilities/stream-reader.ts";
import { eventually } from "../../../eventually.ts";

claimNode();

const root = mkdtempSync(join(tmpdir(), "starts-"));
after(() => rmSync(root, { recursive: true, force: true }));

const never = new AbortController().signal;
setMaxListeners(0, never);
/** The context of a queued program. With `forResource: undefined`, it starts at once, as a fence agent does. */
const forResource = { signal: never, childEnvironment: {}, forResource: "r" };
const sh = (script: string, context: Partial<RunContext> = {}, input?: string) =>
  runCommand("sh", ["-c", script], { allowFailure: true, ...(input && { input }) }, { ...forResource, ...context });
const TRUE = { role: "program", file: "/bin/true", args: [], env: {}, directory: "/", hasInput: false } as const;

function daemonsIn(t: TestContext) {
  const directory = mkdtempSync(join(root, "node-"));
  const states = openStateStore(join(directory, "state"));
  const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
  t.after(async () => {
    await daemons.stopAll(never);
    daemons.close();
  });
  const of = (name: string, signal = new AbortController().signal) => daemons.of(name, signal, undefined, name);
  return { directory, states, has: daemons.has, of };
}

test("a queued program has the same result as one that starts at once", async () => {
  const descriptors = "ls /proc/$$/fd; true";
  assert.deepEqual(await sh(descriptors), await sh(descriptors, { forResource: undefined }));
  const input = "x".repeat(700_000);
  for (const context of [{ forResource: undefined }, {}]) {
    assert.deepEqual(await sh("cat; echo no >&2; exit 3", context, input), { code: 3, stdout: input, stderr: "no\n" });
    assert.equal((await sh("kill -9 $$", context)).code, -1);
    await assert.rejects(sh("yes", context), { code: "generic", message: /1048576 bytes/ });
    const run = (program: string, directory = "/") =>
      runCommand(program, [], { directory }, { ...forResource, ...context });
    await assert.rejects(run("no-such-program"), { code: "not-installed" });
    await assert.rejects(run("/etc/passwd"), { code: "privileges" });
    await assert.rejects(run("true", "/etc/passwd"), { code: "arguments" });
  }
});

test("streams work in both directions, and the output that is unread at the exit is kept", async () => {
  const args = ["-c", "read line; echo $line; read line; head -c 150000 /dev/zero"];
  const request = { role: "program", file: "/bin/sh", args, env: {}, directory: "/", hasInput: true } as const;
  const child = await startChild(request.file, request, forResource);
  assert.ok(child.stdin !== null && child.stdout !== null);
  const reader = new StreamReader();
  reader.attach(child.stdout, (error) => error);
  void child.exited.then(() => reader.readAhead(1_000_000));
  child.stdin.write("ping\n");
  assert.equal(Buffer.from((await reader.read()) ?? []).toString(), "ping\n");
  child.stdin.end();
  assert.deepEqual(await child.finished, { code: 0 });
  assert.equal(reader.bufferedBytes, 150_000);
});

test("each service gets its own mark, and programs that start meanwhile get the node's", async (t) => {
  const daemons = daemonsIn(t);
  const names = Array.from({ length: 20 }, (_, index) => `s${index}`);
  const ownMark = "awk '/^Max file locks/ { print $4 }' /proc/self/limits";
  const services = Promise.all(names.map((name) => daemons.of(name).start("sleep", ["100"])));
  const programs = [];
  for (const name of names) {
    programs.push(sh(ownMark, { forResource: name }), sh(ownMark, { forResource: undefined }));
    await nextTurn();
  }
  for (const { stdout } of await Promise.all(programs)) assert.equal(Number(stdout), markOf("self"));
  const pids = (await services).map(({ pid }) => pid);
  const recorded = names.map((name) => JSON.parse(daemons.states.of(name).get("host:daemon") ?? "{}").mark);
  assert.deepEqual(pids.map(markOf), recorded);
  assert.equal(new Set([markOf("self"), ...recorded]).size, names.length + 1);
});

test("a service writes to its log file, is reaped, and its exit status is reported", async (t) => {
  const daemons = daemonsIn(t);
  const { pid } = await daemons.of("a").start("sleep", ["100"]);
  assert.match(readlinkSync(`/proc/${pid}/fd/1`), /output\/a\.log$/);
  const short = await daemons.of("b").start("sh", ["-c", "echo last words; exit 7"]);
  await eventually(() => processFacts(short.pid) === undefined, "it is reaped");
  await eventually(
    async () => /exit code 7.*last words/.test((await daemons.of("b").adopt()).ended ?? ""),
    "its exit is known",
  );
  await assert.rejects(daemons.of("c").start("no-such-program"), { code: "not-installed" });
  assert.equal(daemons.has("c"), false);
});

test("a process that a program leaves behind can still write to its output", async (t) => {
  const daemons = daemonsIn(t);
  const [go, done] = [join(daemons.directory, "go"), join(daemons.directory, "done")];
  const script = `(while [ ! -e ${go} ] && [ -d ${daemons.directory} ]; do sleep 0.05; done; echo late && touch ${done}) &`;
  await sh(script);
  writeFileSync(go, "");
  await eventually(() => existsSync(done), "the leftover has written");
});

test("each turn of the event loop makes one queued start, and a fence agent overtakes the queue", async () => {
  await nextTurn();
  let started = 0;
  const queued = Array.from({ length: 10 }, () => spawnInTurn(TRUE, never).then(() => (started += 1)));

  await startChild(TRUE.file, TRUE, { signal: never });
  await nextTurn();
  assert.ok(started < queued.length);
  for (let before = started; started < queued.length; before = started) {
    await nextTurn();
    assert.ok(started - before <= 1);
  }
});

test("a start that is aborted in the queue never happens", async (t) => {
  const daemons = daemonsIn(t);
  const [controller, file] = [new AbortController(), join(daemons.directory, "started")];
  const crowd = new AbortController();
  setMaxListeners(0, crowd.signal);
  const ahead = Array.from({ length: 5_000 }, () => spawnInTurn(TRUE, crowd.signal));
  const starts = Promise.allSettled([
    sh(`touch ${file}`, { signal: controller.signal }),
    daemons.of("a", controller.signal).start("touch", [file]),
  ]);
  await eventually(() => daemons.has("a"), "the intent is recorded");

  controller.abort("aborted");
  crowd.abort();

  await Promise.allSettled(ahead);
  assert.deepEqual(await starts, Array(2).fill({ status: "rejected", reason: "aborted" }));
  await sh("true");
  assert.deepEqual(await daemons.of("a").adopt(), { leftBehind: [] });
  assert.equal(existsSync(file), false);
});
