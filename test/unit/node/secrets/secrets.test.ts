// Tests the storage and replication of the cluster's secrets, on three nodes with disks in memory. The test stands in
// for the replicated log: `publish` commits a new version of the CIB. `operations.list()` also makes every member fetch
// and erase values, so some tests call it only for that effect.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { versionOf, withVersion } from "../../../../runtime/kernel/cib/version.ts";
import type { ChangeOutcome, ChangeRequest, QuorumState } from "../../../../runtime/kernel/messages.ts";
import { type KeyChange, RemoteKeys } from "../../../../runtime/node/remote/keys.ts";
import { SecretFiles } from "../../../../runtime/node/secrets/files.ts";
import { SecretOperations } from "../../../../runtime/node/secrets/operations.ts";
import { SecretReplica } from "../../../../runtime/node/secrets/replica.ts";
import { rpcNetwork } from "../rpc/network.ts";
import { MemoryDisk } from "../store/memory-disk.ts";

const CIB = parseXml(`<cib admin_epoch="0" epoch="1" num_updates="0"><configuration><crm_config/><resources>
  <primitive id="bmc" class="stonith" type="fence_any"/>
  <primitive id="db" class="ocf" provider="any" type="any"><instance_attributes id="a">
    <nvpair id="b" name="password" value="secret:cluster:word"/></instance_attributes></primitive>
  </resources></configuration><status/></cib>`);
const NODES = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
const WORD = { who: "test", name: "word" };

function standingOf(ids: readonly number[], primary: boolean): QuorumState {
  const members = ids.map((id) => ({ id, incarnation: 1, featureLevel: 6 }));
  const view = { id: { number: 1, proposer: 1 }, members, departures: [] };
  const votes = { votes: ids.length, expectedVotes: 3, reason: "", missing: [] };
  return { view, coordinator: 1, quorate: primary, primary, established: true, primaryNumber: 1, ...votes };
}

async function valuesOn(disk: MemoryDisk): Promise<string[]> {
  const files = new SecretFiles({ stateDirectory: "/state", files: disk.files, warn: () => undefined });
  await files.load();
  return files.all.map(({ value }) => value).sort();
}

function threeNodes(t: TestContext) {
  const network = rpcNetwork(3);
  const log = { cib: CIB, members: [1, 2, 3], beforeCommit: async (): Promise<void> => undefined };

  const publish = (cib = log.cib): void => {
    log.cib = withVersion(cib, { ...versionOf(cib), epoch: versionOf(log.cib).epoch + 1 });
    for (const { host } of members()) Object.assign(host, { cib: log.cib, standing: standingOf(log.members, true) });
    for (const { replica } of members()) replica.changed();
    for (const { keys } of members()) keys.changed();
  };
  const change = async ({ edits, base }: ChangeRequest): Promise<ChangeOutcome> => {
    await log.beforeCommit();
    if (base?.epoch !== versionOf(log.cib).epoch) return { outcome: "refused", code: "stale", reason: "" };
    const edited = applyEdits(log.cib, edits);
    assert.ok(edited.ok);
    publish(edited.cib);
    return { outcome: "done", version: versionOf(log.cib) };
  };

  const nodes = NODES.map(({ id }) => {
    const failing = { now: false };
    const disk = new MemoryDisk(failing);
    const files = new SecretFiles({ stateDirectory: "/state", files: disk.files, warn: () => undefined });
    const host = {
      cib: CIB,
      standing: standingOf(log.members, true),
      rpc: network.node(id),
      change,
      bug: assert.ifError,
    };
    const started = new Map<string, Record<string, string>>();
    const pinned = new Set<string>();
    const replica = new SecretReplica({
      host,
      files,
      plugins: { startedParameters: () => started, neededSecrets: () => pinned },
      timers: { after: () => () => undefined },
      onMiss: () => undefined,
      onArrival: () => undefined,
    });
    t.after(() => replica.close());
    const operations = new SecretOperations({ host, config: { nodes: NODES } });
    const keys = new RemoteKeys({ host, replica, operations });
    return { id, failing, disk, host, started, pinned, replica, operations, keys };
  });
  const members = () => nodes.filter(({ id }) => log.members.includes(id));

  const [one, two, three] = nodes;
  assert.ok(one && two && three);
  const formView = (...ids: number[]): void => {
    log.members = ids;
    publish();
  };
  return { one, two, three, log, publish, formView };
}

