// Plants bugs in the planner, and checks that the verifier finds each, drops what depends on it, and keeps the rest.
//
// Clusters are written in the notation of test/golden/scheduler/cib-text.ts.

import assert from "node:assert/strict";
import { test } from "node:test";
import { md5Hex } from "../../../../../runtime/os/md5.ts";
import { deriveChores } from "../../../../../runtime/services/scheduler/chores/chores.ts";
import { reportViolations } from "../../../../../runtime/services/scheduler/explain/violations.ts";
import { graphOf } from "../../../../../runtime/services/scheduler/graph/graph.ts";
import { order } from "../../../../../runtime/services/scheduler/order/order.ts";
import { place } from "../../../../../runtime/services/scheduler/place/place.ts";
import { readCluster } from "../../../../../runtime/services/scheduler/read.ts";
import { deriveSteps } from "../../../../../runtime/services/scheduler/steps/steps.ts";
import { Reachability } from "../../../../../runtime/services/scheduler/verify/precedence.ts";
import { verify } from "../../../../../runtime/services/scheduler/verify/verify.ts";
import type { Synapse, TransitionGraph } from "../../../../../runtime/services/transition.ts";
import { cibFromLines } from "../../../../golden/scheduler/cib-text.ts";

interface Bug {
  /** The planner does not see these lines of the cluster. */
  readonly overlooks?: string;
  /** The planner makes no edges by these rules. */
  readonly forgets?: readonly string[];
  /** Changes the finished graph. */
  readonly edits?: (synapses: readonly Synapse[]) => Synapse[];
}

const read = (lines: string) => readCluster(cibFromLines(lines), { nowEpochSeconds: 1_000_600, md5Hex });

function planned(lines: string, { forgets = [], edits = (synapses) => [...synapses] }: Bug) {
  const cluster = read(lines);
  const placement = place(cluster);
  const steps = deriveSteps(cluster, placement);
  const whole = order(cluster, steps, deriveChores(cluster, placement, steps));
  const inputs = new Map(
    [...whole.inputs].map(([task, edges]) => [task, edges.filter(({ rule }) => !forgets.includes(rule))]),
  );
  const graph = graphOf(cluster, placement, steps, { ...whole, inputs });
  return { tasks: whole.tasks, graph: { ...graph, synapses: edits(graph.synapses) } };
}

/** The verdict on the buggy plan. It also checks that the correct plan passes, and that what remains is safe. */
function verdictOn(lines: string, bug: Bug) {
  const truth = `${lines}\n${bug.overlooks ?? ""}`;
  const sound = planned(truth, {}).graph;
  assert.equal(verify(read(truth), sound).graph, sound, "without the bug, the graph passes untouched");

  const { graph, tasks } = planned(lines, bug);
  const verdict = verify(read(truth), graph);
  assert.deepEqual(verify(read(truth), verdict.graph).violations, [], "what is left is safe");
  assert.deepEqual(new Reachability(verdict.graph.synapses).stuck, [], "what is left can finish");
  return { ...verdict, tasks };
}

const nameOf = ({ operation, primitive, node }: Synapse["action"]) =>
  [operation, primitive?.id, node].filter(Boolean).join(" ");

function operationsOf({ synapses }: TransitionGraph): string[] {
  const real = synapses.filter(({ action }) => action.kind !== "pseudo" && action.operation !== "monitor");
  return real.map(({ action }) => nameOf(action)).sort();
}

function find(synapses: readonly Synapse[], name: string): Synapse {
  return synapses.find(({ action }) => nameOf(action) === name) ?? assert.fail(`no ${name}`);
}

/** An edit that makes the action `then` wait for `first`. */
function waits(then: string, first: string) {
  return (synapses: readonly Synapse[]) => {
    const [late, early] = [find(synapses, then), find(synapses, first)];
    return synapses.map((synapse) =>
      synapse === late ? { ...late, inputs: [...late.inputs, early.action.id] } : synapse,
    );
  };
}

const UNFENCED = "nodes n1 n2\nproperty stonith-enabled=false";
const LOST = "nodes n2\nnode n1 unclean\nprimitive power stonith:fence_dummy\nran power start n2 0";
const WEB = `${UNFENCED}\nprimitive web`;
const MOVING = `${WEB}\nran web start n1 0\nran web monitor n2 7\nlocation web on n2 100`;
const DATABASE = `${UNFENCED}
primitive db ocf:pacemaker:Stateful
clone dbs of db promotable=true
score master-db n1 5
score master-db n2 10
ran db start n1 0
ran db start n2 0`;
const PAIR = `${UNFENCED}\nprimitive a\nprimitive b\nlocation a on n1 100`;

