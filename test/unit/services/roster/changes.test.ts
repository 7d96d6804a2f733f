// Tests the roster's rules: what commands and files may change, which nodes a node talks to, and the phases of a key
// change.
//
// The roster is the replicated list of the cluster's nodes. Each member also has a list in its configuration file. A
// function that changes nothing returns the same roster object.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { initialQuorumState } from "../../../../runtime/kernel/cib/formation.ts";
import type { CibEdit } from "../../../../runtime/kernel/messages.ts";
import { nodeState } from "../../../../runtime/model/cib/status-section.ts";
import { type KeyChange, type Roster, rosterEdit, rosterOf } from "../../../../runtime/model/records/roster.ts";
import { DOWN } from "../../../../runtime/services/controller/status/node-states.ts";
import { admissionEdits, admittedNodes } from "../../../../runtime/services/roster/admission.ts";
import type { Refusal, RosterCommand } from "../../../../runtime/services/roster/contract.ts";
import { commandedChange } from "../../../../runtime/services/roster/coordinator.ts";
import { beginKeyChange, keyOrder, nextPhase } from "../../../../runtime/services/roster/key-changes.ts";
import {
  addNode,
  firstRoster,
  followFiles,
  markDifferingLists,
  removeNode,
} from "../../../../runtime/services/roster/node-changes.ts";
import { entriesToWrite, ownNodes } from "../../../../runtime/services/roster/own-list.ts";
import { RETRY_MS, RosterService } from "../../../../runtime/services/roster/roster.ts";

const node = (id: number, name = `n${id}`) => ({ id, name, links: [{ address: `192.0.2.${id}`, port: 7405 }] });
const list = (...ids: number[]) => ids.map((id) => node(id));
const idsOf = (nodes: readonly { id: number }[]) => nodes.map(({ id }) => id);
const LOST = { in_ccm: "false", expected: "member" };

/** A CIB that lists these nodes, with a node state for some. */
function cibOf(listed: number[], states: Record<number, Record<string, string>> = {}) {
  const nodes = listed.map((id) => element("node", { id: `${id}`, uname: `n${id}` }));
  const status = Object.entries(states).map(([id, attributes]) => element("node_state", { id, ...attributes }));
  const configuration = element("configuration", {}, [element("crm_config"), element("nodes", {}, nodes)]);
  return element("cib", {}, [configuration, element("status", {}, status)]);
}

/** What the coordinator knows. `files` has the members, each with the node ids in its file. */
function factsOf(cib: Element, files: Record<number, number[]>) {
  const lists = new Map(Object.entries(files).map(([id, ids]) => [Number(id), list(...ids)]));
  return { cib, members: [...lists.keys()], files: lists, expectedVotes: undefined };
}

function accepted<Result extends object>(result: Result | Refusal): Result {
  if ("refused" in result) assert.fail(result.refused);
  return result;
}

function edited(cib: Element, edits: readonly CibEdit[]) {
  const result = applyEdits(cib, edits);
  assert.ok(result.ok);
  return result.cib;
}

const ALL = [1, 2, 3, 4];
const FOUR = firstRoster(factsOf(cibOf(ALL), { 1: ALL }));
const FOUR_IS_DOWN = cibOf(ALL, { 4: DOWN });
/** n4 was removed while n1 was away. */
const REMOVED = accepted(removeNode(FOUR, "n4", factsOf(FOUR_IS_DOWN, { 2: ALL, 3: ALL })));
/** Adds a node by name, with the address 192.0.2.`id`. The roster chooses its node id. */
const add = (roster: Roster, name: string, id: number, cib = cibOf([1, 2, 3])) =>
  addNode(roster, { command: "add", node: { name, links: node(id).links } }, factsOf(cib, { 1: [1, 2, 3] }));

const VOTING = {
  cib: element("cib"),
  quorum: { nodes: [], mode: "majority", fencing: true, acceptLoss: false },
  view: { id: { number: 1, proposer: 1 }, members: [], departures: [] },
} as const;

test("the first roster leaves out a node that only an old file lists", () => {
  const files = { 1: ALL, 2: [1, 2, 3] };
  assert.deepEqual(idsOf(firstRoster(factsOf(cibOf([1, 2, 3]), files)).nodes), [1, 2, 3]);
  assert.deepEqual(idsOf(firstRoster(factsOf(cibOf(ALL), files)).nodes), ALL);
});

