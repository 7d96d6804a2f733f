// Tests which incarnations of n2 are accounted for, as n1 sees it. A clean leave covers only its own incarnation, and a
// fence or reboot covers all earlier ones. `earlier(2, n)` is the incarnation of n2 before n that may have left
// services running. `quorumState` takes the incarnation of each member, by node id.

import assert from "node:assert/strict";
import { test } from "node:test";
import { element } from "../../../../../runtime/kernel/cib/element.ts";
import type { Departure } from "../../../../../runtime/kernel/membership/view.ts";
import type { QuorumState } from "../../../../../runtime/kernel/messages.ts";
import { BOOT } from "../../../../../runtime/model/fencing/boots.ts";
import { OpenIncarnations } from "../../../../../runtime/services/controller/fencing/incarnations.ts";
import { INCARNATION, nodeStateUpdate } from "../../../../../runtime/services/controller/status/node-states.ts";

function quorumState(
  incarnations: Readonly<Record<number, number>>,
  departures: readonly Departure[] = [],
): QuorumState {
  const members = Object.entries(incarnations).map(([id, incarnation]) => ({
    id: Number(id),
    incarnation,
    featureLevel: 1,
    primaryNumber: 1,
    seniority: 1,
  }));
  return {
    view: { id: { number: 1, proposer: 1 }, members, departures },
    coordinator: 1,
    quorate: true,
    primary: true,
    established: true,
    primaryNumber: 1,
    votes: 2,
    expectedVotes: 2,
    reason: "",
    missing: [],
  };
}

test("a later incarnation that leaves does not account for the previous one", () => {
  const incarnations = new OpenIncarnations(1);
  incarnations.setQuorumState(quorumState({ 1: 1, 2: 1 }));
  assert.equal(incarnations.earlier(2, 2), 1);
  incarnations.setQuorumState(quorumState({ 1: 1 }, [{ id: 2, incarnation: 2, cause: "left" }]));
  assert.equal(incarnations.earlier(2, 3), 1, "incarnation 1 may still run something");
  incarnations.close(2, 2);
  assert.equal(incarnations.earlier(2, 3), undefined, "a fence has ended both");
});

function reporting(incarnation: number, boot: string) {
  const reported = { id: "2", in_ccm: "true", [INCARNATION]: `${incarnation}`, [BOOT]: `${incarnation}.${boot}` };
  return element("cib", {}, [element("status", {}, [element("node_state", reported)])]);
}

test("a reboot accounts for earlier incarnations; a process restart does not", () => {
  const comesBackOn = (boot: string) => {
    const incarnations = new OpenIncarnations(1);
    incarnations.setQuorumState(quorumState({ 1: 1, 2: 1 }));
    incarnations.cib(reporting(1, "machine.boot-1"));
    incarnations.cib(reporting(2, boot));
    return incarnations.earlier(2, 2);
  };
  assert.equal(comesBackOn("machine.boot-2"), undefined);
  assert.equal(comesBackOn("machine.boot-1"), 1);
  assert.equal(comesBackOn("other.boot-2"), 1, "the first machine may run on");
  assert.equal(comesBackOn(""), 1);
});

test("an incarnation that leaves accounts for itself", () => {
  const incarnations = new OpenIncarnations(1);
  incarnations.setQuorumState(quorumState({ 1: 1, 2: 1 }));
  incarnations.setQuorumState(quorumState({ 1: 1 }, [{ id: 2, incarnation: 1, cause: "left" }]));
  assert.equal(incarnations.earlier(2, 2), undefined);
});

test("a later incarnation that leaves before the fence does not make its node clean, and the lost one is recorded for the next coordinator", () => {
  const state = element("node_state", {
    id: "2",
    uname: "n2",
    in_ccm: "true",
    crmd: "online",
    join: "member",
    expected: "member",
    [INCARNATION]: "2",
  });
  const cib = element("cib", {}, [element("configuration"), element("status", {}, [state])]);
  const gone = quorumState({ 1: 1 }, [{ id: 2, incarnation: 2, cause: "left" }]);
  const node = { id: 2, name: "n2" };
  const withUnfenced = nodeStateUpdate(cib, node, gone, undefined, 1);
  assert.equal(withUnfenced.became, "unclean");
  const [edit] = withUnfenced.edits;
  assert(edit?.edit === "set");
  assert.equal(edit.attributes[INCARNATION], "1");
  assert.equal(nodeStateUpdate(cib, node, gone, undefined, undefined).became, "down");
});
