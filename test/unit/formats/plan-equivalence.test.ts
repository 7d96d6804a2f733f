// The comparison of two plans.

import assert from "node:assert/strict";
import { test } from "node:test";
import { isEquivalent, planDifferences } from "../../../runtime/formats/plan-equivalence.ts";
import { type Element, element } from "../../../runtime/kernel/cib/element.ts";

/** Each action is [RESOURCE to start or "pseudo", ...the positions of its inputs]. */
function graph(...actions: readonly (readonly [string, ...number[]])[]): Element {
  const synapses = actions.map(([resource, ...inputs], index) => {
    const about = { id: `${index}`, operation: "start", on_node: "n1" };
    const primitive = element("primitive", { id: resource, class: "systemd", type: "db" });
    const action = resource === "pseudo" ? element("pseudo_event", about) : element("rsc_op", about, [primitive]);
    const triggers = inputs.map((id) => element("trigger", {}, [element("rsc_op", { id: `${id}` })]));
    return element("synapse", {}, [element("action_set", {}, [action]), element("inputs", {}, triggers)]);
  });
  return element("transition_graph", {}, synapses);
}

test("pseudo-actions and the numbers of anonymous instances do not count", () => {
  const differences = planDifferences(graph(["a:0"], ["pseudo", 0], ["b", 1]), graph(["b", 1], ["a:1"]));
  assert.deepEqual(Object.values(differences).flat(), []);
});

test("operations are counted", () => {
  const { missing, extra } = planDifferences(graph(["a"], ["a"]), graph(["a"], ["b"]));
  assert.deepEqual(missing, ["start a on n1 (agent=systemd::db)"]);
  assert.deepEqual(extra, ["start b on n1 (agent=systemd::db)"]);
});

test("an indirect wait of the reference is required", () => {
  const { unordered } = planDifferences(graph(["a"], ["b", 0], ["c", 1]), graph(["a"], ["b", 0], ["c"]));
  assert.deepEqual(unordered, ["start b on n1 before start c on n1", "start a on n1 before start c on n1"]);
});

test("a longer chain is slower, but equivalent", () => {
  const differences = planDifferences(graph(["a"], ["b"]), graph(["a"], ["b", 0]));
  assert.deepEqual(differences.slower, ["start a on n1 before start b on n1"]);
  assert.ok(isEquivalent(differences));
});

test("a cycle or an unknown input is a deadlock", () => {
  for (const stuck of [graph(["a", 1], ["b", 0]), graph(["a"], ["b", 7])])
    assert.equal(planDifferences(graph(["a"], ["b"]), stuck).deadlock.length, 1);
});
