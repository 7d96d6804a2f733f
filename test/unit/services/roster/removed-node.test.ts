// A removed node that starts with its old files can hold nodes that missed the removal in its view, and so keep the
// cluster from its quorum.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import { emptyCib } from "../../../../runtime/kernel/cib/version.ts";
import { type Roster, rosterEdit } from "../../../../runtime/model/records/roster.ts";
import type { RosterReport } from "../../../../runtime/services/roster/contract.ts";
import { RosterService } from "../../../../runtime/services/roster/roster.ts";

const list = (...ids: number[]) =>
  ids.map((id) => ({ id, name: `n${id}`, links: [{ address: `192.0.2.${id}`, port: 7405 }] }));
const BEFORE: Roster = { version: 1, lastId: 4, nodes: list(1, 2, 3, 4), removed: [], unstarted: [], outdated: [] };
const REMOVED: Roster = { ...BEFORE, version: 2, nodes: list(1, 2, 3), removed: list(4) };

/** A node that is alone in its view. Returns its effects for a report from its host. */
function loneNode(self: number, file: number[], roster: Roster | undefined, { primary } = { primary: false }) {
  const edited = applyEdits(emptyCib(), roster === undefined ? [] : [rosterEdit(roster)]);
  assert.ok(edited.ok);
  const nodes = list(...file);
  const quorum = () => assert.fail("only a coordinator with quorum asks for that");
  const service = new RosterService(
    { self, nodes, runId: "r", quorum, workingCib: () => undefined, isFencing: () => false },
    edited.cib,
  );
  const members = [{ id: self, incarnation: 1, featureLevel: 5, primaryNumber: 1, seniority: 1 }];
  const view = { id: { number: 1, proposer: self }, members, departures: [] };
  const report = (input: RosterReport) => service.step({ type: "roster", ...input }, 0);
  report({
    report: "files",
    files: { nodes, quorum: { mode: "majority", acceptLoss: false }, key: "000000000000" },
    takesPeers: true,
  });
  service.step({ type: "standing", standing: { ...initialQuorumState(view, self), established: true, primary } }, 0);
  return report;
}

const NOTICE = { report: "removed", by: 1, era: 0, version: REMOVED.version } as const;
const ends = (effects: readonly { type: string }[]) => effects.some(({ type }) => type === "self-terminate");

test("a node without quorum notifies a removed node, with the version of its roster", () => {
  const effects = loneNode(1, [1, 2, 3], REMOVED)({ report: "removed-node-runs", node: 4 });
  assert.deepEqual(effects, [{ type: "roster", order: "notify-removed", node: 4, era: 0, version: 2 }]);
});

test("it does not while its file lists the node, because the removal may never have been committed", () => {
  assert.deepEqual(loneNode(1, [1, 2, 3, 4], REMOVED)({ report: "removed-node-runs", node: 4 }), []);
});

test("the removed node exits on that notice", () => {
  for (const roster of [BEFORE, REMOVED]) assert.ok(ends(loneNode(4, [1, 2, 3, 4], roster)(NOTICE)));
});

test("a node that may have been added again ignores it", () => {
  assert.ok(!ends(loneNode(4, [1, 2, 3, 4], { ...BEFORE, version: 3 })(NOTICE)), "its roster is newer");
  assert.ok(!ends(loneNode(4, [1, 2, 3, 4], undefined)(NOTICE)), "it is newly installed");
  const report = loneNode(4, [1, 2, 3, 4], BEFORE);
  report({ report: "announcement", announcement: { era: 0, version: 3, nodes: BEFORE.nodes } });
  assert.ok(!ends(report(NOTICE)), "a newer roster was announced");
});

test("a node outside the cluster reports once that it has learnt of other nodes", () => {
  const report = loneNode(1, [1, 2, 3, 4], BEFORE);
  // The events after an announcement of this version, with these nodes.
  const codes = (version: number, ...ids: number[]) =>
    report({ report: "announcement", announcement: { era: 0, version, nodes: list(...ids) } }).flatMap((effect) =>
      effect.type === "event" ? [effect.event.code] : [],
    );

  assert.deepEqual(codes(1, 1, 2, 3, 4), []);
  assert.deepEqual(codes(2, 1, 2, 3, 4, 5), ["nodes-changed"]);
  assert.deepEqual(codes(2, 1, 2, 3, 4, 5), []);
});

test("a primary view learns nodes only from a later era", () => {
  const report = loneNode(1, [1, 2, 3, 4], BEFORE, { primary: true });
  const learns = (era: number) =>
    report({ report: "announcement", announcement: { era, version: 2, nodes: list(1, 5) } }).some(
      (effect) => effect.type === "roster" && effect.order === "use-nodes",
    );

  assert.deepEqual([0, 102].map(learns), [false, true]);
});