test("a value is on the disk of every member before its record is committed", async (t) => {
  const { one, two, three, log } = threeNodes(t);
  log.beforeCommit = async () => {
    for (const { disk } of [one, two, three]) {
      assert.match([...disk.durableNames.values()].map(({ durable }) => durable).join(), /first/);
    }
  };

  const result = await one.operations.set({ ...WORD, value: "first" });

  assert.deepEqual(result, { confirmed: ["n1", "n2", "n3"], unconfirmed: [] });
});

test("a change that one member cannot store is refused, and its value is never used", async (t) => {
  const { one, two, publish } = threeNodes(t);
  await one.operations.set({ ...WORD, value: "first" });

  two.failing.now = true;
  await assert.rejects(one.operations.set({ ...WORD, value: "second" }), { code: "secret-unstored" });
  assert.deepEqual(await one.replica.read("word", "db"), { secret: "first" });

  publish();
  await one.operations.list();
  assert.deepEqual(await valuesOn(one.disk), ["first"]);
});

test("a staged value is kept while it can be committed, and staged again after another change", async (t) => {
  const { one, two, log, publish } = threeNodes(t);
  let attempts = 0;
  log.beforeCommit = async () => {
    attempts += 1;
    if (attempts === 1) publish();
    await two.operations.list();
  };

  await one.operations.set({ ...WORD, value: "first" });

  assert.deepEqual([attempts, await valuesOn(two.disk)], [2, ["first"]]);
});

test("concurrent changes on different nodes end with one value everywhere", async (t) => {
  const { one, two, three } = threeNodes(t);

  await Promise.all([one, two, three].map(({ id, operations }) => operations.set({ ...WORD, value: `of-${id}` })));

  const [first = [], ...others] = await Promise.all([one, two, three].map(({ disk }) => valuesOn(disk)));
  assert.deepEqual([first.length, others], [1, [first, first]]);
});

test("a returning node fetches what has changed before it is read, and erases what was replaced or deleted", async (t) => {
  const { one, three, formView } = threeNodes(t);
  for (const name of ["word", "gone"]) await one.operations.set({ who: "test", name, value: `old-${name}` });
  formView(1, 2);
  const values = Array.from({ length: 20 }, (_, index) => `more-${index}`);
  for (const value of values) await one.operations.set({ who: "test", name: value, value });
  const expected = { confirmed: ["n1", "n2"], unconfirmed: ["n3"] };
  assert.deepEqual(await one.operations.set({ ...WORD, value: "new" }), expected);
  assert.deepEqual(await one.operations.delete({ who: "test", name: "gone" }), expected);

  formView(1, 2, 3);

  assert.deepEqual(await three.replica.read("word", "db"), { secret: "new" });
  await one.operations.list();
  assert.deepEqual(await valuesOn(three.disk), [...values, "new"].sort());
});

test("without the current value, the former one serves only fence devices and what was started with it", async (t) => {
  const { one, three, formView } = threeNodes(t);
  await one.operations.set({ ...WORD, value: "old" });
  formView(1, 2);
  await one.operations.set({ ...WORD, value: "new" });
  formView(3);
  await three.operations.list();
  const formerFor = async (owner: string) => {
    const found = await three.replica.read("word", owner);
    assert.ok("problem" in found);
    return found.former;
  };

  assert.deepEqual([await formerFor("db"), await formerFor("bmc")], [undefined, "old"]);
  three.started.set("db", { password: "secret:cluster:word" });
  assert.equal(await formerFor("db"), "old");
});

test("a pinned revision outlasts rotations on its node, and is erased with its pin", async (t) => {
  const { one, two } = threeNodes(t);
  await one.operations.set({ ...WORD, value: "first" });
  one.pinned.add(one.replica.revisions("word")[0]?.revision ?? "");

  for (const value of ["second", "third"]) await one.operations.set({ ...WORD, value });
  assert.deepEqual([await valuesOn(one.disk), await valuesOn(two.disk)], [["first", "third"], ["third"]]);

  one.pinned.clear();
  await one.operations.list();
  assert.deepEqual(await valuesOn(one.disk), ["third"]);
});

