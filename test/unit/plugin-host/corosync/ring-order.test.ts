// Tests that Corosync's members are reported with the right ring. A list has three numbers for each process: its node,
// its pid, and the reason why it has joined or left.

import assert from "node:assert/strict";
import { test } from "node:test";
import { RingOrder } from "../../../../runtime/plugin-host/corosync/ring-order.ts";

const JOIN = 1;
const NODE_DOWN = 3;
const PROCESS_DOWN = 5;
const none = new Uint32Array();

test("members are reported with their ring", () => {
  const order = new RingOrder();
  const one = { node: 1, pid: 11 };
  const two = { node: 2, pid: 22 };
  assert.equal(order.members(Uint32Array.of(1, 11, 0), none, Uint32Array.of(1, 11, JOIN)), undefined, "no ring yet");
  assert.deepEqual(order.ring("1.a"), { type: "members", ring: "1.a", members: [one] });
  const both = order.members(Uint32Array.of(1, 11, 0, 2, 22, 0), none, Uint32Array.of(2, 22, JOIN));
  assert.deepEqual(both, { type: "members", ring: "1.a", members: [one, two] });
  const died = order.members(Uint32Array.of(1, 11, 0), Uint32Array.of(2, 22, PROCESS_DOWN), none);
  assert.deepEqual(died, { type: "members", ring: "1.a", members: [one] });
});

test("the loss of a node is reported once the new ring's id is known", () => {
  const order = new RingOrder();
  order.members(Uint32Array.of(1, 11, 0, 2, 22, 0), none, Uint32Array.of(1, 11, JOIN));
  order.ring("1.a");
  assert.equal(order.members(Uint32Array.of(1, 11, 0), Uint32Array.of(2, 22, NODE_DOWN), none), undefined);
  assert.deepEqual(order.ring("1.b"), { type: "members", ring: "1.b", members: [{ node: 1, pid: 11 }] });
});
