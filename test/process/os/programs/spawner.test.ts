// Tests the spawner, the helper process that starts programs and services for a busy node. This process has the role of
// the node. `spawner.stop()` suspends the spawner with SIGSTOP, which holds a start at a known point.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once, setMaxListeners } from "node:events";
import { existsSync, mkdtempSync, readlinkSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, type TestContext, test } from "node:test";
import { setImmediate as nextTurn, setTimeout as wait } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { claimNode, markOf } from "../../../../runtime/os/processes/marks.ts";
import { allPids, isAlive, processFacts, procText } from "../../../../runtime/os/processes/proc.ts";
import { spawnChild } from "../../../../runtime/os/programs/child.ts";
import { type RunContext, runCommand, startChild } from "../../../../runtime/os/programs/run.ts";
import { resourceStarts, SpawnerLostError, StartQueue } from "../../../../runtime/os/programs/spawner/start-queue.ts";
import { createCalls } from "../../../../runtime/plugin-host/calls/calls.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { StreamReader } from "../../../../runtime/plugin-host/capabilities/stream-reader.ts";
import { eventually } from "../../../eventually.ts";
import { freshSpawner, PATIENCE, startedBy } from "./spawner-fixture.ts";

const LIMIT = { timeout: 300_000 };
claimNode();

const root = mkdtempSync(join(tmpdir(), "spawner-"));
after(() => rmSync(root, { recursive: true, force: true }));

const never = new AbortController().signal;
setMaxListeners(0, never);
/**
 * The context of a program that goes to the spawner. With `forResource: undefined`, the node starts it, as it does a
 * fence agent.
 */
const forResource = { signal: never, childEnvironment: {}, forResource: "r", isRepeatable: true };
const sh = (script: string, context: Partial<RunContext> = {}, input?: string) =>
  runCommand("sh", ["-c", script], { allowFailure: true, ...(input && { input }) }, { ...forResource, ...context });
const runs = (pid: number): boolean => processFacts(pid)?.ended === false;
const until = <T>(condition: () => T | false | undefined | Promise<T | false | undefined>, what: string) =>
  eventually(condition, what, PATIENCE);
/** The pids of the processes that have this argument. Tests make theirs unique, as the seconds of a `sleep`. */
const withArgument = (word: string): number[] =>
  allPids().filter((pid) => procText(`${pid}/cmdline`)?.split("\0").includes(word));

function daemonsIn(t: TestContext, directory = mkdtempSync(join(root, "node-"))) {
  const states = openStateStore(join(directory, "state"));
  const daemons = openDaemons({ states, outputFolder: join(directory, "output"), childEnvironment: {} });
  t.after(async () => {
    await daemons.stopAll(never);
    daemons.close();
  });
  const of = (name: string, signal = new AbortController().signal) => daemons.of(name, signal, undefined, name);
  return { directory, states, has: daemons.has, of };
}

async function setUp(t: TestContext, limits?: Parameters<typeof freshSpawner>[0]) {
  const spawner = await freshSpawner(limits);
  t.after(() => spawner.kill());
  return { spawner, daemons: daemonsIn(t) };
}

