// Tests the checker of minorities that keep resources running. A minority is exempt while it waits for a fence, because
// a stop has failed or because a resource that must stop first may run on a lost node.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";
import type { AgentCall } from "../../../runtime/services/calls.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { drawDials } from "../dials.ts";
import type { Facts, NodeFacts } from "../observations.ts";
import { MinorityKeepsRunning } from "./minority-keeps-running.ts";

const VIEW = {
  id: { number: 2, proposer: 1 },
  members: [{ id: 1, incarnation: 1, featureLevel: 1, primaryNumber: 0, seniority: 0 }],
  departures: [],
};

/**
 * The state of a node, with the last operation of "service2" on it. `rc` is the OCF exit code: 0 success, 1 error, 7
 * not running, 193 no result yet. `status` is 0 for done, 4 for an error, and -1 for pending.
 */
function stateOf(node: Readonly<Record<string, string>>, operation: string, rc: string, status: string): Element {
  const last = { id: "service2_last_0", operation, "rc-code": rc, "op-status": status };
  const resource = element("lrm_resource", { id: "service2" }, [element("lrm_rsc_op", last)]);
  return element("node_state", node, [element("lrm", {}, [element("lrm_resources", {}, [resource])])]);
}

/** A status with the last operation of "service2" on node 1. */
function statusWith(operation: string, rc: string, status: string): Element {
  return element("cib", {}, [element("status", {}, [stateOf({ id: "1" }, operation, rc, status)])]);
}

const STEP_MS = 30_000;
const LOST = { id: "2", in_ccm: "false", expected: "member" };

/** A CIB with this order constraint and this node state. */
function ordered(order: Readonly<Record<string, string>>, state: Element): Element {
  const constraints = element("constraints", {}, [element("rsc_order", { id: "order", ...order })]);
  return element("cib", {}, [element("configuration", {}, [constraints]), element("status", {}, [state])]);
}

/**
 * Returns the violation, if any, of a node that runs "service1" and is alone from 0 s. The checker sees the first CIB
 * at 60 s, and each further one 30 s later.
 */
function violationOf(...cibs: readonly [Element, ...Element[]]): string | undefined {
  const life = { incarnation: 1, runningSinceMs: 0, view: VIEW, standing: undefined, cib: cibs[0] };
  const node: NodeFacts = {
    id: 1,
    name: "n1",
    power: "on",
    life,
    state: () => "running",
    active: () => ["service1"],
  };
  const dials = { ...drawDials(new Random("minority"), 3), noQuorumPolicy: "stop" as const };
  const at = (nowMs: number): Facts => ({ nowMs, dials, nodes: [node], members: [node], fewestVoters: 3 });
  const resource = { id: "service1", class: "ocf", provider: "systole", type: "sim" };
  const call: AgentCall = {
    id: 1,
    verb: "start",
    resource,
    parameters: {},
    intervalMs: 0,
    timeoutMs: 1_000,
    meta: {},
  };
  const checker = new MinorityKeepsRunning();
  checker.see({ seen: "agent-call", node, incarnation: 1, resource: "service1", call, others: [] }, at(0));
  checker.see({ seen: "view", node, incarnation: 1, view: VIEW }, at(0));
  let violation: string | undefined;
  cibs.forEach((cib, index) => {
    life.cib = cib;
    violation ??= checker.see({ seen: "second" }, at(60_000 + index * STEP_MS));
  });
  return violation;
}

test("a minority that keeps a resource running for long is a violation", () => {
  assert.match(
    violationOf(statusWith("stop", "0", "0")) ?? "",
    /n1 has been without a majority for 60000 ms and lets service1/,
  );
  assert.match(violationOf(statusWith("start", "1", "4")) ?? "", /lets service1 run/);
  assert.match(violationOf(statusWith("stop", "193", "-1")) ?? "", /lets service1 run/);
});

test("a node with a failed stop may wait for the others to fence it", () => {
  assert.equal(violationOf(statusWith("stop", "1", "4")), undefined);
});

test("a stop that waits for a resource on a lost node is exempt until that node has been back for long", () => {
  // biome-ignore lint/suspicious/noThenProperty: the attribute's name in Pacemaker
  const mandatory = { first: "service1", then: "service2", kind: "Mandatory" };
  const waits = ordered(mandatory, stateOf(LOST, "start", "0", "0"));
  assert.equal(violationOf(waits), undefined);
  assert.equal(violationOf(ordered(mandatory, stateOf(LOST, "start", "193", "-1"))), undefined);
  const back = ordered(mandatory, stateOf({ ...LOST, in_ccm: "true" }, "start", "0", "0"));
  assert.equal(violationOf(waits, back), undefined);
  assert.match(violationOf(waits, back, back) ?? "", /for 120000 ms and lets service1 run/);
});

test("an order exempts nothing if it is unrelated or optional, or if the other resource is known to be stopped", () => {
  // biome-ignore lint/suspicious/noThenProperty: the attribute's name in Pacemaker
  const mandatory = { first: "service1", then: "service2", kind: "Mandatory" };
  for (const cib of [
    ordered({ ...mandatory, kind: "Optional" }, stateOf(LOST, "start", "0", "0")),
    ordered({ ...mandatory, first: "service3" }, stateOf(LOST, "start", "0", "0")),
    ordered(mandatory, stateOf(LOST, "stop", "0", "0")),
    ordered(mandatory, stateOf(LOST, "monitor", "7", "0")),
    ordered(mandatory, stateOf({ ...LOST, expected: "down" }, "start", "0", "0")),
  ]) {
    assert.match(violationOf(cib) ?? "", /lets service1 run/);
  }
});
