// The continuous mode of crm_mon, as a process.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { FakeNode } from "../unit/cli/fake-node.ts";

const PROGRAM = join(import.meta.dirname, "../../dist/pacemaker-tools.mjs");

test("crm_mon prints the status again when it changes, and outlives the node", async (t) => {
  const node = await FakeNode.start();
  const child = spawn(process.execPath, [PROGRAM, "crm_mon", "-i", "100ms"], { env: { SYSTOLE_SOCKET: node.socket } });
  t.after(() => child.kill());
  let out = "";
  for (const stream of [child.stdout, child.stderr]) stream.setEncoding("utf8").on("data", (text) => (out += text));
  const shows = (text: string) => eventually(() => out.includes(text), `crm_mon shows "${text}"`, { state: () => out });
  try {
    await shows("Online: [ n1 n2 ]");
    let queries = 0;
    node.editStatus = (report) => ({ ...report, epochMs: report.epochMs + 1_000 * ++queries });
    await eventually(() => queries >= 2, "crm_mon has refreshed");
    node.setProperty("maintenance-mode", "true");
    await shows("Resource management is DISABLED");
    assert.equal(out.match(/Cluster Summary/g)?.length, 2, "the passing of time alone prints nothing");
  } finally {
    await node.stop();
  }
  await shows("Waiting until cluster is available");
  assert.equal(child.exitCode, null);
});
