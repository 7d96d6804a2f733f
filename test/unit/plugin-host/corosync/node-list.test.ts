// Tests how the keys of Corosync's cmap are grouped into nodes.

import assert from "node:assert/strict";
import { test } from "node:test";
import { nodesOf } from "../../../../runtime/plugin-host/corosync/node-list.ts";

test("keys are grouped by node; the id is required, and the name is optional", () => {
  const keys = new Map<string, string | number>([
    ["nodelist.node.0.name", "n9"],
    ["nodelist.node.0.nodeid", 9],
    ["nodelist.node.1.nodeid", 7],
    ["nodelist.node.1.ring0_addr", "192.0.2.7"],
    ["nodelist.node.1.ring1_addr", "2001:db8::7"],
    ["nodelist.node.2.name", "no id"],
    ["nodelist.node.3.nodeid", "text"],
  ]);
  assert.deepEqual(nodesOf(keys), [
    { id: 7, name: undefined, addresses: ["192.0.2.7", "2001:db8::7"] },
    { id: 9, name: "n9", addresses: [] },
  ]);
});
