// Tests the graph of what a resource depends on and what depends on it.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { dependencyGraph, MAX_RESOURCES } from "../../../runtime/model/dependencies.ts";

const primitives = (ids: readonly string[]): string =>
  ids.map((id) => `<primitive id="${id}" class="ocf" provider="systole" type="dummy"/>`).join("");
const order = (first: string, next: string, more = ""): string =>
  `<rsc_order id="${first}-${next}" first="${first}" then="${next}" ${more}/>`;
const set = (ids: readonly string[], more = ""): string =>
  `<resource_set id="set-${ids[0]}" ${more}>${ids.map((id) => `<resource_ref id="${id}"/>`).join("")}</resource_set>`;

/**
 * The graph around `id`, with each edge as "primary dependent kind". The resources are a to d and those in `more`, the
 * group g, and t1 with the template t. The tag cd has c and d.
 */
function graphOf(id: string, constraints: string, more: readonly string[] = []) {
  const cib = parseXml(`<cib><configuration><resources>${primitives(["a", "b", "c", "d", ...more])}
<group id="g">${primitives(["g1", "g2"])}</group><template id="t" class="ocf" provider="systole" type="dummy"/><primitive id="t1" template="t"/>
</resources><constraints>${constraints}</constraints><tags><tag id="cd"><obj_ref id="c"/><obj_ref id="d"/></tag></tags></configuration></cib>`);
  const graph = dependencyGraph(cib, id);
  const edges = graph.dependencies.map(
    ({ primary, dependent, kind, mandatory }) => `${primary} ${dependent} ${kind}${mandatory ? "" : " optional"}`,
  );
  return { ...graph, edges: edges.sort() };
}

test("dependencies are followed in both directions, but not to siblings", () => {
  const graph = graphOf("b", order("a", "b") + order("b", "c") + order("c", "g2") + order("a", "d"));
  assert.deepEqual(graph.resources, ["b", "a", "c", "g"]);
  assert.deepEqual(graph.edges, ["a b order", "b c order", "c g2 order"]);
  assert.equal(graph.complete, true);
});

test("a member has the dependencies of its group", () => {
  assert.deepEqual(graphOf("g1", order("a", "g")).resources, ["g", "a"]);
});

test("tags and templates stand for their resources, and unknown names for none", () => {
  const graph = graphOf("a", order("a", "cd") + order("t", "a", 'kind="Optional"') + order("a", "gone"));
  assert.deepEqual(graph.edges, ["a c order", "a d order", "t1 a order optional"]);
});

test("the score decides the kind and strength of a colocation", () => {
  const edges = (score: string) => graphOf("a", `<rsc_colocation id="x" rsc="a" with-rsc="b" score="${score}"/>`).edges;
  assert.deepEqual(["INFINITY", "50", "-INFINITY", "0"].map(edges), [
    ["b a colocation"],
    ["b a colocation optional"],
    ["b a anti-colocation"],
    [],
  ]);
});

test("a colocated set follows the next set, and its members follow the previous member", () => {
  const sets = `<rsc_colocation id="x" score="INFINITY">${set(["a", "b"])}${set(["c", "d"])}</rsc_colocation>`;
  assert.deepEqual(graphOf("a", sets).edges, ["a b colocation", "c d colocation", "d a colocation"]);
});

test("a set that needs only one of its members makes none of them mandatory", () => {
  const sets = set(["a", "b"], 'sequential="false" require-all="false"') + set(["c"]);
  assert.deepEqual(graphOf("c", `<rsc_order id="x">${sets}</rsc_order>`).edges, [
    "a c order optional",
    "b c order optional",
  ]);
});

test("a large graph is cut, says so, and keeps both directions", () => {
  const many = Array.from({ length: 500 }, (_, at) => `r${at}`);
  const sets = `<rsc_order id="x">${set(many, 'sequential="false"')}${set(["a"])}</rsc_order>`;
  const graph = graphOf("a", sets + order("a", "b"), many);
  assert.equal(graph.resources.length, MAX_RESOURCES);
  assert.ok(graph.resources.includes("b"));
  assert.equal(graph.complete, false);
});

test("a cycle ends the search", () => {
  assert.deepEqual(graphOf("a", order("a", "b") + order("b", "a")).edges, ["a b order", "b a order"]);
});