test("a program has the same result from the spawner as from the node", LIMIT, async (t) => {
  await setUp(t);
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

test("streams are relayed in both directions, and the output that is unread at the exit is kept", LIMIT, async (t) => {
  await setUp(t);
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

test("each service gets its own mark, and programs that start meanwhile get the node's", LIMIT, async (t) => {
  const { spawner, daemons } = await setUp(t);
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
  assert.deepEqual(new Set(pids.map((pid) => processFacts(pid)?.parent)), new Set([spawner.pid]));
});

test("a service writes to its log file, is reaped, and its exit status is reported", LIMIT, async (t) => {
  const { daemons } = await setUp(t);
  const { pid } = await daemons.of("a").start("sleep", ["100"]);
  assert.match(readlinkSync(`/proc/${pid}/fd/1`), /output\/a\.log$/);
  const short = await daemons.of("b").start("sh", ["-c", "echo last words; exit 7"]);
  await until(() => processFacts(short.pid) === undefined, "it is reaped");
  await until(
    async () => /exit code 7.*last words/.test((await daemons.of("b").adopt()).ended ?? ""),
    "its exit is known",
  );
  await assert.rejects(daemons.of("c").start("no-such-program"), { code: "not-installed" });
  assert.equal(daemons.has("c"), false);
});

test("an idle spawner ends only when no leftover can write to its pipe any more", LIMIT, async (t) => {
  const { spawner, daemons } = await setUp(t, { idleMs: 1_000 });
  const [go, done] = [join(daemons.directory, "go"), join(daemons.directory, "done")];
  const script = `(while [ ! -e ${go} ] && [ -d ${daemons.directory} ]; do sleep 0.05; done; echo late && touch ${done}) &`;
  await sh(script);
  await wait(2_500);
  writeFileSync(go, "");
  await until(() => existsSync(done), "the leftover has written");
  await spawner.end();
  await until(() => !runs(spawner.pid), "its process is gone");
  assert.deepEqual(spawner.problems, []);
});

test("a fence agent overtakes the queue, and a start that is aborted in the queue never happens", LIMIT, async (t) => {
  const { spawner, daemons } = await setUp(t);
  await spawner.stop();
  const ahead = Array.from({ length: 10 }, () => sh("true"));
  const [controller, file] = [new AbortController(), join(daemons.directory, "started")];
  const aborted = Promise.allSettled([
    sh(`touch ${file}`, { signal: controller.signal }),
    daemons.of("a", controller.signal).start("touch", [file]),
  ]);
  await until(() => daemons.has("a"), "the intent is recorded");
  assert.equal((await sh("echo off", { forResource: undefined })).stdout, "off\n");
  controller.abort("aborted");
  assert.deepEqual(await aborted, Array(2).fill({ status: "rejected", reason: "aborted" }));
  spawner.resume();
  await Promise.all([...ahead, sh("true")]);
  assert.deepEqual(await daemons.of("a").adopt(), { leftBehind: [] });
  assert.equal(existsSync(file), false);
});

test(
  "a call has no outcome, and a stop no success, while the spawner may still start its process",
  LIMIT,
  async (t) => {
    const { spawner, daemons } = await setUp(t);
    const seconds = `100.${process.pid}`;
    await spawner.stop();
    const calls = createCalls(() => undefined);
    const unknown = (reason: unknown) => ({ outcome: "unknown", reason: String(reason) }) as const;
    const resource = { id: "a", class: "ocf", provider: "test", type: "test" };
    const call = {
      id: 1,
      verb: "start",
      timeoutMs: 60_000,
      intervalMs: 0,
      resource,
      parameters: {},
      meta: {},
    } as const;
    let program: Promise<unknown> | undefined;
    const plan = { subject: "a", plugin: "test", failed: unknown, timedOut: unknown, aborted: unknown };
    const outcome = calls.make("resource-agent", call, {
      ...plan,
      async perform(signal) {
        program = runCommand("sleep", [seconds], {}, { ...forResource, forResource: "a", signal });
        await Promise.all([program, daemons.of("a", signal).start("sleep", [seconds])]);
        return { outcome: "done" };
      },
    });
    await until(() => daemons.has("a"), "both starts are sent");
    calls.abort("resource-agent", 1, "test");
    const stopped = daemons.of("a").stop();
    const perform = t.mock.fn(async () => ({ outcome: "done" }) as const);
    const next = calls.make("resource-agent", { ...call, id: 2, verb: "stop" }, { ...plan, perform });
    assert.equal(resourceStarts.abandonedStarts("b"), undefined);
    const meanwhile = sh("sleep 0.1", { forResource: undefined }).then(() => "neither");
    assert.equal(await Promise.race([outcome, stopped, meanwhile]), "neither");
    assert.equal(perform.mock.callCount(), 0);
    spawner.resume();
    assert.equal((await outcome).outcome, "unknown");
    await stopped;
    assert.equal((await next).outcome, "done");
    await assert.rejects(program ?? Promise.resolve());
    assert.equal(daemons.has("a"), false);
    await until(() => withArgument(seconds).length === 0, "both processes have ended");
    await calls.close(0);
  },
);

test(
  "the death of the spawner fails its programs, and neither loses a service nor fails its start",
  LIMIT,
  async (t) => {
    const { spawner, daemons } = await setUp(t);
    const identity = await daemons.of("a").start("sleep", ["100"]);
    const seconds = `101.${process.pid}`;
    const program = assert.rejects(sh(`exec sleep ${seconds}`), { code: "generic", message: /spawner/ });
    // The spawner answers in order. After this round trip, it has reported the start of `program`.
    await sh("true");
    await spawner.stop();
    const pending = daemons.of("b").start("sleep", ["100"]);
    await until(() => daemons.has("b"), "the start is sent");
    await spawner.kill();
    await program;
    assert.deepEqual(withArgument(seconds), []);
    assert.equal(spawner.problems.length, 1);
    assert.deepEqual(await daemons.of("a").adopt(), { identity, leftBehind: [] });
    assert.equal(processFacts((await pending).pid)?.parent, process.pid);
    assert.equal(await startedBy(), process.pid);
    await daemons.of("a").stop();
    assert.equal(isAlive(identity), false);
  },
);

test("a service that a dying spawner has started, but not reported, is not started twice", LIMIT, async (t) => {
  const seconds = `102.${process.pid}`;
  resourceStarts.useSpawner({
    threshold: 0,
    onProblem: () => undefined,
    open: (onEnd) => ({
      isReady: true,
      isFull: false,
      async start(request) {
        await spawnChild(request);
        onEnd("SIGKILL");
        throw new SpawnerLostError();
      },
    }),
  });

  const { pid } = await daemonsIn(t).of("a").start("sleep", [seconds]);

  assert.deepEqual(withArgument(seconds), [pid]);
});

test(
  "a stuck spawner is killed, its services keep running, and the node makes the starts that waited",
  LIMIT,
  async (t) => {
    const { spawner, daemons } = await setUp(t, { stuckMs: 3_000 });
    const identity = await daemons.of("a").start("sleep", ["100"]);
    await spawner.stop();
    const [parent, late] = await Promise.all([startedBy(), daemons.of("b").start("sleep", ["100"])]);
    assert.equal(parent, process.pid);
    assert.equal(runs(spawner.pid), false);
    assert.deepEqual([identity, late].map(isAlive), [true, true]);
  },
);

test(
  "a node that is killed takes its spawner and the pending starts along, and leaves its services",
  LIMIT,
  async (t) => {
    const directory = mkdtempSync(join(root, "node-"));
    const program = fileURLToPath(new URL("./spawner-host.ts", import.meta.url));
    const host = spawn(process.execPath, ["--import", "tsx", program, directory], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    t.after(() => host.kill("SIGKILL"));
    const [service = 0, spawner = 0] = String(await once(host.stdout, "data"))
      .split(" ")
      .map(Number);
    const successor = daemonsIn(t, directory);
    host.kill("SIGKILL");
    await until(() => !runs(spawner), "the spawner is gone");
    assert.equal((await successor.of("kept").adopt()).identity?.pid, service);
    assert.deepEqual(await successor.of("late").adopt(), { leftBehind: [] });
  },
);

test("a spawner refuses a node with another protocol", LIMIT, () => {
  const program = fileURLToPath(new URL("../../../../runtime/os/programs/spawner/main.ts", import.meta.url));
  const { status, stderr } = spawnSync(process.execPath, ["--import", "tsx", program, "0", `${process.pid}`], LIMIT);
  assert.deepEqual([status, String(stderr)], [1, ""]);
});

test("a few starts open no spawner, and a burst of programs sends no service there", LIMIT, async () => {
  const queue = new StartQueue();
  const sent: string[] = [];
  const start = ({ role }: { role: string }) => {
    sent.push(role);
    return Promise.reject(new Error("sent"));
  };
  let opened = 0;
  const open = () => {
    opened += 1;
    return { isReady: true, isFull: false, start };
  };
  queue.useSpawner({ threshold: 3, open, onProblem: assert.fail });
  const [common, caller] = [
    { file: "/bin/true", args: [], env: {}, directory: "/" },
    { resource: "r", signal: never, isRepeatable: true },
  ];
  const program = () => queue.start({ ...common, role: "program", hasInput: false }, caller);
  const service = () => queue.start({ ...common, role: "service", mark: undefined, output: 2 }, caller);
  const few = [program(), program()];
  assert.equal(opened, 0);
  const results = await Promise.allSettled([...few, program(), service()]);
  assert.equal(opened, 1);
  assert.deepEqual(new Set(sent), new Set(["program"]));
  assert.equal(results.at(-1)?.status, "fulfilled");
});
