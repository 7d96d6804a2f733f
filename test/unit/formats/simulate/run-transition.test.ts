// Tests how a simulation applies a transition to the CIB's status, and how it draws the transition for Graphviz.
import assert from "node:assert/strict";
import { test } from "node:test";
import { dotText } from "../../../../runtime/formats/simulate/dot.ts";
import { parseOperationSpec } from "../../../../runtime/formats/simulate/inject.ts";
import { runTransition } from "../../../../runtime/formats/simulate/run-transition.ts";
import { findNodeState, transientAttribute } from "../../../../runtime/formats/simulate/status-edit.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import type { GraphAction, TransitionGraph } from "../../../../runtime/services/transition.ts";

type Action = Omit<GraphAction, "id">;

const CIB = parseXml(`<cib><configuration><nodes><node id="1" uname="n1"/></nodes></configuration><status/></cib>`);

const FENCE: Action = {
  kind: "cluster",
  operation: "stonith",
  operationKey: "stonith-n1-off",
  node: "n1",
  attributes: { CRM_meta_stonith_action: "off" },
};

function operation(name: string, intervalMs = 0): Action {
  return {
    kind: "resource",
    operation: name,
    operationKey: `db:0_${name}_${intervalMs}`,
    node: "n1",
    primitive: { id: "db", longId: "db:0", class: "lsb", type: "db" },
    attributes: { CRM_meta_interval: `${intervalMs}` },
  };
}

/** Each action waits for the one before it. */
function chain(...actions: readonly Action[]): TransitionGraph {
  const synapses = actions.map((action, id) => ({
    id,
    priority: 0,
    action: { ...action, id },
    inputs: id === 0 ? [] : [id - 1],
  }));
  return { clusterDelayMs: 0, stonithTimeoutMs: 0, batchLimit: 0, attributes: {}, synapses };
}

/** Each of `specs` injects a result, as "RESOURCE_OPERATION_INTERVAL@NODE=CODE". */
function run(graph: TransitionGraph, ...specs: readonly string[]) {
  const failures = specs.flatMap((text) => parseOperationSpec(text) ?? []);
  return runTransition(CIB, graph, { nowEpochSeconds: 100, md5Hex, startFailureFatal: true, failures });
}

function entries({ name, attributes, children }: Element): string[] {
  if (name !== "lrm_rsc_op") return children.flatMap(entries);
  return [`${attributes["id"]}: ${attributes["operation"]}=${attributes["rc-code"]} call ${attributes["call-id"]}`];
}

test("the history keeps the last one-shot operation and each recurring one", () => {
  const { cib, complete } = run(chain(operation("stop"), operation("start"), operation("monitor", 5000)));
  assert.deepEqual(entries(cib), ["db_last_0: start=0 call 2", "db_monitor_5000: monitor=0 call 3"]);
  assert.equal(complete, true);
});

test("an injected failure is recorded and counted, and ends the transition", () => {
  const graph = chain(operation("start"), operation("monitor", 5000));
  const { cib, unmet } = run(graph, "db_start_0@n1=1", "db_monitor_5000@n1=7");
  assert.deepEqual(entries(cib), ["db_last_failure_0: start=1 call 1", "db_last_0: start=1 call 1"]);
  assert.equal(transientAttribute(findNodeState(cib, "n1") ?? cib, "fail-count-db#start_0"), "INFINITY");
  assert.deepEqual(
    unmet.map(({ text }) => text),
    ["db_monitor_5000@n1=7"],
  );
});

test("a fence takes the node down, with the history that the transition gave it", () => {
  const { cib } = run(chain(operation("start"), FENCE));
  assert.deepEqual(entries(cib), []);
  assert.equal(findNodeState(cib, "n1")?.attributes["expected"], "down");
});

test("the drawing has a vertex for each action, and an arrow for each input", () => {
  assert.deepEqual(dotText(chain(FENCE, operation("start"))).split("\n"), [
    "digraph transition {",
    '  a0 [label="fence (off)\\nn1" shape=octagon color="darkorange" style=bold]',
    '  a1 [label="db:0_start_0\\nn1" shape=box color="darkgreen"]',
    "  a0 -> a1",
    "}",
    "",
  ]);
});
