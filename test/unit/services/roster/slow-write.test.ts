// A node is removed and added again while a member still writes the removal to its file.
//
// `outdated: [{ node: 2, entries: [3] }]` means that the file of n2 has an outdated entry for n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import { FEATURE_LEVEL } from "../../../../runtime/kernel/release.ts";
import { quorumRequestEdit, rulesEdit } from "../../../../runtime/model/records/quorum.ts";
import { rosterEdit, rosterOf } from "../../../../runtime/model/records/roster.ts";
import { RosterService } from "../../../../runtime/services/roster/roster.ts";

const list = (...ids) => ids.map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));
const OUTDATED = { lastId: 3, unstarted: [], outdated: [{ node: 2, entries: [3] }] };
const REMOVED = { ...OUTDATED, version: 2, nodes: list(1, 2), removed: list(3) };
const ADDED = { ...OUTDATED, version: 3, nodes: list(1, 2, 3), removed: [] };

const RULES = { mode: "majority", acceptLoss: false } as const;
const RECORDS = [rulesEdit(RULES), quorumRequestEdit({ wanted: RULES, outdated: [], differing: [], unreported: [] })];

const cibOf = (roster) => applyEdits(emptyCib(), [rosterEdit(roster), ...RECORDS]).cib;
const filesOf = (...ids) => ({ nodes: list(...ids), quorum: RULES, key: "000000000000" });

/**
 * A member of the primary view of n1, the coordinator, and n2. `first` has its effects when that view is established.
 */
function member(self) {
  const nodes = list(1, 2, 3).map((node) => ({ ...node, votes: 1 }));
  const quorum = () => ({ nodes, mode: "majority", fencing: true, acceptLoss: false });
  const config = { self, nodes, runId: "r", quorum, workingCib: () => undefined, isFencing: () => false };
  const service = new RosterService(config, cibOf(REMOVED));
  const members = [1, 2].map((id) => ({
    id,
    incarnation: 1,
    featureLevel: FEATURE_LEVEL,
    primaryNumber: 1,
    seniority: 1,
  }));
  const view = { id: { number: 1, proposer: 1 }, members, departures: [] };
  const standing = { ...initialQuorumState(view, 1), established: true, primary: true };

  service.step({ type: "roster", report: "files", files: filesOf(1, 2, 3), takesPeers: true }, 0);
  return { service, first: service.step({ type: "standing", standing }, 0) };
}

test("the entry stays outdated until that write has landed, and is then written again", () => {
  const { service: coordinator, first: firstOfCoordinator } = member(1);
  const { service: slow, first } = member(2);
  const orders = (effects) => effects.filter(({ order }) => order === "write-nodes");
  /**
   * Delivers the messages among these effects to the coordinator. Returns the outdated entries in each roster that it
   * proposes.
   */
  const deliver = (from, effects) =>
    effects
      .filter(({ type }) => type === "send")
      .flatMap(({ message }) => coordinator.step({ ...message, from }, 0))
      .filter(({ type }) => type === "change")
      .map(({ request }) => rosterOf(applyEdits(cibOf(ADDED), request.edits).cib).outdated);
  // The host of n2 reports that it has written a file with these nodes.
  const written = (...ids) =>
    slow.step({ type: "roster", report: "files", order: "write-nodes", files: filesOf(...ids), takesPeers: true }, 0);
  assert.equal(orders(first).length, 1);

  const added = { type: "cib", cib: cibOf(ADDED) };
  assert.deepEqual(deliver(1, [...firstOfCoordinator, ...coordinator.step(added, 0)]), []);
  assert.deepEqual(deliver(2, [...first, ...slow.step(added, 0)]), []);

  assert.equal(orders(written(1, 2)).length, 1);
  assert.deepEqual(deliver(2, written(1, 2, 3)), [[]]);
});
