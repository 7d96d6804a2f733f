// An anonymised report replaces names and addresses, consistently across all files.

import assert from "node:assert/strict";
import { test } from "node:test";
import { anonymize } from "../../../../runtime/cli/report/anonymize.ts";

const names = { cluster: "shop", nodes: ["node", "db-1"], hosts: ["db-1.example.net"] };
const clean = (path: string, text: string) => anonymize([{ path, text }], names)[0];

test("names and addresses are replaced, and similar text is not", () => {
  const text =
    "shop: node (192.0.2.7:7405) lost db-1 at 07:30:12, db-1.example.net, [2001:db8::7], 192.0.2.7. No nodes.";
  const other = "cluster: node1 (address1:7405) lost node2 at 07:30:12, host1, [address2], address1. No nodes.";
  assert.deepEqual(clean("r/nodes/db-1/log.txt", text), { path: "r/nodes/node2/log.txt", text: other });
});

test("a CIB stays well-formed when a node has the name of an element", () => {
  const xml = '<node uname="node"/><lrm_rsc_op id="x" op-digest="1" op-secure-digest="2" op-restart-digest="3"/>';
  const other = '<node uname="node1"/><lrm_rsc_op id="x" op-digest="******"/>';
  assert.equal(clean("r/cib.xml", xml)?.text, other);
});