test("an id stays with its name", () => {
  assert.deepEqual(idsOf(accepted(add(REMOVED, "other", 4)).nodes), [1, 2, 3, 5]);
  assert.deepEqual(idsOf(accepted(add(REMOVED, "n4", 9)).nodes), ALL);
  const named = { command: "add", node: node(4, "other") } as const;
  assert.ok("refused" in addNode(REMOVED, named, factsOf(cibOf([]), { 1: [1] })));
  const settled = { ...REMOVED, outdated: [] };
  const facts = { ...factsOf(cibOf([]), { 1: [] }), files: new Map([[1, [...list(1, 2, 3), node(4, "other")]]]) };
  assert.equal(followFiles(settled, facts), settled);
});

test("only a node that is new to the cluster counts as down without having been seen", () => {
  assert.deepEqual(accepted(add(FOUR, "n5", 5)).unstarted, [5]);
  assert.equal(add(FOUR, "n4", 4), FOUR);
  assert.deepEqual(accepted(add(FOUR, "n5", 5, cibOf([...ALL, 5]))).unstarted, [], "the CIB knew it before");
});

test("a node is removed only when it is known to be down, by a command and by the files", () => {
  const without = { 1: [1, 2, 3], 2: [1, 2, 3], 3: [1, 2, 3] };
  for (const cib of [cibOf(ALL), cibOf(ALL, { 4: LOST })]) {
    assert.ok("refused" in removeNode(FOUR, "n4", factsOf(cib, without)));
    assert.equal(followFiles(FOUR, factsOf(cib, without)), FOUR);
  }
  assert.deepEqual(idsOf(followFiles(FOUR, factsOf(FOUR_IS_DOWN, without)).nodes), [1, 2, 3]);
});

test("a name that differs only in case from one in the roster or the CIB is not added, by a command or by the files", () => {
  assert.ok("refused" in add(FOUR, "N4", 5));
  assert.ok("refused" in add(FOUR, "N7", 5, cibOf([...ALL, 7])));
  accepted(add(REMOVED, "N4", 5));
  const follow = (...nodes: Roster["nodes"]) =>
    followFiles(FOUR, { ...factsOf(FOUR_IS_DOWN, { 1: ALL }), files: new Map([[1, [...list(1, 2, 3), ...nodes]]]) });
  assert.equal(follow(node(4), node(5, "N2")), FOUR);
  assert.equal(follow(node(4), node(5), node(6, "N5")), FOUR);
  assert.equal(follow(node(4, "N2")), FOUR);
  assert.equal(follow(node(4, "N4")).nodes[3]?.name, "N4");
});

test("a node that has never started is removed even if the CIB has no state for it", () => {
  const roster = { ...FOUR, nodes: [...FOUR.nodes, node(5, "N2")], unstarted: [5] };
  assert.deepEqual(idsOf(accepted(removeNode(roster, "N2", factsOf(cibOf(ALL), { 1: ALL, 2: ALL }))).nodes), ALL);
  assert.ok("refused" in removeNode(roster, "N2", factsOf(cibOf(ALL, { 5: LOST }), { 1: ALL, 2: ALL })));
});

test("a file with other nodes or votes is marked until it agrees, unless a command has outdated it", () => {
  const files = [list(...ALL), list(1, 2, 3), [...list(1, 2, 3), { ...node(4), votes: 3 }]];
  const marked = markDifferingLists(FOUR, new Map(files.map((file, index) => [index + 1, file])));

  assert.deepEqual(marked.differingLists, [2, 3]);
  assert.deepEqual(markDifferingLists(marked, new Map([[2, list(...ALL)]])).differingLists, [3]);
  assert.equal(markDifferingLists(REMOVED, new Map([[1, list(...ALL)]])), REMOVED);
});

test("files change the roster only when all members agree", () => {
  const five = [...ALL, 5];
  assert.equal(followFiles(FOUR, factsOf(FOUR_IS_DOWN, { 1: five, 2: five, 3: ALL })), FOUR);
  assert.equal(followFiles(FOUR, factsOf(FOUR_IS_DOWN, { 1: [1, 2, 3], 2: ALL })), FOUR);
  const next = followFiles(FOUR, factsOf(FOUR_IS_DOWN, { 1: five, 2: five, 3: five }));
  assert.deepEqual([idsOf(next.nodes), next.unstarted], [five, [5]]);
});

test("old files do not take a command back, even where all members have them", () => {
  assert.equal(followFiles(REMOVED, factsOf(cibOf([1, 2, 3]), { 1: ALL, 2: ALL })), REMOVED);
  const written = followFiles(REMOVED, factsOf(cibOf([1, 2, 3]), { 2: [1, 2, 3], 3: [1, 2, 3] }));
  assert.deepEqual(written.outdated, [{ node: 1, entries: [4] }]);
});

