// `defineDaemon` in a fake world.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentError, type DaemonCopy, type DaemonSpec, defineDaemon, Secret, Type, Words } from "../../../sdk/mod.ts";
import { parseMonitorResult } from "../../../sdk/monitor-result.ts";
import { createFakeWorld, type FakeWorld, type FakeWorldOptions } from "../../../sdk/testing/fakes.ts";

const parameters = Type.Object({
  host: Type.String(),
  port: Type.Integer(),
  password: Secret("A password"),
  extra: Words("Further arguments", { default: [] }),
  log: Type.Optional(Type.String()),
});
const params = { host: "127.0.0.1", port: 80, password: "a-secret", extra: ["a b", "{port}"] };
const identity = { pid: 7, startTicks: 7, bootId: "boot" };
const health = "http://{host}:{port}/";

type Declarations = Partial<DaemonSpec<typeof parameters>>;

function define(declarations: Declarations = {}) {
  const usual = { name: "shop", summary: "A shop", command: "shop -p {port}", address: "{host}:{port}/tcp" };
  return defineDaemon({ ...usual, parameters, ...declarations }).spec;
}

async function stateOf(answer: Promise<unknown>): Promise<string | undefined> {
  const result = parseMonitorResult(await answer);
  return result?.state === "running" && result.report?.degraded !== undefined ? "degraded" : result?.state;
}

/** A world in which a process with this command line already runs, and listens on every address. */
function worldWith(command: string, options: FakeWorldOptions = {}): FakeWorld {
  return createFakeWorld({
    processes: [{ identity, environment: {}, command: command.split(" "), addresses: "all" }],
    ...options,
  });
}

/** A context in which every process that `findCopies` finds has these additional properties. */
function reporting(world: FakeWorld, facts: Partial<DaemonCopy>) {
  const ctx = world.context(params);
  const { findCopies: find = assert.fail() } = ctx.daemon;
  const findCopies: typeof find = async (...args) => (await find(...args)).map((copy) => ({ ...copy, ...facts }));
  return { ...ctx, daemon: { ...ctx.daemon, findCopies } };
}

test("the declarations give the command, the permissions, the paths and the reloadable parameters", async () => {
  const agent = define({
    command: "shop -p {port} --log={log} {extra} {node}",
    user: "www",
    configuration: "/etc/shop",
    data: "/srv/{resource}",
    permissions: { read: ["/etc/hosts"] },
    reload: "SIGHUP",
  });
  const world = createFakeWorld({ files: { "/etc/shop": "" } });
  await agent.start(world.context(params));

  assert.deepEqual(world.daemon()?.args, ["-p", "80", "a b", "{port}", "node1"]);
  assert.deepEqual(agent.permissions, {
    run: ["systemctl stop --no-block shop.service"],
    daemon: ["shop -p {port} ..."],
    user: ["www"],
    net: ["{host}:{port}/tcp"],
    read: ["/etc/shop", "/srv/{resource}", "/etc/hosts"],
  });
  assert.deepEqual(await agent.paths?.(world.context(params)), {
    programs: ["shop"],
    optional: [],
    user: "www",
    configuration: ["/etc/shop"],
    data: ["/srv/resource1"],
  });
  assert.deepEqual(agent.reloadable, ["password"]);
  assert.deepEqual(define({ reload: "SIGHUP", start: (_, standard) => standard.start() }).reloadable, []);
});

test("contradictory declarations are refused", () => {
  const mistakes: Declarations[] = [
    { command: "shop --password={password}" },
    { command: "shop --log {log}" },
    { reloadable: ["port"] },
    { address: "{host}:{port}" },
    { address: "{host}:{port}/udp", health: { expect: "+" } },
  ];
  for (const mistake of mistakes) assert.throws(() => define(mistake), { code: "plugin-manifest" });
});

// `answers` says whether the health check passes, `state` is the monitor's result, and `isKilled` the effect of a stop.
for (const [title, command, answers, state, isKilled] of [
  ["the same command", "shop -p 80", false, "failed", true],
  ["the same program on the address", "shop -c /etc/shop", false, "failed", true],
  ["an unrelated program on the address", "other", false, "stopped", false],
  ["an unrelated program that passes the health check", "other", true, "stopped", false],
  ["a possible copy that fails the health check", "hidden", false, "stopped", false],
  ["a possible copy that passes the health check", "hidden", true, "stopped", false],
] as const) {
  test(`beside ${title}, it is ${state} and does not start`, async () => {
    const agent = define({ health });
    const world = worldWith(command, { urls: { "http://127.0.0.1:80/": () => ({ status: answers ? 200 : 404 }) } });
    const context = () => reporting(world, command === "hidden" ? { match: "possible" } : {});

    assert.equal(await stateOf(agent.monitor(context())), state);
    assert.notEqual(await agent.preflight?.(context()), "ready");
    await assert.rejects(agent.start(context()), { code: "generic" });
    assert.equal(world.daemon(), undefined);

    await agent.stop(context());
    assert.equal(world.processes.length, isKilled ? 0 : 1);
  });
}

