// crm_resource --cleanup and --refresh report only what a node could do.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { editNodeState } from "../../../runtime/formats/simulate/status-edit.ts";
import { withAttributes } from "../../../runtime/kernel/cib/element.ts";
import { FakeNode } from "../cli/fake-node.ts";
import { callTool } from "./call-tool.ts";

async function start(t: TestContext) {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  const call = (command: string) =>
    callTool("crm_resource", [command, "-r", "web"], { env: { SYSTOLE_SOCKET: node.socket } });
  return { node, call };
}

test("without quorum nothing is cleaned up", async (t) => {
  const { node, call } = await start(t);
  node.editStatus = ({ standing, ...report }) => {
    assert.ok(standing);
    return { ...report, standing: { ...standing, quorate: false, primary: false } };
  };
  for (const command of ["--cleanup", "--refresh"]) assert.equal((await call(command)).code, 106);
  assert.deepEqual(node.requests, []);
});

test("a node that is down is not reported as refreshed", async (t) => {
  const { node, call } = await start(t);
  assert.match((await call("--refresh")).out, /web on n1\n.*web on n2\n/);
  const down = { in_ccm: "false", crmd: "offline", join: "down", expected: "down" };
  node.cib = editNodeState(node.cib, "n2", (state) => withAttributes(state, down));
  const { out } = await call("--refresh");
  assert.match(out, /web on n1/);
  assert.doesNotMatch(out, /web on n2/);
});
