// Tests that successive coordinators agree on which restarted nodes have to be fenced, by the record `systole-open`.
// The controller runs on n1 (../harness.ts), and the test writes what another coordinator would. A boot is written
// INCARNATION.MACHINE.BOOT. No node reports its restart here, so a restart on the same boot calls for a fence.

import assert from "node:assert/strict";
import { test } from "node:test";
import { applyEdits } from "../../../../../runtime/kernel/cib/edits.ts";
import { element } from "../../../../../runtime/kernel/cib/element.ts";
import type { CibEdit } from "../../../../../runtime/kernel/messages.ts";
import { nodeState } from "../../../../../runtime/model/cib/status-section.ts";
import { BOOT } from "../../../../../runtime/model/fencing/boots.ts";
import { OPEN_INCARNATION } from "../../../../../runtime/model/status/nodes.ts";
import { DOWN, INCARNATION } from "../../../../../runtime/services/controller/status/node-states.ts";
import { Harness } from "../harness.ts";

const ALL = [1, 2, 3];
const ONLINE = { in_ccm: "true", crmd: "online", join: "member", expected: "member" };

function commit(harness: Harness, edit: CibEdit) {
  const edited = applyEdits(harness.cib, [edit]);
  assert(edited.ok);
  harness.cib = edited.cib;
  harness.give({ type: "cib", cib: harness.cib });
}

function putState(harness: Harness, id: number, attributes: Record<string, string>) {
  const state = element("node_state", { id: `${id}`, uname: `n${id}`, ...ONLINE, ...attributes });
  commit(harness, { edit: "put", parent: [{ name: "status" }], element: state });
}

/** A node joins with this incarnation. The state that it reports replaces the recorded one. */
function join(harness: Harness, id: number, incarnation: number, { coordinator = 1, boot = "a" } = {}) {
  harness.incarnations.set(id, incarnation);
  harness.view(ALL, { coordinator, established: false });
  putState(harness, id, { [INCARNATION]: `${incarnation}`, [BOOT]: `${incarnation}.machine.${boot}` });
  harness.view(ALL, { coordinator });
}

/** n3, as the coordinator, records that the first incarnation is unaccounted for. */
function recordUnclean(harness: Harness, id: number) {
  const unclean = { in_ccm: "false", crmd: "offline", join: "down" };
  const incarnations = { [INCARNATION]: "1", [BOOT]: "2.machine.a", [OPEN_INCARNATION]: "1.machine.a" };
  putState(harness, id, { ...unclean, ...incarnations });
}

function setFencing(harness: Harness, value: boolean) {
  const parent = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: "o" }];
  const pair = element("nvpair", { id: "fencing", name: "stonith-enabled", value: `${value}` });
  commit(harness, { edit: "put", parent, element: pair });
}

const attributesOf = (harness: Harness, id: number) => nodeState(harness.cib, `${id}`)?.attributes ?? {};
const isAdmitted = (harness: Harness, id: number) => attributesOf(harness, id)["in_ccm"] === "true";

test("the coordinator records the lost incarnation with its boot, again after each join", () => {
  const harness = new Harness();
  join(harness, 2, 1);
  assert.equal(attributesOf(harness, 2)[OPEN_INCARNATION], "1.machine.a");

  join(harness, 2, 2);
  assert.equal(isAdmitted(harness, 2), false);
  assert.equal(attributesOf(harness, 2)[OPEN_INCARNATION], "1.machine.a");
  assert.match(harness.events.findLast((text) => text.startsWith("n2 ")) ?? "", /restarted/);

  join(harness, 2, 3, { boot: "b" });
  assert.equal(isAdmitted(harness, 2), true);
  assert.equal(attributesOf(harness, 2)[OPEN_INCARNATION], "3.machine.b");
});

