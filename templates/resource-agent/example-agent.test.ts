// Runs the conformance rules for resource agents, and tests of this agent's own behavior.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, testResourceAgent } from "systole/sdk/testing";
import agent from "./example-agent.ts";

const parameters = { file: "/run/example" };

testResourceAgent(agent, { edition: 2, parameters });

test("the daemon gets the file", async () => {
  const world = createFakeWorld();
  await agent.spec.start(world.context(parameters));
  assert.equal(world.daemon()?.args.at(-1), "/run/example");
});
