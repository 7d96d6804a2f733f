// `ctx.spawn` and `ctx.shell` through the real sandbox, with real programs.
//
// `plugin.add` defines a scenario that runs inside the sandbox, and returns a function that calls it. `outcome` gives
// "ok", an error code, or "denied" with the missing permission (scenarios.ts).

import assert from "node:assert/strict";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { proposePermissions } from "../../../../runtime/plugin-host/capabilities/audit.ts";
import { eventually } from "../../../eventually.ts";
import { sandboxedPlugin } from "./scenarios.ts";

const LIMIT = { timeout: 300_000 };
const plugin = sandboxedPlugin({
  run: ["cat", "sleep *", "true", "touch *", "head -c * /dev/zero", "no-such-program"],
});
const shell = sandboxedPlugin({ shell: true });

function isAlive(pid: unknown): boolean {
  try {
    return !/\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return false;
  }
}

const pipes = plugin.add(async ({ spawn }, { bytes, text }) => {
  const cat = await spawn("cat");
  const large = new Uint8Array(3_000_000).map((_, at) => at % 251);
  const writes = [cat.stdin.write(large), cat.stdin.write(bytes("end")), cat.stdin.end()];
  const output = await text(cat.stdout);
  await Promise.all(writes);
  const late = await spawn("head", ["-c", "100000", "/dev/zero"]);
  await late.wait();
  return [output === `${Buffer.from(large).toString("latin1")}end`, await cat.wait(), (await text(late.stdout)).length];
});

test(
  "data of any length passes through a program in order, and its output can be read after it exits",
  LIMIT,
  async () => {
    assert.deepEqual(await pipes(), [true, { code: 0 }, 100_000]);
  },
);

const failures = plugin.add(async ({ spawn, shell, params }, { bytes, outcome }) => {
  const ended = await spawn("true");
  await ended.wait();
  const sleeper = await spawn("sleep", ["600"]);
  return [
    await outcome(spawn("no-such-program")),
    await outcome(ended.stdin.write(bytes("x"))),
    await outcome(ended.kill()),
    await outcome(sleeper.kill("SIGNOTHING")),
    await sleeper.kill().then(sleeper.wait),
    await outcome(spawn("id")),
    await outcome(spawn("true", [], { env: { LD_PRELOAD: "x" } })),
    await outcome(spawn("true", [], { user: "nobody" })),
    await outcome(spawn("true", [], { directory: "/etc" })),
    await outcome(spawn("touch", [`${params.directory}/made`], { pipeline: [["cat"], ["wc", "-l"]] })),
    await outcome(shell("true")),
  ];
});

test("a failure has its system code, and a denial its manifest line", LIMIT, async () => {
  const directory = plugin.directory();
  assert.deepEqual(await failures({ directory }), [
    ...["ENOENT", "EPIPE", "ok", "EINVAL", { code: -1, signal: "SIGTERM" }],
    ...['denied run: ["id"]', 'denied env: ["LD_PRELOAD=x"]', 'denied user: ["nobody"]', 'denied read: ["/etc"]'],
    ...['denied run: ["wc"]', "denied shell: true"],
  ]);
  assert.equal(existsSync(join(directory, "made")), false);
  const { proposals } = proposePermissions(plugin.uses.map((use) => JSON.stringify(use)).join("\n"));
  assert.equal(proposals[0]?.permissions.shell, true);
});

const many = plugin.add(async ({ spawn }, { outcome }) => {
  // Exited programs count against no limit, even if their output is never read.
  for (let count = 0; count < 40; count += 1) await (await spawn("head", ["-c", "10", "/dev/zero"])).wait();
  const started = await Promise.all(Array.from({ length: 20 }, () => spawn("sleep", ["600"]).catch(() => undefined)));
  return { pids: started.flatMap((one) => one?.pid ?? []), beyond: await outcome(spawn("true")) };
});

test("programs beyond the limit are refused, and all are killed when the call ends", LIMIT, async () => {
  const { pids, beyond } = Object(await many());
  assert.ok(pids.length >= 12 && pids.length <= 16, `${pids.length}`);
  assert.match(beyond, pids.length === 16 ? /^EAGAIN$/ : /^(EAGAIN|ok)$/);
  await eventually(() => !pids.some(isAlive), "the programs are gone");
});

const stubborn = shell.add(async ({ shell, spawn }, { text, kept }) => {
  const script = await shell(`(trap '' TERM; echo $BASHPID; exec sleep 600) & wait`);
  kept.set("read", script.stderr.read);
  const pid = Number(new TextDecoder().decode(await script.stdout.read()));
  return { pid, said: await text((await spawn("echo", ["any command"])).stdout) };
});
const stale = shell.add(async (_, { kept, outcome }) => outcome(kept.get("read")?.() ?? Promise.resolve()));

test("a shell's whole group ends with the call, and its handle serves no later call", LIMIT, async () => {
  const { pid, said: output } = Object(await stubborn());
  assert.equal(output, "any command\n");
  await eventually(() => !isAlive(pid), "the child that ignores SIGTERM is gone");
  assert.match(String(await stale()), /call is over/);
});

const forking = sandboxedPlugin({ run: ["sh"] });
const forks = forking.add(async ({ run, spawn, params: { directory, input } }, { text }) => {
  const [script = ""] = input;
  const spawned = await spawn("sh", ["-c", script, `${directory}/spawn`]);
  return [await text(spawned.stdout), (await run("sh", ["-c", script, `${directory}/run`])).stdout];
});

test("a process left running by a program can print after the call", LIMIT, async () => {
  const directory = forking.directory();
  const print = "head -c 2000000 /dev/zero";
  const server = `until [ -e $0.go ] || [ ! -d ${directory} ]; do sleep 0.05; done; ${print} && ${print} >&2; echo $? >$0.status`;
  assert.deepEqual(await forks({ directory, input: [`(${server}) & echo started`] }), ["started\n", "started\n"]);
  for (const name of ["spawn", "run"]) {
    writeFileSync(join(directory, `${name}.go`), "");
    const file = join(directory, `${name}.status`);
    const status = await eventually(() => existsSync(file) && (readFileSync(file, "utf8") || false), "its status");
    assert.equal(status, "0\n", name);
  }
});
