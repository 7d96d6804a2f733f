// Tests when the last survivor of a two-node cluster resumes alone after a restart. `state(1, [1])` is node 1, whose
// last promise names only itself.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import type { View } from "../../../../runtime/kernel/membership/view.ts";
import type { QuorumConfig } from "../../../../runtime/kernel/quorum/types.ts";
import type { VoterState } from "../../../../runtime/kernel/quorum/verdict.ts";
import { evaluateQuorum } from "../../../../runtime/kernel/quorum/votes.ts";
import { quorumUnder } from "../../../../runtime/services/validation.ts";

const SETTINGS = {
  nodes: [1, 2].map((id) => ({ id, name: `n${id}`, votes: 1 })),
  mode: "fence" as const,
  acceptLoss: false,
};
const TWO: QuorumConfig = { ...SETTINGS, fencing: true };

/** A view of nodes that have just started. */
function view(ids: readonly number[], more: Partial<View> = {}): View {
  const members = ids.map((id) => ({ id, incarnation: 8, featureLevel: 6, primaryNumber: 4, seniority: 0 }));
  return { id: { number: 1, proposer: 1 }, members, departures: [], ...more };
}

function state(id: number, promised: readonly number[], more: Partial<VoterState> = {}): VoterState {
  const promisedMembers = promised.map((member) => ({ id: member, incarnation: 7 }));
  return { id, incarnation: 8, promisedPrimary: 4, promisedMembers, intact: true, fenced: [], ...more };
}

/** What the view does: it is "primary", has quorum and "fences" the peer first, or "waits" without quorum. */
function stage(config: QuorumConfig, among: View, ...states: readonly VoterState[]): string {
  const { quorate, primary } = evaluateQuorum(config, among, states);
  return primary ? "primary" : quorate ? "fences" : "waits";
}

test("the last survivor has quorum, and is primary once its peer is fenced or has come and left", () => {
  const departed = (cause: "left" | "silent") => view([1], { departures: [{ id: 2, incarnation: 9, cause }] });

  assert.equal(stage(TWO, view([1]), state(1, [1])), "fences");
  assert.equal(stage(TWO, departed("silent"), state(1, [1])), "fences");
  assert.equal(stage(TWO, departed("left"), state(1, [1])), "primary");
  assert.equal(stage(TWO, view([1]), state(1, [1], { fenced: [{ id: 2, incarnation: 0 }] })), "primary");
});

test("a store proves nothing if its last view had both nodes, or if it is damaged or restored", () => {
  const fenced = [{ id: 2, incarnation: 7 }];
  for (const own of [state(1, [1, 2], { fenced }), state(1, [1], { intact: false }), state(1, []), state(1, [2])]) {
    const { quorate, advisesRecovery } = evaluateQuorum(TWO, view([1]), [own]);
    assert.deepEqual([quorate, advisesRecovery], [false, true]);
  }
});

test("it waits without fencing, with an explicit waitForAll, for a removed peer, and if the engine sees no quorum", () => {
  const nodes = TWO.nodes.map((node) => ({ ...node, isRemoved: node.id === 2 }));
  for (const change of [{ fencing: false }, { waitForAll: true }, { nodes }])
    assert.equal(stage({ ...TWO, ...change }, view([1]), state(1, [1])), "waits");
  assert.equal(stage(TWO, view([1], { backendQuorate: false }), state(1, [1])), "waits");
});

test("it waits for a peer that may be down on purpose, or may run services on purpose", () => {
  const pair = (name: string, value: string) => `<nvpair id="pair" name="${name}" value="${value}"/>`;
  const stageWith = ({ set = "options", property = "", own = "", peer = "" }) => {
    const node = (id: number, content: string) =>
      `<node id="${id}" uname="n${id}"><instance_attributes id="nodes-${id}">${content}</instance_attributes></node>`;
    const cib = parseXml(`<cib><configuration>
      <crm_config><cluster_property_set id="${set}">${property}</cluster_property_set></crm_config>
      <nodes>${node(1, own)}${node(2, peer)}</nodes>
      <resources><primitive id="plug" class="stonith" type="systole:dummy"/></resources>
    </configuration><status/></cib>`);
    return stage(quorumUnder(cib, SETTINGS), view([1]), state(1, [1]));
  };

  assert.equal(stageWith({}), "fences");
  assert.equal(stageWith({ own: pair("systole-kept-state", "{}") }), "fences");
  assert.equal(stageWith({ peer: pair("systole-kept-state", "{}") }), "waits");
  assert.equal(stageWith({ peer: pair("maintenance", "true") }), "waits");
  assert.equal(stageWith({ property: pair("maintenance-mode", "true") }), "waits");
  assert.equal(stageWith({ property: pair("startup-fencing", "false") }), "waits");
  assert.equal(stageWith({ set: "systole-cluster-stop" }), "waits");
});

test("it starts beside a peer that has lost its store", () => {
  const blank = state(2, [], { intact: false, promisedPrimary: 0 });

  assert.equal(stage(TWO, view([1, 2]), state(1, [1]), blank), "primary");
  assert.equal(stage(TWO, view([1, 2]), state(1, [1, 2]), blank), "waits");
});