test("the daemon of another resource is left alone, and only its address prevents a start", async () => {
  const world = worldWith("shop -p 80");
  const context = () => reporting(world, { startedBy: "cluster" });

  assert.equal(await define().monitor(context()), "stopped");
  await define().stop(context());
  await assert.rejects(define().start(context()));
  assert.deepEqual([world.processes.length, world.daemon()], [1, undefined]);
  await define({ address: [] }).start(context());
});

test("a possible copy is named by the preflight, and also prevents an agent's own start", async () => {
  const agent = define({ start: async ({ daemon }) => void (await daemon.start("shop")) });
  const world = worldWith("shop -p 80");
  const context = () => reporting(world, { match: "possible", doubt: "configuration", addresses: [] });
  const reason = /shop \(pid 7\).*further configuration files/;

  assert.match(JSON.stringify(await agent.preflight?.(context())), reason);
  await assert.rejects(agent.start(context()), reason);
  assert.equal(world.daemon(), undefined);

  world.processes.length = 0;
  await agent.start(context());
  assert.ok(world.daemon());
});

test("parameters that give no command do not fail a stop", async () => {
  await define({ command: "{log}" }).stop(createFakeWorld().context(params));
});

test("a refusal names the address that is bound", async () => {
  const ctx = reporting(worldWith("other"), { bound: { protocol: "tcp", host: "0.0.0.0", port: 80 } });
  await assert.rejects(define().start(ctx), /0\.0\.0\.0:80/);
});

test("only the daemon's own unit is stopped with a copy", async () => {
  for (const [unit, commands] of [
    ["shop.service", ["systemctl stop --no-block shop.service"]],
    ["cron.service", []],
  ] as const) {
    const world = worldWith("shop", { commands: { systemctl: () => ({}) } });
    await define().stop(reporting(world, { unit }));
    assert.deepEqual([world.commands, world.processes], [commands, []]);
  }
});

test("a stop fails if a supervisor restarts the copy", async () => {
  const world = worldWith("shop");
  const copies = [...world.processes];
  const sleep = async () => void world.processes.push(...copies);

  await assert.rejects(define().stop({ ...world.context(params), sleep }), { code: "generic" });
});

test("a start fails if the daemon does not listen, whoever answers", async () => {
  const world = createFakeWorld({ timeoutMs: 500, urls: { "http://127.0.0.1:80/": () => ({}) } });
  await assert.rejects(define({ health }).start(reporting(world, { addresses: [] })), /127\.0\.0\.1:80\/tcp/);
});

test("it works with an IPv6 address", async () => {
  const ctx = createFakeWorld({ urls: { "http://[::1]:80/": () => ({}) } }).context({ ...params, host: "::1" });

  await define({ health }).start(ctx);
  await define({ health }).stop(ctx);
});

test("a version with another command warns until the restart, but not of a rotated secret", async () => {
  const world = createFakeWorld();
  const env = { PASSWORD: "{password}" };
  const [first, second] = [define({ env }), define({ env, command: "shop -v -p {port}" })];
  await first.start(world.context(params));
  assert.equal(await first.monitor(world.context({ ...params, password: "rotated" })), "running");

  await second.start(world.context(params));
  assert.equal(await stateOf(second.monitor(world.context(params))), "degraded");

  await second.stop(world.context(params));
  await second.start(world.context(params));
  assert.equal(await second.monitor(world.context(params)), "running");
});

test("an invalid configuration is neither started nor reloaded", async () => {
  const world = createFakeWorld();
  const invalid = define({ reload: "SIGHUP", validate: () => Promise.reject(new AgentError("generic", "line 7")) });
  assert.deepEqual(await invalid.preflight?.(world.context(params)), { notReady: "line 7" });
  await assert.rejects(invalid.start(world.context(params)));

  await define().start(world.context(params));
  await assert.rejects(async () => invalid.reload?.(world.context(params)));
  await define({ reload: "SIGUSR1" }).reload?.(world.context(params));
  assert.deepEqual(world.signals, ["SIGUSR1"]);
});

test("a daemon without a health check has failed if it stays frozen", async () => {
  const world = createFakeWorld();
  await define().start(world.context(params));
  world.freezeDaemon();

  assert.equal(await stateOf(define().monitor(world.context(params))), "failed");
});

test("a file that the agent generates is not compared between nodes", async () => {
  const agent = define({
    command: "shop /srv/{node}.conf /srv/site.conf",
    permissions: { write: ["/srv/{node}.conf"] },
  });
  assert.deepEqual((await agent.paths?.(createFakeWorld().context(params)))?.optional, ["/srv/site.conf"]);
});