const BUGS: Record<string, readonly [lines: string, bug: Bug, violation: string]> = {
  "a start that does not wait for the stop": [MOVING, { forgets: ["lifecycle"] }, "second-copy: start web n2"],
  "a start that does not wait for the probes": [WEB, { forgets: ["probe"] }, "second-copy: start web n1"],
  "an overlooked copy": [
    `${WEB}\nlocation web on n1 100`,
    { overlooks: "ran web start n2 0" },
    "second-copy: start web n1",
  ],
  "an overlooked primary": [DATABASE, { overlooks: "ran db promote n1 0" }, "excess-primary: promote db n2"],
  "a promotion that does not wait for the demotion": [
    `${DATABASE}\nran db promote n1 0`,
    { forgets: ["lifecycle", "phase"] },
    "excess-primary: promote db n2",
  ],
  "a recovery that does not wait for the fence": [
    `${LOST}\nprimitive web\nran web start n1 0\nran web monitor n2 7`,
    { forgets: ["fence", "recovery"] },
    "fence: start web n2",
  ],
  "a start on a node that is down": [
    WEB,
    { overlooks: "state n1 in_ccm=false crmd=offline join=down expected=down" },
    "unreachable: start web n1",
  ],
  "a start without quorum": [WEB, { overlooks: "cib have-quorum=0" }, "quorum: start web n1"],
  "a start without the ticket": [
    WEB,
    { overlooks: "needs web ticket east\nticket east revoked" },
    "ticket: start web n1",
  ],
  "a start on a banned node": [WEB, { overlooks: "location web on n1 -INFINITY" }, "location: start web n1"],
  "a migration to a banned node, from its beginning": [
    MOVING.replace("primitive web", "primitive web allow-migrate=true"),
    { overlooks: "location web on n2 -INFINITY" },
    "location: migrate_to web n1",
  ],
  "a start apart from the primary": [PAIR, { overlooks: "colocate b with a INFINITY" }, "colocation: start b n2"],
  "a start beside a rival": [
    `${PAIR}\nlocation b on n1 100`,
    { overlooks: "colocate b with a -INFINITY" },
    "colocation: start b n1",
  ],
  "a start before the rival has left": [
    `${PAIR}\nlocation b on n2 100\ncolocate b with a -INFINITY\nran a start n2 0\nran a monitor n1 7`,
    { forgets: ["anti-colocation"] },
    "colocation: start b n2",
  ],
  "a start out of order": [`${PAIR}\norder a then b`, { forgets: ["constraint"] }, "order: start b n2"],
  "a start without its prerequisite": [
    `${UNFENCED}\nprimitive a target-role=Stopped\nprimitive b`,
    { overlooks: "order a then b" },
    "order: start b n1",
  ],
  "a stop beneath a running dependent": [
    `${UNFENCED}\nprimitive a target-role=Stopped\nprimitive b\nran a start n1 0\nran b start n1 0`,
    { overlooks: "order a then b" },
    "order: stop a n1",
  ],
  "a start apart from its group": [PAIR, { overlooks: "group g of a b" }, "group: start b n2"],
  "a start before that of the previous member": [
    `${PAIR}\ngroup g of a b`,
    { forgets: ["group"] },
    "group: start b n1",
  ],
  "a start beyond a node's capacity": [
    "node n1 utilization cpu=1\nproperty stonith-enabled=false\nprimitive web utilization cpu=2",
    { overlooks: "property placement-strategy=utilization" },
    "capacity: start web n1",
  ],
  "a start in maintenance": [WEB, { overlooks: "property maintenance-mode=true" }, "unmanaged: start web n1"],
};

for (const [name, [lines, bug, violation]] of Object.entries(BUGS)) {
  test(`the verifier drops ${name}`, () => {
    const { violations, graph } = verdictOn(lines, bug);

    assert.deepEqual(
      violations.map(({ check, action }) => `${check}: ${nameOf(action)}`),
      [violation],
    );
    assert.ok(!operationsOf(graph).includes(violation.replace(/^.*: /, "")));
  });
}

test("a cycle is dropped, and what is beside it runs", () => {
  const { violations, graph } = verdictOn(`${MOVING}\nprimitive mail`, { edits: waits("stop web n1", "start web n2") });

  assert.deepEqual([...new Set(violations.map(({ check }) => check))], ["cycle"]);
  assert.deepEqual(operationsOf(graph), ["start mail n1"]);
});