test("a node talks to the nodes of file, roster and announcement, and drops one only by a committed removal", () => {
  const sources = { self: 1, file: list(...ALL), roster: REMOVED, era: 0, announced: undefined, takesPeers: true };
  assert.deepEqual(idsOf(ownNodes({ ...sources, isCommitted: false })), ALL);
  assert.deepEqual(entriesToWrite({ ...sources, isCommitted: false }), []);
  assert.deepEqual(idsOf(ownNodes({ ...sources, isCommitted: true })), [1, 2, 3]);
  assert.deepEqual(entriesToWrite({ ...sources, isCommitted: true }), [4]);

  const behind = { ...sources, file: list(1, 2), roster: FOUR, isCommitted: false };
  const moved = { ...node(2), links: node(9).links };
  const nodes = [moved, node(5)];
  assert.deepEqual(idsOf(ownNodes(behind)), ALL);
  assert.deepEqual(idsOf(ownNodes({ ...behind, takesPeers: false, announced: { era: 0, version: 2, nodes } })), ALL);
  assert.deepEqual(ownNodes({ ...behind, announced: { era: 0, version: 2, nodes } })[1]?.links, moved.links);
  assert.deepEqual(ownNodes({ ...behind, announced: { era: 0, version: 1, nodes } })[1]?.links, node(2).links);
});

test("the controller plans nothing for a removed node, and nothing on a new one before the log says that it has started", () => {
  const roster = accepted(add(REMOVED, "n5", 5));
  const known = list(...ALL, 5);
  const before = edited(cibOf(ALL, { 4: DOWN }), [rosterEdit(roster)]);
  assert.deepEqual(rosterOf(before), roster);
  assert.deepEqual(idsOf(admittedNodes(before, known)), [1, 2, 3]);
  const after = edited(before, admissionEdits(before, known));
  const listed = after.children[0]?.children[1]?.children.map(({ attributes }) => attributes["id"]);
  assert.deepEqual(listed, ["1", "2", "3", "5"]);
  assert.deepEqual([nodeState(after, "4"), nodeState(after, "5")?.attributes["expected"]], [undefined, "down"]);
  assert.deepEqual(admissionEdits(after, known), []);
});

/** The fingerprints of two cluster keys. */
const [OLD, NEW] = ["000000000000", "111111111111"];
const RULES = { mode: "majority", acceptLoss: false } as const;
/** The files of the members n1, n2 and so on. Each has the key in use, and perhaps a second key that it accepts. */
const keysOf = (...keys: [string, string?][]) =>
  new Map(
    keys.map(([key, otherKey], at) => [at + 1, { nodes: [], quorum: RULES, key, ...(otherKey && { otherKey }) }]),
  );
const changeIn = (phase: KeyChange["phase"], generated = true) => ({ fingerprint: NEW, phase, generated });

test("a key change advances only when every node is through the phase, and rolls back only before any node may use the key", () => {
  const next = (phase: KeyChange["phase"], keys: ReturnType<typeof keysOf>, isOverdue = false) =>
    nextPhase(changeIn(phase), REMOVED, keys, isOverdue);
  assert.equal(next("learn", keysOf([OLD, NEW], [OLD, NEW], [OLD])), "learn");
  assert.equal(next("learn", keysOf([OLD, NEW], [OLD, NEW], [OLD]), true), "dropped");
  assert.equal(next("learn", keysOf([OLD, NEW], [OLD, NEW])), "dropped");
  assert.equal(next("learn", keysOf([OLD, NEW], [OLD, NEW], [OLD, NEW])), "use");
  assert.equal(next("use", keysOf([NEW, OLD], [NEW, OLD]), true), "use");
  assert.equal(next("use", keysOf([NEW, OLD], [NEW, OLD], [OLD, NEW])), "use");
  assert.equal(next("use", keysOf([NEW, OLD], [NEW, OLD], [NEW, OLD])), "forget");
  assert.equal(next("forget", keysOf([NEW], [NEW])), "forget");
  assert.equal(next("forget", keysOf([NEW], [NEW], [NEW])), "done");
});

