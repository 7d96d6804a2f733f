// Tests the service that writes transient node attributes, on one node with a scripted coordinator and CIB.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import type { ChangeRequest } from "../../../../runtime/kernel/messages.ts";
import {
  Attributes,
  type AttributesEffect,
  type AttributesInput,
  NODE_STATE_RETRY_MS,
} from "../../../../runtime/services/attributes/attributes.ts";
import { attributeEdit, transientAttribute } from "../../../../runtime/services/attributes/edits.ts";

const CIB = parseXml(
  `<cib><configuration/><status><node_state id="1" uname="n1"/><node_state id="2" uname="n2"/></status></cib>`,
);

/**
 * The service on the node `self`, with the changes that it requests and the messages that it sends. Time begins at
 * 1,000 ms.
 */
class Harness {
  nowMs = 1000;
  cib: Element = CIB;
  readonly changes: ChangeRequest[] = [];
  readonly sent: (AttributesEffect & { type: "send" })[] = [];
  readonly attributes: Attributes;

  constructor(self: number) {
    const nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
    this.attributes = new Attributes({ self, nodes, runId: "run" });
    this.give({ type: "cib", cib: this.cib });
  }

  give(input: AttributesInput): void {
    for (const effect of this.attributes.step(input, this.nowMs)) {
      if (effect.type === "change") this.changes.push(effect.request);
      else if (effect.type === "send") this.sent.push(effect);
    }
  }

  /** Tells the service which node is the coordinator. */
  follow(id: number | undefined): void {
    this.give({ type: "coordinator", coordinator: id });
  }

  /** Delivers a request from n2 to set an attribute of `node`. Null deletes it. */
  set(node: string, name: string, value: string | null, dampeningMs = 0): void {
    this.give({ type: "set", from: 2, node, name, value, dampeningMs });
  }

  /** The kernel commits the last change. */
  commit(): void {
    const request = this.changes.at(-1);
    assert(request !== undefined);
    const edited = applyEdits(this.cib, request.edits);
    assert(edited.ok);
    this.cib = edited.cib;
    this.give({ type: "cib", cib: this.cib });
    const version = { adminEpoch: 0, epoch: 0, numUpdates: 1 };
    this.give({ type: "answer", requestId: request.id, outcome: { outcome: "done", version } });
  }

  tickTo(nowMs: number): void {
    this.nowMs = nowMs;
    this.give({ type: "tick" });
  }
}

test("the coordinator writes an attribute without dampening at once", () => {
  const harness = new Harness(1);
  harness.follow(1);
  harness.set("n2", "ping", "5");
  harness.commit();
  assert.equal(transientAttribute(harness.cib, "2", "ping"), "5");
  harness.set("n2", "ping", "5");
  assert.equal(harness.changes.length, 1, "what stands already is not written again");
  harness.set("n2", "ping", null);
  harness.commit();
  assert.equal(transientAttribute(harness.cib, "2", "ping"), undefined);
});

test("dampening: the first change sets the time, then all nodes' values are one change", () => {
  const harness = new Harness(1);
  harness.follow(1);
  harness.set("n1", "ping", "0", 5000);
  harness.tickTo(4000);
  harness.set("n2", "ping", "0", 5000);
  harness.set("n1", "ping", "1", 5000);
  assert.equal(harness.attributes.deadlineMs(), 6000);
  harness.tickTo(6000);
  assert.equal(harness.changes.length, 1);
  harness.commit();
  assert.equal(transientAttribute(harness.cib, "1", "ping"), "1");
  assert.equal(transientAttribute(harness.cib, "2", "ping"), "0");
});

test("a value that came back within its dampening is not written", () => {
  const harness = new Harness(1);
  harness.follow(1);
  harness.set("n1", "ping", "0", 5000);
  harness.set("n1", "ping", null, 5000);
  harness.tickTo(6000);
  assert.equal(harness.changes.length, 0);
  assert.equal(harness.attributes.deadlineMs(), undefined);
});

test("one write at a time, so that the last value wins", () => {
  const harness = new Harness(1);
  harness.follow(1);
  harness.set("n1", "a", "1");
  harness.set("n1", "a", null);
  assert.equal(harness.changes.length, 1);
  harness.commit();
  assert.equal(harness.changes.length, 2);
  harness.commit();
  assert.equal(transientAttribute(harness.cib, "1", "a"), undefined);
});

test("a node resends its own attributes to each new coordinator until they are committed", () => {
  const harness = new Harness(2);
  harness.give({ type: "own", name: "master-db", value: "10", dampeningMs: 0 });
  assert.equal(harness.sent.length, 0);
  harness.follow(1);
  harness.follow(undefined);
  harness.follow(3);
  assert.deepEqual(
    harness.sent.map(({ to }) => to),
    [1, 3],
  );
  const edit = attributeEdit(harness.cib, "2", "master-db", "10");
  assert(edit !== undefined);
  const edited = applyEdits(harness.cib, [edit]);
  assert(edited.ok);
  harness.give({ type: "cib", cib: edited.cib });
  harness.follow(1);
  assert.equal(harness.sent.length, 2);
});

test("an attribute of a node whose node_state is not there yet waits for it", () => {
  const harness = new Harness(1);
  harness.follow(1);
  harness.set("n3", "master-db", "10");
  assert.equal(harness.changes.length, 0);
  assert.equal(harness.attributes.deadlineMs(), harness.nowMs + NODE_STATE_RETRY_MS);
  harness.cib = parseXml(`<cib><configuration/><status><node_state id="3" uname="n3"/></status></cib>`);
  harness.give({ type: "cib", cib: harness.cib });
  harness.tickTo(harness.nowMs + NODE_STATE_RETRY_MS);
  harness.commit();
  assert.equal(transientAttribute(harness.cib, "3", "master-db"), "10");
});

test("a write with an unknown outcome is retried under the same id", () => {
  const harness = new Harness(1);
  harness.follow(1);
  harness.set("n1", "a", "1");
  const id = harness.changes[0]?.id ?? "";
  harness.give({ type: "answer", requestId: id, outcome: { outcome: "unknown", reason: "late" } });
  assert.deepEqual(
    harness.changes.map((change) => change.id),
    [id, id],
  );
});

test("refusals list the valid names", () => {
  const harness = new Harness(1);
  assert.match(harness.attributes.refusal("n9") ?? "", /There is no node n9 in this cluster. Use one of n1, n2, n3./);
  assert.match(harness.attributes.refusal("n3") ?? "", /has not been in the cluster yet/);
  assert.equal(harness.attributes.refusal("n1"), undefined);
});

test("a value set by another party replaces the node's own request, also for the next coordinator", () => {
  for (const coordinator of [1, 2]) {
    const harness = new Harness(2);
    harness.follow(coordinator);
    harness.give({ type: "own", name: "master-db", value: "1000", dampeningMs: 0 });
    assert.equal(harness.attributes.pending("master-db"), "1000");
    harness.give({
      type: "set",
      node: "n2",
      name: "master-db",
      value: "-INFINITY",
      dampeningMs: 0,
      from: 1,
    });
    assert.equal(harness.attributes.pending("master-db"), undefined);
    harness.sent.length = 0;
    harness.follow(3);
    assert.deepEqual(harness.sent, []);
  }
});
