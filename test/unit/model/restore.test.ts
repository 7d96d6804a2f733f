// Tests the store that `systole restore` builds from a backup and from the node's present store, if there is one.
//
// Safety state is what the cluster records for itself in the configuration, such as the votes, the plugin lock, and the
// mark of a node that was cut off from its storage.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import { childNamed, sameElement } from "../../../runtime/kernel/cib/element.ts";
import { documentAfter } from "../../../runtime/kernel/cib/history.ts";
import { compareLogs } from "../../../runtime/kernel/cib/log.ts";
import type { LogSnapshot } from "../../../runtime/kernel/messages.ts";
import { KEPT_STATE } from "../../../runtime/model/records/node-records.ts";
import { rosterEdit, rosterOf } from "../../../runtime/model/records/roster.ts";
import { safetyRecords } from "../../../runtime/model/records/safety-state.ts";
import { sharedRecordRemovals } from "../../../runtime/model/records/shared-record.ts";
import { restoredSnapshot } from "../../../runtime/model/restore.ts";

const LOCK = "systole-plugin-resource-agent-mine";

/**
 * A store with one service (or none), some properties and some attributes of n3. `primary` is the number of its primary
 * view: the higher, the newer the store.
 */
function store(primary: number, service: string | undefined, properties: object, ofN3: object): LogSnapshot {
  const pairs = (values: object) =>
    Object.entries(values)
      .map(([name, value]) => `<nvpair id="p-${name}" name="${name}" value="${value}"/>`)
      .join("");
  const resources =
    service === undefined ? "" : `<primitive id="${service}" class="ocf" provider="systole" type="dummy"/>`;
  const cib = parseXml(
    `<cib admin_epoch="0" epoch="${primary * 10}" num_updates="0"><configuration><crm_config><cluster_property_set id="o">${pairs(properties)}</cluster_property_set></crm_config><nodes><node id="3" uname="n3"><instance_attributes id="a">${pairs(ofN3)}</instance_attributes></node></nodes><resources>${resources}</resources></configuration></cib>`,
  );
  const numbers = { primaryNumber: primary, index: primary * 10, adoptedPrimary: primary, promisedPrimary: primary };
  const position = { ...numbers, promisedMembers: [{ id: 3, incarnation: 1 }], intact: true, empty: false };
  return { cib, position, recentRequests: [], history: [] };
}

const records = ({ cib }: LogSnapshot) =>
  Object.fromEntries(safetyRecords(cib).map(({ name, pair }) => [name, pair.attributes["value"]]));

const BACKUP = store(2, "old", { [LOCK]: "a", "systole-voters": "3:1" }, { "systole-watchdog": "15000" });
const NEWER = store(5, "new", { [LOCK]: "b", "systole-voters": "1:1 3:1" }, { "systole-cut-off": "4" });

test("a newer store keeps its safety state, and gets the rest from the backup", () => {
  const restored = restoredSnapshot(BACKUP, NEWER);
  assert.deepEqual(records(restored), records(NEWER));
  const resources = childNamed(childNamed(restored.cib, "configuration"), "resources");
  assert.deepEqual(
    resources?.children.map(({ attributes }) => attributes["id"]),
    ["old"],
  );
});

test("an empty cluster gets the plugin lock, the votes and the cut-off marks, but no watchdog promise", () => {
  assert.deepEqual(records(restoredSnapshot(BACKUP, undefined)), { [LOCK]: "a", "systole-voters": "3:1" });
  assert.deepEqual(records(restoredSnapshot(BACKUP, store(9, undefined, {}, {}))), {
    [LOCK]: "a",
    "systole-voters": "3:1",
  });
  assert.deepEqual(records(restoredSnapshot(NEWER, undefined)), records(NEWER));
});

test("a store that is older than the backup keeps only its restrictions", () => {
  const older = store(1, "older", { [LOCK]: "z" }, { "systole-cut-off": "1", "systole-watchdog": "9000" });
  assert.deepEqual(records(restoredSnapshot(BACKUP, older)), {
    [LOCK]: "a",
    "systole-voters": "3:1",
    "systole-cut-off": "1",
  });
});

test("among restored nodes, the one that knew of the mark has the best log", () => {
  const knowing = restoredSnapshot(BACKUP, NEWER).position;
  for (const other of [undefined, store(4, "new", {}, {})])
    assert.ok(compareLogs(knowing, restoredSnapshot(BACKUP, other).position) > 0);
});