test("without quorum a value is read, but neither changed nor erased", async (t) => {
  const { one } = threeNodes(t);
  await one.operations.set({ ...WORD, value: "first" });
  one.host.standing = standingOf([1], false);

  assert.deepEqual(await one.replica.read("word", "bmc"), { secret: "first" });
  await assert.rejects(one.operations.set({ ...WORD, value: "second" }), { code: "no-quorum" });

  // The end of this node's log has a deletion that the cluster may discard.
  one.host.cib = withVersion(CIB, { adminEpoch: 0, epoch: 9, numUpdates: 0 });
  await one.operations.list();
  assert.deepEqual(await valuesOn(one.disk), ["first"]);
});

test("a membership change is not reported as a loss of quorum", async (t) => {
  const { one } = threeNodes(t);
  one.host.standing = { ...standingOf([1, 2], false), established: false };

  await assert.rejects(one.operations.set({ ...WORD, value: "first" }), { code: "no-coordinator" });
  assert.deepEqual(await valuesOn(one.disk), []);
});

test("a fetched value that cannot be written is used, reported, and written later", async (t) => {
  const { one, three, formView } = threeNodes(t);
  formView(1, 2);
  await one.operations.set({ ...WORD, value: "first" });
  const missingOn = async () => (await one.operations.list()).secrets[0]?.missingOn;

  three.failing.now = true;
  formView(1, 2, 3);
  assert.deepEqual(await three.replica.read("word", "db"), { secret: "first" });
  assert.deepEqual([await missingOn(), three.replica.findings.length], [["n3"], 1]);

  three.failing.now = false;
  assert.deepEqual([await missingOn(), three.replica.findings], [[], []]);
});

test("a damaged file is ignored", async (t) => {
  const { one } = threeNodes(t);
  await one.operations.set({ ...WORD, value: "first" });

  for (const file of one.disk.names.values()) file.current = Buffer.from(`${file.current}`.replace("first", "fjrst"));

  assert.deepEqual(await valuesOn(one.disk), []);
});

test("members that need the key of a remote node at once get the same, and an absent one fetches it", async (t) => {
  const { one, two, three, formView } = threeNodes(t);
  formView(1, 2);

  const [first, second] = await Promise.all([one.keys.ensure("r1", "test"), two.keys.ensure("r1", "test")]);
  formView(1, 2, 3);

  assert.equal(first.length, 32);
  assert.deepEqual([second, await three.keys.get("r1")], [first, first]);
  assert.notDeepEqual(await one.keys.ensure("r2", "test"), first);
});

test("a replica whose key no member has gets a new one", async (t) => {
  const { one, two, formView } = threeNodes(t);
  formView(1);
  const lost = await one.keys.ensure("box-0", "test");
  formView(2, 3);

  assert.notDeepEqual(await two.keys.ensure("box-0", "test"), lost);
});

test("the key of a remote node is no secret that a resource or an operator can name", async (t) => {
  const { one } = threeNodes(t);
  await one.keys.ensure("r1", "test");
  one.started.set("db", { password: "secret:cluster:.remote.r1" });

  assert.deepEqual(Object.keys(await one.replica.read(".remote.r1", "db")), ["problem"]);
  assert.deepEqual(
    (await one.operations.list()).secrets.map(({ name }) => name),
    ["word"],
  );
  await assert.rejects(one.operations.delete({ who: "test", name: ".remote.r1", force: true }), { code: "not-found" });
});

test("every member learns of a replaced and of a revoked key, and erases it", async (t) => {
  const { one, two } = threeNodes(t);
  const changes: KeyChange[] = [];
  two.keys.onChange((_node, change) => changes.push(change));

  await one.keys.set("r1", Buffer.alloc(32, 1), "test");
  await one.keys.set("r1", Buffer.alloc(32, 2), "test");
  assert.deepEqual(await two.keys.get("r1"), Buffer.alloc(32, 2));
  await one.keys.revoke("r1", "test");
  await one.operations.list();

  assert.deepEqual(changes, ["created", "replaced", "revoked"]);
  assert.equal(await two.keys.get("r1"), undefined);
  assert.deepEqual(await valuesOn(two.disk), []);
});