test("a rollback deletes a generated key, never one that an administrator brought", () => {
  const files = { nodes: [], quorum: RULES, key: OLD, otherKey: NEW };
  assert.deepEqual(keyOrder(changeIn("dropped"), files), { order: "key", step: "drop", fingerprint: NEW });
  assert.equal(keyOrder(changeIn("dropped", false), files), undefined);
  const command = { command: "change-key", fingerprint: "222222222222", generated: true } as const;
  assert.ok("refused" in beginKeyChange({ change: changeIn("dropped") }, command, [], [files]));
  assert.equal(accepted(beginKeyChange({ invitation: "a" }, command, [], [])).invitation, undefined);
});

test("the key does not change while a member's file lists a node that is yet to come", () => {
  const command = { command: "change-key", fingerprint: NEW, generated: true } as const;
  const decide = (first: number[]) =>
    commandedChange(command, {
      roster: FOUR,
      keys: {},
      facts: factsOf(cibOf(ALL), { 1: first, 2: ALL, 3: ALL, 4: ALL }),
      files: new Map(),
      voting: VOTING,
      takesPeers: true,
      isKeyOverdue: false,
      isFencing: () => false,
    });
  assert.ok("edits" in decide(ALL));
  assert.ok("refused" in decide([...ALL, 5]));
});

test("every member announces the list to a node outside of the view, which may not know the coordinator", () => {
  const nodes = list(...ALL).map((one) => ({ ...one, votes: 1 }));
  const modes = { mode: "majority" as const, fencing: true, acceptLoss: false };
  const config = {
    self: 2,
    nodes,
    runId: "run",
    quorum: () => ({ nodes, ...modes }),
    workingCib: () => undefined,
    isFencing: () => false,
  };
  const service = new RosterService(config, edited(cibOf(ALL), [rosterEdit(FOUR)]));
  const members = [1, 2, 3].map((id) => ({ id, incarnation: 1, featureLevel: 5, primaryNumber: 1, seniority: 1 }));
  const view = { id: { number: 1, proposer: 1 }, members, departures: [] };
  service.step(
    { type: "roster", report: "files", files: { nodes: list(...ALL), quorum: RULES, key: OLD }, takesPeers: true },
    0,
  );
  service.step({ type: "standing", standing: { ...initialQuorumState(view, 1), established: true } }, 0);
  assert.deepEqual(service.step({ type: "tick" }, RETRY_MS), [
    { type: "roster", order: "announce", announcement: { era: 0, version: 1, nodes: FOUR.nodes }, to: [4] },
  ]);
});

test("neither a command nor the files leave the roster without votes", () => {
  const voteless = (id: number) => ({ ...node(id), votes: 0 });
  const roster: Roster = { ...FOUR, nodes: [node(1), voteless(2)] };
  const decide = (command: RosterCommand, members: number[]) =>
    commandedChange(command, {
      roster,
      keys: {},
      facts: { ...factsOf(cibOf([1, 2], { 1: DOWN }), {}), members },
      files: new Map(),
      voting: VOTING,
      takesPeers: true,
      isKeyOverdue: false,
      isFencing: () => false,
    });
  assert.ok("refused" in decide({ command: "add", node: voteless(1) }, [1, 2]));
  assert.ok("refused" in decide({ command: "remove", node: "n1" }, [1, 2]));
  assert.ok("refused" in decide({ command: "remove", node: "n1" }, [2]));
  assert.ok("edits" in decide({ command: "add", node: { ...node(2), votes: 1 } }, [1, 2]));

  // Each file has a vote, but they agree only on the node that loses its own.
  const files = new Map([
    [1, [voteless(1), node(2)]],
    [2, [voteless(1), { ...node(2), votes: 2 }]],
  ]);
  assert.equal(followFiles(roster, { cib: cibOf([1, 2]), members: [1, 2], files, expectedVotes: undefined }), roster);
});

test("a member cannot get the name of a remote node", () => {
  const cib = parseXml(
    '<cib><configuration><nodes/><resources><primitive id="far" class="ocf" provider="pacemaker" type="remote"/></resources></configuration></cib>',
  );
  assert.ok("refused" in add(REMOVED, "Far", 9, cib));
  assert.ok(!("refused" in add(REMOVED, "near", 9, cib)));
});

test("a node that was removed without its vote rewrites its own entry when it is added again", () => {
  const file = [node(1), { ...node(2), votes: 0 }];
  const roster = { version: 3, lastId: 2, nodes: list(1), removed: file.slice(1), unstarted: [], outdated: [] };
  const added = accepted(addNode(roster, { command: "add", node: node(2) }, factsOf(cibOf([1]), { 1: [1] })));

  assert.deepEqual(entriesToWrite({ self: 2, file, roster: added, isCommitted: true, takesPeers: true }), [2]);
});