test("what waits for an unsafe action is dropped with it, and reported", () => {
  const lines = `${PAIR}\nprimitive c\norder a then b`;
  const verdict = verdictOn(lines, { overlooks: "location a on n1 -INFINITY" });
  assert.deepEqual(operationsOf(verdict.graph), ["start c n1"]);

  const { problems, dropped } = reportViolations(verdict, verdict.tasks);
  assert.deepEqual(
    problems.map(({ code, severity, element }) => [code, severity, element]),
    [["plan-unsafe", "error", "a"]],
  );
  assert.deepEqual(
    [...dropped.keys()].flatMap((task) => (task.kind === "role" ? task.instance.id : [])),
    ["a", "b"],
  );
});

test("the rest is verified again: a dependent without an ordering loses its primary", () => {
  const { violations, graph } = verdictOn(`${PAIR}\ncolocate b with a INFINITY`, {
    overlooks: "location a on n1 -INFINITY",
  });

  assert.deepEqual(
    violations.map(({ check }) => check),
    ["location", "colocation"],
  );
  assert.deepEqual(operationsOf(graph), []);
});

test("a fence stays, also in a cycle", () => {
  const lines = `${LOST}\nprimitive web\nran web start n1 0\nran web monitor n2 7`;
  const { graph } = verdictOn(lines, { edits: waits("stonith n1", "start web n2") });

  assert.deepEqual(operationsOf(graph), ["stonith n1"]);
});

test("the stops for a lost ticket stay, in their order, although they waited for an unsafe action", () => {
  const lines = `${UNFENCED}
primitive a
primitive b
primitive mail
order a then b
needs a ticket east
ticket east revoked
ran a start n1 0
ran b start n1 0
needs b ticket east
location mail on n2 100`;
  const edits = (synapses: readonly Synapse[]) => waits("stop b n1", "start mail n2")(synapses);
  const { graph } = verdictOn(lines, { overlooks: "location mail on n2 -INFINITY", edits });

  assert.deepEqual(operationsOf(graph), ["stop a n1", "stop b n1"]);
  const idOf = (name: string) => find(graph.synapses, name).action.id;
  assert.ok(new Reachability(graph.synapses).precedes(idOf("stop b n1"), idOf("stop a n1")));
});

test("the stops for a lost quorum stay, whatever is wrong with them", () => {
  const lines = `${PAIR}\ncib have-quorum=0\norder a then b\nran a start n1 0\nran b start n1 0`;
  const { graph, violations } = verdictOn(lines, { forgets: ["constraint"] });

  assert.deepEqual([violations, operationsOf(graph)], [[], ["stop a n1", "stop b n1"]]);
});

test("a repair is not blocked by the state that it repairs", () => {
  const twice = verdictOn(`${WEB}\nlocation web on n1 100\nran web start n1 0\nran web start n2 0`, {});
  assert.deepEqual(operationsOf(twice.graph), ["start web n1", "stop web n1", "stop web n2"]);

  const primaries = verdictOn(`${DATABASE}\nran db promote n1 0\nran db promote n2 0`, {});
  assert.deepEqual(operationsOf(primaries.graph), ["demote db n1"]);
});

test("under freeze, a clone's start in flight is awaited although another copy is on a node that cannot be fenced", () => {
  const lines = `${LOST}
cib have-quorum=0
property no-quorum-policy=freeze
primitive cache
clone caches of cache
ran cache start n1 0
ran cache start n2 193 op-status=-1 call-id=-1`;

  assert.deepEqual(operationsOf(verdictOn(lines, {}).graph), ["start cache n2"]);
});

test("under freeze, a clone gains no copy while another is on a node that cannot be fenced", () => {
  const lines = `${LOST}\nnodes n3\nprimitive cache\nclone caches of cache\nran cache start n2 0`;
  const overlooks = "cib have-quorum=0\nproperty no-quorum-policy=freeze\nran cache start n1 0";

  assert.deepEqual(operationsOf(verdictOn(lines, { overlooks, forgets: ["recovery"] }).graph), ["stonith n1"]);
});

test("a group starts although a member is ordered after it", () => {
  const { graph } = verdictOn(`${PAIR}\ngroup g of a b\norder g then a symmetrical=false`, {});

  assert.deepEqual(operationsOf(graph), ["start a n1", "start b n1"]);
});
