// Tests daemons with real processes: they are found after a restart of Systole, never confused, and stopped with all
// their descendants.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, describe, test } from "node:test";
import { lives, processFacts } from "../../../../runtime/os/processes/find.ts";
import { openDaemons } from "../../../../runtime/plugin-host/capabilities/daemons.ts";
import { openStateStore } from "../../../../runtime/plugin-host/capabilities/state.ts";
import { eventually } from "../../../eventually.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-daemons-"));
const never = new AbortController().signal;
const outputFolder = join(directory, "output");

/** Opens the daemons as a freshly started node would. */
function open() {
  const states = openStateStore(join(directory, "state"));
  return { states, ...openDaemons({ states, outputFolder, childEnvironment: { MARK: "n1" } }) };
}

describe("daemons", { skip: process.platform === "linux" ? false : "missing: Linux (/proc)" }, () => {
  after(async () => {
    await open().stopAll(never);
    rmSync(directory, { recursive: true, force: true });
  });

  test("a daemon is started once, marked, in its own session, and stopped", async () => {
    const daemon = open().of("a", never);
    const identity = await daemon.start("sleep", ["1000"]);
    assert.deepEqual(await daemon.start("sleep", ["1000"]), identity);
    assert.deepEqual(await daemon.adopt(), { identity, leftBehind: [] });
    assert.equal(processFacts(identity.pid)?.session, identity.pid);
    const environment = readFileSync(`/proc/${identity.pid}/environ`, "utf8").split("\0");
    assert.ok(environment.includes("MARK=n1"));
    assert.ok(environment.some((variable) => variable.startsWith("SYSTOLE_DAEMON=")));
    await daemon.stop();
    assert.ok(!lives(identity));
    assert.deepEqual(await daemon.adopt(), { leftBehind: [] });
    await daemon.stop();
  });

  test("a restarted Systole finds it again", async () => {
    const identity = await open().of("b", never).start("sleep", ["1000"]);
    const later = open();
    assert.deepEqual(await later.of("b", never).adopt(), { identity, leftBehind: [] });
    assert.deepEqual(await later.of("b", never).start("sleep", ["1000"]), identity);
    await later.of("b", never).stop();
    assert.ok(!lives(identity));
  });

  test("a reused pid is neither adopted nor killed", async () => {
    const node = open();
    const stranger = await node.of("stranger", never).start("sleep", ["1000"]);
    const record = JSON.parse(node.states.of("stranger").get("host:daemon") ?? "{}");
    const before = { ...stranger, startTicks: stranger.startTicks - 1 };
    const forged = { ...record, identity: before, token: "another", mark: record.mark + 1 };
    node.states.of("c").set("host:daemon", JSON.stringify(forged));
    const state = await node.of("c", never).adopt();
    assert.equal(state.identity, undefined);
    assert.deepEqual(state.leftBehind, []);
    await node.of("c", never).stop({ graceMs: 0 });
    assert.ok(lives(stranger));
    await node.of("stranger", never).stop();
  });

  test("after a reboot nothing counts as running", async () => {
    const node = open();
    const identity = { pid: process.pid, startTicks: processFacts(process.pid)?.startTicks ?? 0, bootId: "another" };
    node.states.of("d").set("host:daemon", JSON.stringify({ identity, token: "t", program: "sleep", logFile: "" }));
    assert.deepEqual(await node.of("d", never).adopt(), {
      leftBehind: [],
      ended: "sleep ended with the restart of the machine",
    });
    assert.equal(node.states.of("d").get("host:daemon"), undefined);
  });

  test("an exit is described unless the agent's reason has this very exit", async () => {
    const node = open();
    const daemon = node.of("crash", never, (text) => text);
    const leader = await daemon.start("sh", ["-c", "echo last words; exit 3"]);
    await eventually(async () => (await daemon.adopt()).ended?.includes("exit code 3") === true, "it has ended");
    const { ended = "" } = await daemon.adopt();

    assert.equal(await node.describe("crash", `It did not start: ${ended}.`), undefined);
    assert.equal(await node.describe("crash", ended.replace("last words", "a better quote")), undefined);
    assert.equal(await node.describe("crash", "It does not answer."), ended);
    assert.equal(await node.describe("crash", ended.replace(`${leader.pid}`, "1")), ended);
  });

  test("leftover processes are detected, block a start, and are killed by a stop", async () => {
    const daemon = open().of("e", never);
    const leader = await daemon.start("sh", ["-c", "sleep 1000 & setsid sleep 1000 & echo last words; exit 3"]);
    await eventually(() => !lives(leader), "the leader ends");
    await eventually(async () => (await daemon.adopt()).leftBehind.length === 2, "both children are found");
    const { leftBehind, ended, output } = await daemon.adopt();
    assert.equal(output, "last words\n");
    assert.match(ended ?? "", /^sh \(pid \d+\) ended with exit code 3; its last output: `last words`$/);
    await assert.rejects(daemon.start("sleep", ["1"]), { code: "generic", message: /left pids .* behind/ });
    await daemon.stop({ graceMs: 0 });
    for (const pid of leftBehind) assert.ok(processFacts(pid)?.ended !== false);
  });

  test("a daemon that ignores the signal is killed after the grace period", async () => {
    const daemon = open().of("f", never);
    const identity = await daemon.start("sh", ["-c", "trap '' TERM; echo deaf; while :; do sleep 1000; done"]);
    await eventually(() => readFileSync(join(outputFolder, "f.log"), "utf8") === "deaf\n", "the trap is set");
    await daemon.stop({ graceMs: 50 });
    assert.ok(!lives(identity));
  });

  test("a reload signal goes only to the leader, and nowhere once it has exited", async () => {
    const daemon = open().of("reload", never);
    const child = "trap 'echo child told' HUP; echo ready; while :; do sleep 0.01; done";
    const script = `sh -c "${child}" & trap 'echo leader told' HUP; while :; do sleep 0.01; done`;
    await daemon.start("sh", ["-c", script]);
    const output = () => readFileSync(join(outputFolder, "reload.log"), "utf8").trim().split("\n");
    await eventually(() => output().includes("ready"), "the daemon is ready");
    await daemon.signal("SIGHUP");
    await eventually(() => output().length > 1, "the daemon logs the signal");
    assert.deepEqual(output(), ["ready", "leader told"]);
    await daemon.stop({ graceMs: 0 });
    await assert.rejects(daemon.signal("SIGHUP"), {
      code: "generic",
      message: "It does not run, so it gets no SIGHUP.",
    });
  });

  test("a signal for the leader reaches its children only after it exits", async () => {
    const daemon = open().of("leader", never);
    // The child prints the signal that it got. The leader prints that it exits, and does not wait.
    const child = "trap 'echo child told; exit' TERM; sleep 1000 & echo ready; wait";
    const script = `trap 'echo leader told; sleep 0.2; echo leader ends; exit' TERM; sh -c "${child}" & wait`;
    await daemon.start("sh", ["-c", script]);
    const output = () => readFileSync(join(outputFolder, "leader.log"), "utf8").trim().split("\n");
    await eventually(() => output().includes("ready"), "the daemon is ready");
    await daemon.stop({ to: "leader", graceMs: 60_000 });
    assert.deepEqual(output(), ["ready", "leader told", "leader ends", "child told"]);
    assert.deepEqual(await daemon.adopt(), { leftBehind: [] });
  });

  test("a daemon of another user is the same process from the beginning", {
    skip: process.getuid?.() === 0 ? false : "missing: root",
  }, async () => {
    const daemon = open().of("user", never);
    const identity = await daemon.start("sleep", ["1000"], { user: "daemon" });
    await eventually(
      () => readFileSync(`/proc/${identity.pid}/comm`, "utf8") === "sleep\n",
      "the shell has become sleep",
    );
    assert.match(readFileSync(`/proc/${identity.pid}/status`, "utf8"), /^Uid:\t1\t1\t1\t1$/m);
    assert.deepEqual(await daemon.adopt(), { identity, leftBehind: [] });
    await daemon.stop();
    assert.ok(!lives(identity));
    await assert.rejects(daemon.start("no-such-program", [], { user: "daemon" }), { code: "not-installed" });
    assert.deepEqual(await daemon.adopt(), { leftBehind: [] });
  });

  test("a stop obeys the deadline of its call", async () => {
    const node = open();
    const identity = await node
      .of("g", never)
      .start("sh", ["-c", "trap '' TERM; echo deaf; while :; do sleep 1000; done"]);
    await eventually(() => readFileSync(join(outputFolder, "g.log"), "utf8") === "deaf\n", "the trap is set");
    await assert.rejects(node.of("g", AbortSignal.timeout(20)).stop({ graceMs: 10_000 }));
    assert.ok(lives(identity));
    await node.of("g", never).stop({ graceMs: 0 });
  });

  test("a daemon that cannot be recorded is not left running", async () => {
    const node = open();
    mkdirSync(join(directory, "state/i.json.new"), { recursive: true });
    await assert.rejects(node.of("i", never).start("sleep", ["4321"]), {
      code: "generic",
      message: /cannot be written/,
    });
    const { stdout } = spawnSync("pgrep", ["-f", "^sleep 4321$"], { encoding: "utf8" });
    for (const pid of stdout.split("\n").filter((line) => line !== ""))
      await eventually(() => processFacts(Number(pid))?.ended !== false, "the process ends");
  });

  test("a daemon that cannot start reports the reason", async () => {
    const daemon = open().of("h", never);
    await assert.rejects(daemon.start("/no/such/program"), {
      code: "not-installed",
      message: /is not installed on this node/,
    });
    await assert.rejects(daemon.start("sleep", [], { directory: "/no/such" }), {
      code: "arguments",
      message: /working directory \/no\/such does not exist/,
    });
    await assert.rejects(daemon.start("sleep", [], { logFile: "/no/such/log" }), {
      code: "arguments",
      message: /log file/,
    });
    await assert.rejects(
      daemon.start("sh", [], {}).then(() => daemon.stop({ signal: "SIGNAL" })),
      { code: "not-configured", message: /SIGNAL is not a stop signal/ },
    );
    await daemon.stop();
    assert.deepEqual(await daemon.adopt(), { leftBehind: [] });
  });
});