test("the history leads back to the backup, and a backup without safety state is stored as it is", () => {
  const { cib, history } = restoredSnapshot(BACKUP, NEWER);
  const before = documentAfter(cib, history, BACKUP.position.index);
  assert.ok("document" in before && sameElement(before.document, BACKUP.cib));
  const plain = store(2, "old", {}, { site: "a" });
  assert.deepEqual(restoredSnapshot(plain, undefined), {
    ...plain,
    position: { ...plain.position, promisedPrimary: 0, promisedMembers: [], intact: false },
  });
});

test("the roster stays, with the addresses and further nodes of the file, which get votes", () => {
  const node = (id: number, address: string) => ({ id, name: `n${id}`, links: [{ address, port: 5405 }] });
  const old = node(3, "192.0.2.3");
  const lasting = { lastId: 7, removed: [], replaced: [{ node: 3, generation: 2, links: old.links }] };
  const roster = { ...lasting, version: 1, nodes: [old], unstarted: [3], outdated: [{ node: 3, entries: [3] }] };
  const edited = applyEdits(BACKUP.cib, [rosterEdit(roster)]);
  assert.ok(edited.ok);

  const nodes = [node(3, "192.0.2.9"), node(4, "192.0.2.4")];
  const restored = restoredSnapshot({ ...BACKUP, cib: edited.cib }, undefined, nodes);
  assert.deepEqual(rosterOf(restored.cib), { ...lasting, version: 2, nodes, unstarted: [], outdated: [] });
  assert.equal(records(restored)["systole-voters"], "3:1 4:1");
});

test("a file with fewer nodes takes no vote away", () => {
  const nodes = [{ id: 3, name: "n3", links: [{ address: "192.0.2.3", port: 5405 }] }];
  assert.equal(records(restoredSnapshot(NEWER, undefined, nodes))["systole-voters"], "1:1 3:1");
});

test("a backup names no primary, and keeps neither tickets nor a key change", () => {
  const properties = { "systole-record-db": "stale", db_REPL_INFO: "stale", "systole-key": "stale" };
  const attributes = { "master-db": "stale", "db-data-status": "stale", [KEPT_STATE]: "stale" };
  for (const present of [undefined, NEWER])
    assert.doesNotMatch(JSON.stringify(restoredSnapshot(store(2, "db", properties, attributes), present).cib), /stale/);
});

test("a restore and a recovery keep the shared record only of a single instance with site defaults", () => {
  const primitive = (type: string) => `<primitive id="db" class="ocf" provider="systole" type="${type}"/>`;
  for (const [resources, isKept] of [
    [primitive("mariadb"), true],
    [`<group id="all">${primitive("mariadb")}</group>`, true],
    [`<clone id="all">${primitive("postgresql")}</clone>`, false],
    [primitive("virtual-machine"), false],
    ["", false],
  ] as const) {
    const cib = parseXml(`<cib admin_epoch="0" epoch="20" num_updates="0"><configuration><crm_config>
      <cluster_property_set id="o"><nvpair id="r" name="systole-record-db" value="text"/></cluster_property_set>
      </crm_config><nodes/><resources>${resources}</resources></configuration></cib>`);
    const isRestored = "systole-record-db" in records(restoredSnapshot({ ...BACKUP, cib }, undefined));
    assert.deepEqual([isRestored, sharedRecordRemovals(cib).length === 0], [isKept, isKept], resources);
  }
});

test("a restore succeeds the eras of the backup and of the store that it replaces", () => {
  const backup = store(2, "old", { "systole-eras": "2-1-1" }, {});
  const present = store(5, "new", { "systole-eras": "5-3-1" }, {});
  assert.equal(records(restoredSnapshot(backup, present))["systole-eras"], "2-1-1 5-3-1");
});

test("no token of the console comes back from a backup, and no revocation is lost", () => {
  const [token, early, late] = ["systole-web-token-1", "systole-web-revoked-1", "systole-web-revoked-2"];
  const backup = store(2, "old", { [token]: "a", [early]: "b" }, {});
  const present = { [early]: "b", [late]: "c" };
  assert.deepEqual(records(restoredSnapshot(backup, undefined)), { [early]: "b" });
  for (const other of [store(5, "new", present, {}), store(5, undefined, present, {}), store(1, "new", present, {})])
    assert.deepEqual(records(restoredSnapshot(backup, other)), present);
});
