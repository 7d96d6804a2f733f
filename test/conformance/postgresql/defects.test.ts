// Tests the promotion scores of a PostgreSQL standby with damaged data files, and of a sound standby beside it.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record.

import assert from "node:assert/strict";
import { test } from "node:test";
import { useClock } from "../redis-nodes.ts";
import { instance, spec } from "./instance.ts";

const DAMAGE = "/data/base/1/2\n";
const at = (offset: number) => ({ term: 1, position: { database: "7", history: "00000001", offset } });

/**
 * node1 after it has scanned its data while it followed node2. The scan is the command with `-regextype`, and prints
 * the damaged files.
 */
async function scannedStandby(damagedFiles: string) {
  const standby = instance({ inSync: ["node1", "node3"] });
  standby.addPeer("node2", "promoted");
  await spec.start(standby.context());
  standby.changeReading({ isStreaming: true });
  standby.answers.set("-regextype", { stdout: damagedFiles });
  await standby.monitor();

  const isEligible = async () => {
    await standby.monitor();
    return (standby.world.promotionScores.at(-1) ?? 0) > 0;
  };
  const losePrimary = () => {
    standby.world.others.clear();
    standby.world.instances.length = 0;
  };
  return { ...standby, isEligible, losePrimary };
}

test("a damaged replica waits only for a sound one", async () => {
  const { addPeer, isEligible, losePrimary } = await scannedStandby(DAMAGE);
  losePrimary();
  assert.equal(await isEligible(), true);

  for (const [notice, expected] of [
    [{ ...at(400), condition: "sound" }, false],
    [{ ...at(500), condition: "sound" }, false],
    [{ ...at(400), condition: "unreachable" }, true],
    [{ ...at(500), condition: "damaged" }, true],
  ] as const) {
    addPeer("node3", "running", notice);
    assert.equal(await isEligible(), expected, JSON.stringify(notice));
  }
});

test("only a complete scan clears the damage", async (t) => {
  const advanceClock = useClock(t);
  const { answers, isEligible } = await scannedStandby(DAMAGE);
  answers.set("-regextype", () => assert.fail("a timeout"));
  advanceClock(15);
  assert.equal(await isEligible(), false);

  answers.set("-regextype", {});
  advanceClock(15);
  assert.equal(await isEligible(), true);
});

test("a damaged replica waits for a sound one for a limited time, and again after a restart", async (t) => {
  const advanceClock = useClock(t);
  const { addPeer, context, isEligible, losePrimary } = await scannedStandby(DAMAGE);
  losePrimary();
  addPeer("node3", "running", { ...at(400), condition: "sound" });
  assert.equal(await isEligible(), false);

  advanceClock(10);
  assert.equal(await isEligible(), true);

  await spec.stop(context());
  await spec.start(context());
  assert.equal(await isEligible(), false);
});

test("an asynchronous replica does not take over before it has the writes of a damaged one", async (t) => {
  const advanceClock = useClock(t);
  const { addPeer, changeReading, isEligible, losePrimary, world } = await scannedStandby("");
  losePrimary();
  addPeer("node3", "running", { ...at(900), condition: "damaged" });
  assert.equal(await isEligible(), false);
  assert.match(world.files.get("/data/postgresql.auto.conf") ?? "", /host=node3/);
  advanceClock(12);
  assert.equal(await isEligible(), false);

  changeReading({ offset: 900, applied: 900 });
  assert.equal(await isEligible(), true);
});

test("the primary counts only on the sound replica", async () => {
  const { addPeer, changeReading, monitor, promote } = instance();
  await promote();
  addPeer("node2", "running", { condition: "damaged" });
  addPeer("node3", "running", { condition: "sound" });
  changeReading({ links: ["node2", "node3"].map((node) => ({ node, offset: 500, isAcknowledging: true })) });
  assert.deepEqual((await monitor()).failover?.candidates, ["node3"]);
});

test("a damaged replica stays degraded after its promotion, until a scan finds it repaired", async (t) => {
  const advanceClock = useClock(t);
  const { answers, losePrimary, monitor, promote } = await scannedStandby(DAMAGE);
  const isReported = async () => JSON.stringify(await monitor()).includes(DAMAGE.trim());
  losePrimary();
  await promote();
  advanceClock(15);
  assert.equal(await isReported(), true);

  answers.set("-regextype", {});
  advanceClock(15);
  assert.equal(await isReported(), false);
  assert.equal((await monitor()).state, "promoted");
});
