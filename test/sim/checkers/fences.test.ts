// Tests the checkers of storage fencing, needless fences and removed nodes. Each reports its violation, but not the
// nearest harmless case.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentCall, DeviceCall } from "../../../runtime/services/calls.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { drawDials, withoutFaults } from "../dials.ts";
import type { Checker, Facts, NodeFacts, Observation } from "../observations.ts";
import { ActiveTwice } from "./active-twice.ts";
import { NeedlessFence } from "./needless-fence.ts";
import { RemovedNodeFenced } from "./removed-node-fenced.ts";
import { UnfencedWithoutReboot } from "./unfenced-without-reboot.ts";

const SERVICE = "service1";

function running(id: number): NodeFacts {
  const state = (resource: string) => (resource === SERVICE ? "running" : "stopped");
  return { id, name: `n${id}`, power: "on", life: undefined, state, active: () => [SERVICE] };
}

const [N1, N2] = [running(1), running(2)];
const FACTS: Facts = {
  nowMs: 0,
  dials: drawDials(new Random("fences"), 3),
  nodes: [N1, N2],
  members: [N1, N2],
  fewestVoters: 3,
};

/** A storage fence takes away the access of n1. `UNFENCED` gives it back. */
const CUT: Observation = { seen: "access", node: N1, hasAccess: false };
const UNFENCED: Observation = { seen: "access", node: N1, hasAccess: true };
const off = (why: string): Observation => ({ seen: "power", node: N1, power: "off", why });

function reportsViolation(checker: Checker, observations: readonly Observation[], facts = FACTS): boolean {
  return observations.map((seen) => checker.see(seen, facts)).some((wrong) => wrong !== undefined);
}

test("with storage fencing, a service is active twice only while both computers have access", () => {
  const started: Observation = { seen: "resource", node: N2, resource: SERVICE, state: "running" };
  const onlyN2 = { ...FACTS, storage: { hasAccess: (node: NodeFacts) => node === N2 } };
  assert.equal(reportsViolation(new ActiveTwice(), [started], onlyN2), false);
  assert.equal(reportsViolation(new ActiveTwice(), [UNFENCED], { ...FACTS, storage: { hasAccess: () => true } }), true);
});

test("a computer whose service was recovered must reboot before it is unfenced", () => {
  const resource = { id: SERVICE, class: "ocf", type: "dummy" };
  const call: AgentCall = { id: 1, resource, verb: "start", parameters: {}, meta: {}, timeoutMs: 1, intervalMs: 0 };
  const recovered: Observation = { seen: "agent-call", node: N2, incarnation: 1, resource: SERVICE, call, others: [] };
  assert.equal(reportsViolation(new UnfencedWithoutReboot(), [CUT, recovered, UNFENCED]), true);
  assert.equal(reportsViolation(new UnfencedWithoutReboot(), [CUT, recovered, off("by an operator"), UNFENCED]), false);
  assert.equal(reportsViolation(new UnfencedWithoutReboot(), [CUT, UNFENCED]), false);
});

test("in a run without faults, only operators power a machine off", () => {
  const calm = { ...FACTS, dials: withoutFaults(FACTS.dials) };
  assert.equal(reportsViolation(new NeedlessFence(), [off("by its watchdog")], calm), true);
  assert.equal(reportsViolation(new NeedlessFence(), [CUT], calm), true);
  assert.equal(reportsViolation(new NeedlessFence(), [off("by an operator")], calm), false);
  assert.equal(reportsViolation(new NeedlessFence(), [off("by its watchdog")]), false);
});

test("a removed machine may be fenced again once it is added again", () => {
  const device = { id: "power", type: "systole:dummy", parameters: {} };
  const call: DeviceCall = { id: 1, device, verb: "setPower", want: "off", target: N1.name, timeoutMs: 1 };
  const fence: Observation = { seen: "device-call", node: N2, call };
  const listed = (isListed: boolean): Observation => ({ seen: "listed", node: N1, isListed });
  assert.equal(reportsViolation(new RemovedNodeFenced(), [listed(false), fence]), true);
  assert.equal(reportsViolation(new RemovedNodeFenced(), [listed(false), listed(true), fence]), false);
});
