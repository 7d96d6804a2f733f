// Tests the checker of clean leaves: a node is responsible only for resources that it has handled or that ran when its
// incarnation began.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Random } from "../../../runtime/sim/random.ts";
import { drawDials } from "../dials.ts";
import type { Facts, NodeFacts } from "../observations.ts";
import { LeftWhileActive } from "./left-while-active.ts";

/**
 * Returns the violation, if any, of a node that stops the resources `stops` and leaves. "service1" already ran when its
 * second incarnation began, and "service2" started later without a call by that incarnation.
 */
function violationOf(stops: readonly string[]): string | undefined {
  const active = new Set(["service1"]);
  const node: NodeFacts = {
    id: 1,
    name: "n1",
    power: "on",
    life: undefined,
    state: (resource) => (active.has(resource) ? "running" : "stopped"),
    active: () => [...active].sort(),
  };
  const facts: Facts = {
    nowMs: 0,
    dials: drawDials(new Random("left"), 3),
    nodes: [node],
    members: [node],
    fewestVoters: 3,
  };
  const checker = new LeftWhileActive();
  checker.see({ seen: "started", node, incarnation: 2 }, facts);
  active.add("service2");
  checker.see({ seen: "resource", node, resource: "service2", state: "running" }, facts);
  for (const resource of stops) {
    active.delete(resource);
    checker.see({ seen: "resource", node, resource, state: "stopped" }, facts);
  }
  return checker.see({ seen: "ended", node, incarnation: 2, clean: true, why: "left the cluster" }, facts);
}

test("leaving while an inherited resource still runs is a violation, even if it was never probed", () => {
  assert.equal(violationOf([]), "n1 left while it ran service1");
});

test("a node is not responsible for a late start by a call of an earlier incarnation", () => {
  assert.equal(violationOf(["service1"]), undefined);
});