test("a coordinator that has never seen the lost incarnation admits the node only after a reboot", () => {
  const harness = new Harness();
  join(harness, 2, 2, { coordinator: 3 });
  recordUnclean(harness, 2);

  join(harness, 2, 2);
  assert.equal(isAdmitted(harness, 2), false);

  join(harness, 2, 3, { boot: "b" });
  assert.equal(isAdmitted(harness, 2), true);
});

test("a node that one coordinator has admitted is not fenced by the next", () => {
  const harness = new Harness();
  join(harness, 2, 1, { coordinator: 3 });
  join(harness, 2, 2, { coordinator: 3 });
  putState(harness, 2, { [INCARNATION]: "2", [BOOT]: "2.machine.a", [OPEN_INCARNATION]: "2.machine.a" });

  harness.view(ALL);
  assert.equal(isAdmitted(harness, 2), true);
});

test("an outdated record does not open an incarnation that has left cleanly", () => {
  const harness = new Harness();
  harness.view([1, 3], { coordinator: 3, departures: [{ id: 2, incarnation: 1, cause: "left" }] });
  putState(harness, 2, { [INCARNATION]: "1", [OPEN_INCARNATION]: "1.machine.a" });

  join(harness, 2, 2);
  assert.equal(isAdmitted(harness, 2), true);
});

/** n1 has restarted, and n3 is about to fence it. */
function awaitingFence() {
  const harness = new Harness();
  join(harness, 1, 2, { coordinator: 3 });
  recordUnclean(harness, 1);
  return harness;
}

test("a restarted node that becomes the coordinator keeps its own record, with the boot", () => {
  const harness = awaitingFence();

  join(harness, 1, 2);
  assert.equal(isAdmitted(harness, 1), false);
  assert.equal(attributesOf(harness, 1)[OPEN_INCARNATION], "1.machine.a");
});

test("a restarted node that is the last member does not cut its own power, also when the others return", () => {
  const harness = awaitingFence();

  harness.view([1]);
  assert.equal(isAdmitted(harness, 1), true);

  harness.view(ALL);
  assert.equal(isAdmitted(harness, 1), true);
});

test("a restarted node that another coordinator has admitted does not fence itself when it takes over", () => {
  const harness = awaitingFence();
  putState(harness, 1, { [INCARNATION]: "2", [BOOT]: "2.machine.a", [OPEN_INCARNATION]: "2.machine.a" });

  harness.view(ALL);
  assert.equal(isAdmitted(harness, 1), true);
});

test("a node that has restarted while fencing was off is not fenced when it is turned on", () => {
  const harness = new Harness();
  setFencing(harness, false);
  join(harness, 2, 1);
  join(harness, 2, 2);

  setFencing(harness, true);
  assert.equal(isAdmitted(harness, 2), true);
});

test("a node that was admitted by a confirmation is fenced after its next crash", () => {
  const harness = new Harness();
  join(harness, 2, 1);
  join(harness, 2, 2);
  harness.give({ type: "request", from: 1, request: { id: "r", request: "fence-confirm", node: "n2", who: "root" } });
  assert.equal(isAdmitted(harness, 2), true);

  join(harness, 2, 3);
  assert.equal(isAdmitted(harness, 2), false);
});

test("a node that returns with a lower incarnation than the recorded one is fenced after its next crash", () => {
  const harness = new Harness();
  putState(harness, 2, { [INCARNATION]: "100", [OPEN_INCARNATION]: "100.machine.a" });
  join(harness, 2, 5);
  assert.equal(isAdmitted(harness, 2), true);

  join(harness, 2, 6);
  assert.equal(isAdmitted(harness, 2), false);
});

test("a node that was falsely reported as off is fenced after its next crash, also by another coordinator", () => {
  const harness = new Harness();
  join(harness, 2, 1, { coordinator: 3 });
  putState(harness, 2, { ...DOWN, [INCARNATION]: "1" });
  putState(harness, 2, { [INCARNATION]: "1", [OPEN_INCARNATION]: "1.machine.a" });

  join(harness, 2, 2);
  assert.equal(isAdmitted(harness, 2), false);
});
