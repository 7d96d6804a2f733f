// Compares the output of our crm_mon and crm_resource with Debian's, on a sample of the reference cases (`npm run soak
// -- output` runs all). Also validates crm_mon's XML against Pacemaker's schema.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { requires } from "../lab/requires.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../reference-cases.ts";
import { FakeNode, NOON_EPOCH_MS } from "../unit/cli/fake-node.ts";
import { callTool } from "../unit/pacemaker-tools/call-tool.ts";
import { CALLS, caseNames, judgeCase, REFUSED, sample, UNEXPLAINED } from "./output-judge/judge.ts";

const SCHEMA = "/usr/share/pacemaker/api/api-result.rng";
const SAMPLE_SIZE = 8;
/** Between them: bundles, guests, failures, fail counts, tickets, bans and stop-all-resources. */
const RICH_CASES = ["bundle-order-fencing", "bug-cl-5247", "ticket-clone-14", "stop-all-resources"];

const skip = skipReferenceCases || requires({ [SCHEMA]: "pacemaker-cli-utils", xmllint: "libxml2-utils" });

test("the output equals that of Debian's tools, apart from the listed differences", { skip }, async () => {
  let compared = 0;
  for (const name of [...RICH_CASES, ...sample(caseNames(), "output", SAMPLE_SIZE)]) {
    for (const { call, outcome, outputs } of await judgeCase(name, CALLS)) {
      if (outcome === UNEXPLAINED) assert.equal(outputs?.ours, outputs?.debian, `${call} on ${name}`);
      if (outcome !== REFUSED) compared += 1;
    }
  }
  assert.ok(compared > SAMPLE_SIZE * CALLS.length, `only ${compared} outputs were compared`);
});

test("the XML is valid: of files, of a node with a fence history, and of a failure", { skip }, async (t) => {
  const node = await FakeNode.start();
  t.after(() => node.stop());
  node.fences = [
    ...node.fences,
    { target: "n2", action: "reboot", state: "failed", epochMs: NOON_EPOCH_MS, text: "No <route>" },
    { target: "n2", action: "reboot", state: "pending", epochMs: NOON_EPOCH_MS + 1 },
  ];
  const files = RICH_CASES.map((name) => ({ CIB_file: join(REFERENCE_CASES, "cts", `${name}.xml`) }));
  for (const env of [...files, { SYSTOLE_SOCKET: node.socket }, {}]) {
    const { out } = await callTool("crm_mon", ["--output-as=xml"], { env });
    const check = spawnSync("xmllint", ["--noout", "--relaxng", SCHEMA, "-"], { input: out, encoding: "utf8" });
    assert.equal(check.status, 0, `${check.stderr}${out}`);
  }
});
