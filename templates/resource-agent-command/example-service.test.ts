// Runs the conformance rules for resource agents, and tests of this agent's own behavior. No real command is run.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  createFakeWorld,
  type FakeWorld,
  type ScriptedRun,
  type TruthfulService,
  testResourceAgent,
} from "systole/sdk/testing";
import agent from "./example-service.ts";

const parameters = { socket: "/run/cache.sock", program: "redis-server", arguments: ["--maxmemory", "64mb"] };

/** A fake world with redis-cli. The daemon needs no script. */
function machine(): TruthfulService {
  let refusal: string | undefined;
  const redisCli: ScriptedRun = (args) => {
    if (args[0] === "--version") return {};
    if (world.daemon() === undefined) return { code: 1, stderr: "Could not connect to Redis: Connection refused\n" };
    if (refusal !== undefined) return { stdout: refusal };
    return { stdout: args.at(-1) === "PING" ? "PONG\n" : "0\n" };
  };
  const world: FakeWorld = createFakeWorld({ commands: { "redis-cli": redisCli } });
  return {
    world,
    state: () => (world.daemon() === undefined ? "stopped" : "running"),
    busy(how) {
      refusal = how === "login" ? "NOAUTH Authentication required.\n" : "ERR max number of clients reached\n";
    },
  };
}

testResourceAgent(agent, { edition: 2, parameters, world: machine });

test("a server that lives and cannot be reached is a failure, not a stopped service", async () => {
  const world = createFakeWorld({
    commands: { "redis-cli": () => ({ code: 1, stderr: "No such file or directory" }) },
  });
  await world.context(parameters).daemon.start("redis-server");
  assert.deepEqual(await agent.spec.monitor(world.context(parameters)), {
    failed: "PING failed: No such file or directory",
  });
});

for (const stderr of ["Error: Connection reset by peer\n", "Error: Broken pipe\n"]) {
  test(`a server that hangs up is busy, not failed: ${stderr.trim()}`, async () => {
    const world = createFakeWorld({ commands: { "redis-cli": () => ({ code: 1, stderr }) } });
    await world.context(parameters).daemon.start("redis-server");
    assert.deepEqual(await agent.spec.monitor(world.context(parameters)), {
      state: "running",
      detail: "busy",
      degraded: "It has too many clients, so its health is unknown.",
    });
  });
}
