// Tests two optimizations of replication on three kernels (cluster.ts): entries are sent in batches, and a member's
// state omits its operation history if the coordinator has it already.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Element, element, sameElements } from "../../../runtime/kernel/cib/element.ts";
import { recordCompleted } from "../../../runtime/kernel/cib/recent-requests.ts";
import { statusOf } from "../../../runtime/kernel/cib/version.ts";
import type { CibVersion } from "../../../runtime/kernel/messages.ts";
import { Cluster, property } from "./cluster.ts";

/** How many entries a member writes at a time, when ten changes come at once. */
function writeSizes(): number[] {
  const cluster = new Cluster({ nodes: 3 });
  cluster.view([1, 2, 3]);
  cluster.run(20);
  const writes: number[] = [];
  cluster.onEffect = ({ id }, effect) => {
    if (id === 2 && effect.type === "persist") writes.push(effect.records.length);
  };
  for (let at = 0; at < 10; at += 1) cluster.ask(1, { id: `c${at}`, edits: [property(`p${at}`)] });
  cluster.run(10);
  assert.equal(cluster.node(1).answers.get("c9")?.[0]?.outcome, "done");
  return writes;
}

test("the first change is sent at once, and the following ones are batched", () => {
  assert.deepEqual(writeSizes(), [1, 9]);
});

test("the oldest completed request is evicted from the recent requests", () => {
  const recent = new Map<string, CibVersion>();
  for (const id of "abcdbef") recordCompleted(recent, id, { adminEpoch: 0, epoch: 0, numUpdates: 0 }, 3);
  assert.deepEqual([...recent.keys()], ["b", "e", "f"]);
});

const ofThird = (text: string): Element => element("node_state", { id: "3" }, [element("lrm", { text })]);

/**
 * Three nodes, whose status has node 3's operation history "old". `form` makes a view, `told` lists the nodes to which
 * a history is sent from now on, `history` reads it on node 2, and `forget` deletes it from the status.
 */
function withHistory() {
  const mergeNodeState = (recorded: Element, own: Element) =>
    sameElements(recorded.children, own.children) ? recorded : own;
  const cluster = new Cluster({ nodes: 3, config: { mergeNodeState } });
  const form = (...ids: number[]): void => {
    cluster.view(ids);
    cluster.run(20);
    for (const id of ids) assert.equal(cluster.node(id).kernel.standing?.established, true);
  };
  cluster.input(3, { type: "node-state", element: ofThird("old") });
  form(1, 2, 3);
  const receivers: number[] = [];
  cluster.onEffect = (_, effect) => {
    if (effect.type === "send" && effect.message.type === "state" && effect.message.nodeState?.children.length)
      receivers.push(effect.to);
  };
  const history = () => statusOf(cluster.node(2).kernel.cib).children[0]?.children[0]?.attributes["text"];
  const forget = () =>
    cluster.ask(1, {
      id: "x",
      edits: [{ edit: "delete", path: [{ name: "status" }, { name: "node_state", id: "3" }, { name: "lrm" }] }],
    });
  return { cluster, form, told: receivers, history, forget };
}

test("a history that is in the status is not sent", () => {
  const { form, told: receivers, history } = withHistory();
  form(2, 3);
  assert.deepEqual([receivers, history()], [[], "old"]);
});

test("a history with something new goes to the coordinator alone", () => {
  const { cluster, form, told: receivers, history } = withHistory();
  cluster.input(3, { type: "node-state", element: ofThird("new") });
  form(1, 2, 3);
  assert.deepEqual([receivers, history()], [[1], "new"]);
});

test("the coordinator asks for the history when the member has missed a change of the status", () => {
  const { form, told: receivers, history, forget } = withHistory();
  forget();
  form(1, 2, 3);
  assert.deepEqual([receivers, history()], [[1], "old"]);
});

test("the coordinator asks for the history when the member was away", () => {
  const { form, told: receivers, history } = withHistory();
  form(1, 2);
  form(1, 2, 3);
  assert.deepEqual([receivers, history()], [[1], "old"]);
});
