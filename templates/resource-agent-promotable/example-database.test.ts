// Runs the conformance rules for promotable agents, and tests of this agent's own behavior. No real server is started.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  createFakeWorld,
  exampleNotification,
  type FakeWorldOptions,
  type ScriptedRun,
  type TruthfulService,
  testResourceAgent,
} from "systole/sdk/testing";
import agent from "./example-database.ts";

const NEVER = -1_000_000;

const parameters = {
  addresses: ["node1=192.0.2.1:6379", "node2=192.0.2.2:6379"],
  directory: "/var/lib/example-database",
  password: "a-secret",
};

/** A fake world with Redis. `state` gives the kit the actual role, so it need not trust `monitor`. */
function machine(options: FakeWorldOptions = {}): TruthfulService {
  // Both refer to a process, so they reset when it exits.
  let primary: unknown;
  let hung: unknown;
  let refusal: string | undefined;
  const state = () => (world.daemon() === undefined ? "stopped" : world.daemon() === primary ? "promoted" : "running");
  const redisCli: ScriptedRun = (args) => {
    const [command, host] = args.slice(args.indexOf("-s") + 2);
    if (state() === "stopped") return { code: 1, stderr: "Could not connect to Redis" };
    if (world.daemon() === hung) return { code: 1, stderr: "Timed out" };
    if (refusal !== undefined) return { stdout: refusal };
    if (command === "INFO")
      return { stdout: state() === "promoted" ? "role:master\r\n" : "role:slave\r\nmaster_link_status:down\r\n" };
    primary = host === "NO" ? world.daemon() : undefined;
    return { stdout: "OK\n" };
  };
  const files = { [`${parameters.directory}/node1.rdb`]: "" };
  const world = createFakeWorld({ node: "node1", files, commands: { "redis-cli": redisCli }, ...options });
  const hang = () => {
    hung = world.daemon();
  };
  const busy = (how: string) => {
    refusal = how === "login" ? "NOAUTH Authentication required.\n" : "ERR max number of clients reached\n";
  };
  // The kit itself delays the stop of a daemon that saves.
  return { world, state, hang, busy, save: () => {}, kill: () => world.endDaemon("killed by SIGKILL") };
}

testResourceAgent(agent, { edition: 2, parameters, world: machine });

test("a node without an address is not ready", async () => {
  const context = machine({ node: "node3" }).world.context(parameters);
  await assert.rejects(async () => await agent.spec.preflight?.(context), { code: "not-configured" });
});

test("a replica without a primary is degraded", async () => {
  const { world } = machine();
  await agent.spec.start(world.context(parameters));
  assert.match(JSON.stringify(await agent.spec.monitor(world.context(parameters))), /"degraded"/);
});

test("the role of a busy server is never guessed", async () => {
  const { world, busy } = machine();
  const context = world.context(parameters);
  await agent.spec.start(context);
  busy?.("login");

  const get = async (key: string) => (key === "role" ? assert.fail("unreadable") : undefined);
  await assert.rejects(agent.spec.monitor({ ...context, state: { ...context.state, get } }), /unreadable/);
});

test("a replica follows the instance that was promoted", async () => {
  const { world } = machine();
  await agent.spec.start(world.context(parameters));
  const promoting = [{ instance: "database", node: "node2" }];
  await agent.spec.notify?.(world.context(parameters), exampleNotification("post", "promote", { promoting }));
  assert.match(world.commands.at(-1) ?? "", /REPLICAOF 192\.0\.2\.2 6379$/);
});

/** A running server with 51 bytes of writes. Its replica on node2 acknowledges these offsets, one for each query. */
async function withReplica(offsets: readonly number[]) {
  const reports: number[] = [];
  const replica = () => `slave0:ip=192.0.2.2,port=6379,state=online,offset=${reports.shift() ?? 0},lag=0`;
  const redisCli: ScriptedRun = (args) => ({
    stdout: args.includes("INFO") ? `role:slave\r\n${replica()}\r\nmaster_repl_offset:51\r\n` : "OK\n",
  });
  const { world } = machine({ commands: { "redis-cli": redisCli } });

  await agent.spec.start(world.context(parameters));
  reports.push(...offsets);
  return { world, reports };
}

for (const [title, offsets, warnings] of [
  ["a demotion waits until the replica has the last write", [0, 30, 51], 0],
  ["a demotion gives up on a hung replica, and warns", [0], 1],
] as const) {
  test(title, async () => {
    const { world, reports } = await withReplica(offsets);
    await agent.spec.promotion?.demote(world.context(parameters));

    assert.deepEqual(reports, []);
    assert.equal(world.logged.filter((line) => line.startsWith("warn")).length, warnings);
  });
}

test("a switchover is refused unless its target catches up", async () => {
  const isRefused = async (target: string, offsets: readonly number[]) => {
    const { world } = await withReplica(offsets);
    return (await agent.spec.promotion?.veto?.(world.context(parameters), { target, isPreview: false })) !== undefined;
  };

  assert.equal(await isRefused("node2", [0, 30, 51]), false);
  assert.equal(await isRefused("node2", [0, 30]), true);
  assert.equal(await isRefused("node3", [51, 51]), true);
});

test("a disconnected replica withdraws only if the primary serves without it", async () => {
  const withdraws = async (replicas: string) => {
    const { world } = machine({
      resource: "db",
      record: { value: "node2" },
      others: { node2: { "replicas-db": replicas } },
      instances: [{ instance: "db", node: "node2", role: "promoted" }],
    });
    await agent.spec.start(world.context(parameters));
    await world.context(parameters).promotionScore(100);
    await agent.spec.monitor(world.context(parameters));
    return world.promotionScores.at(-1) === NEVER;
  };

  assert.equal(await withdraws("node3"), true);
  assert.equal(await withdraws("node1 node3"), false);
});

test("an instance that may lack data does not offer itself for promotion", async () => {
  const { world } = machine({ record: { value: "node2" } });
  await agent.spec.start(world.context(parameters));
  await agent.spec.monitor(world.context(parameters));
  assert.deepEqual(world.promotionScores, [NEVER]);
});

test("without a recorded primary, an instance offers itself only if all are empty", async () => {
  const offers = async (keyspace: string, node2: Record<string, string>) => {
    const commands = { "redis-cli": () => ({ stdout: `role:slave\r\n${keyspace}\r\n` }) };
    const { world } = machine({ resource: "db", others: { node2 }, commands });
    await agent.spec.start(world.context(parameters));
    await agent.spec.monitor(world.context(parameters));
    return world.promotionScores.at(-1) !== NEVER;
  };

  assert.equal(await offers("", { "empty-db": "true" }), true);
  assert.equal(await offers("db0:keys=1", { "empty-db": "true" }), false);
  assert.equal(await offers("", { "empty-db": "false" }), false);
  assert.equal(await offers("", {}), false);
});
