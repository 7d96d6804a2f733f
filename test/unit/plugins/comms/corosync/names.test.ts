// Tests how the cluster's nodes are matched to the ids in Corosync's node list.
import assert from "node:assert/strict";
import { test } from "node:test";
import { idsOf } from "../../../../../plugins/comms/corosync/names.ts";

test("a node is found by its name, or else by an address", () => {
  const nodes = [
    { id: 1, name: "n1", addresses: ["192.0.2.1"] },
    { id: 2, name: undefined, addresses: ["192.0.2.2", "2001:db8::2"] },
    { id: 3, name: undefined, addresses: ["n3"] },
  ];
  const configured = [
    { id: "n1", addresses: ["192.0.2.2:7001"] },
    { id: "second", addresses: ["192.0.2.99:7001", "[2001:db8::2]:7001"] },
    { id: "n3", addresses: [] },
    { id: "n4", addresses: ["192.0.2.4:7001"] },
  ];
  assert.deepEqual(
    [...idsOf(configured, nodes)],
    [
      ["n1", 1],
      ["second", 2],
      ["n3", 3],
    ],
  );
});

test("names are case-insensitive, and no two nodes are confused", () => {
  const nodes = [
    { id: 1, name: "N1", addresses: ["192.0.2.1"] },
    { id: 2, name: "n2", addresses: ["192.0.2.2"] },
  ];
  const configured = [
    { id: "n3", addresses: ["192.0.2.2:7001"] },
    { id: "n1", addresses: ["192.0.2.2:7001"] },
    { id: "n2", addresses: ["192.0.2.2:7001"] },
  ];
  assert.deepEqual(
    idsOf(configured, nodes),
    new Map([
      ["n1", 1],
      ["n2", 2],
    ]),
  );
});
