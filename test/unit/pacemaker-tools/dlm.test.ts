// Tests when dlm_stonith lets DLM recover, and which node it takes for Corosync's id.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { DlmFence, nodeOfCorosyncId } from "../../../runtime/pacemaker-tools/fencing/dlm.ts";
import type { FenceRecord } from "../../../runtime/services/fencer/types.ts";
import { callTool } from "./call-tool.ts";
import { reportOf } from "./reports.ts";

const FAILED_MS = 1_000_000;
const HOUR_MS = 3_600_000;
const STATES = {
  online: 'in_ccm="true" expected="member"',
  lost: 'in_ccm="false" expected="member"',
  down: 'in_ccm="false" expected="down"',
};

/** A status in which n2 has this state. Each of `records` overrides a successful fence of n2 at FAILED_MS. */
function report(state: keyof typeof STATES, records: readonly Partial<FenceRecord>[] = [], primary = true) {
  const members = state === "online" ? [1, 2] : [1];
  return reportOf(members, primary, {
    cib: parseXml(`<cib><status><node_state id="2" ${STATES[state]}/></status></cib>`),
    fencingHistory: records.map((one) => ({ target: "n2", action: "off", state: "done", epochMs: FAILED_MS, ...one })),
  });
}

/** A request to fence n2, which DLM lost at FAILED_MS. The second argument of `next` is the time since the request. */
const begin = () => new DlmFence("n2", FAILED_MS, 0);

test("a node that was fenced after its failure is not fenced again, even if it is back", () => {
  assert.equal(begin().next(report("down", [{}]), 0), "fenced");
  assert.equal(begin().next(report("online", [{ epochMs: FAILED_MS - 9, durationMs: 9 }]), HOUR_MS), "fenced");
});

test("nothing but a successful fence of this node after its failure counts", () => {
  const others = [{ epochMs: FAILED_MS - 1 }, { state: "failed" }, { state: "pending" }, { action: "on" }] as const;
  for (const record of [...others, { target: "n3" }]) assert.equal(begin().next(report("down", [record]), 0), "wait");
});

test("a lost node is left to the cluster's own fence, and no earlier fence stands in for that", () => {
  const fence = begin();
  assert.equal(fence.next(report("lost", [{}]), HOUR_MS), "wait");
  assert.equal(fence.next(report("down", [{}, { epochMs: FAILED_MS + 1 }]), HOUR_MS), "fenced");
});

test("a lost node that the cluster does not fence, as in maintenance, is fenced on request", () => {
  const fence = begin();
  assert.equal(fence.next(report("lost"), 0), "wait");
  assert.equal(fence.next(report("lost"), 30_000), "wait");
  assert.equal(fence.next(report("lost"), HOUR_MS), "request");
});

test("a fence that ends during the wait counts although the coordinator's clock is behind; old history does not", () => {
  const fence = begin();
  assert.equal(fence.next(report("lost"), 0), "wait");
  assert.equal(fence.next(report("down", [{ epochMs: FAILED_MS - 600_000 }]), 1), "wait");
  assert.equal(fence.next(report("down", [{ epochMs: FAILED_MS - 5_000 }]), 2), "fenced");
});

test("a node that only DLM has lost is fenced on request, after a while and only with quorum", () => {
  for (const state of ["online", "down"] as const) {
    const fence = begin();
    assert.equal(fence.next(report(state), 0), "wait");
    assert.equal(fence.next(report(state, [], false), HOUR_MS), "wait");
    assert.equal(fence.next(report(state), HOUR_MS), "request");
    assert.equal(fence.next(report(state), HOUR_MS + 1), "wait");
  }
});

test("Corosync's ids are resolved by name or address, never by number", () => {
  const listed = [
    { id: 1, name: "N2", addresses: ["192.0.2.1"] },
    { id: 2, name: undefined, addresses: ["192.0.2.1"] },
    { id: 3, name: "other", addresses: ["192.0.2.2"] },
  ];
  const names = [1, 2, 3, 4].map((id) => nodeOfCorosyncId(reportOf([1], true), listed, id));
  assert.deepEqual(names, ["n2", "n1", undefined, undefined]);
});

test("a request without a node or a time fails", async () => {
  for (const input of ["", "node=2\n", "node=0\nfail_time=5\n", "node=2x\nfail_time=5\n", "fail_time=5\nxnode=2\n"])
    assert.equal((await callTool("dlm_stonith", [], { input })).code, 64, input);
});
