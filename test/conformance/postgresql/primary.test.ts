// Tests the PostgreSQL agent on the primary: when it is promoted, whether commits wait by default, which slots it keeps,
// and what it reports of a failover. instance.ts describes the scripted server.

import assert from "node:assert/strict";
import { test } from "node:test";
import { orphanedSlots, slotOf } from "../../../plugins/agents/postgresql/slots.ts";
import { instance, spec } from "./instance.ts";

const CAUGHT_UP = { links: [{ node: "node2", offset: 500, isAcknowledging: false }] };

const standbyNamesOf = ({ world }: ReturnType<typeof instance>) =>
  /^synchronous_standby_names = '(.*)'$/m.exec(world.files.get("/data/postgresql.auto.conf") ?? "")?.[1];

test("no copy is promoted beside a primary, or beside one that is being promoted", async () => {
  for (const [role, notice, isPromoted] of [
    ["promoted", {}, false],
    ["running", { term: 0 }, false],
    ["running", { role: "primary" }, false],
    ["running", { term: 1 }, true],
    ["running", {}, true],
  ] as const) {
    const server = instance();
    await spec.start(server.context());
    server.addPeer("node2", role, notice);

    const promotion = spec.promotion?.promote(server.context());
    await (isPromoted ? promotion : assert.rejects(async () => await promotion, { code: "generic" }));
    assert.deepEqual([server.stored().primary === "node1", server.ran("pg_promote").length], [isPromoted, +isPromoted]);
  }
});

test("by default commits wait for a standby that has caught up, unless the administrator has chosen", async () => {
  for (const [synchronous, hasManualNames, expected] of [
    [undefined, false, 'ANY 1 (systole_managed, "node1", "node2")'],
    [undefined, true, undefined],
    ["off", false, ""],
  ] as const) {
    const server = instance({}, { synchronous });
    await server.promote();
    server.addPeer("node2", "running");
    server.changeReading({ ...CAUGHT_UP, hasManualNames });
    await server.monitor();
    assert.equal(standbyNamesOf(server), expected);
  }
});

test("the agent's default gives way to a value that the administrator sets later", async () => {
  const server = instance({}, { synchronous: undefined });
  await server.promote();
  server.addPeer("node2", "running");
  server.changeReading(CAUGHT_UP);
  await server.monitor();

  server.changeReading({ hasManualNames: true });
  await server.monitor();
  assert.equal(standbyNamesOf(server), undefined);
});

test("a standby with the agent's value from an earlier term does not claim that its first commits wait", async () => {
  const server = instance({}, { synchronous: undefined });
  server.changeReading({ standbyNames: 'ANY 1 (systole_managed, "node2")' });
  await server.promote();
  assert.equal(server.stored().acks, 0);
});

test("the primary warns of an asynchronous failover until its predecessor has caught up", async () => {
  for (const acks of [0, 1]) {
    const server = instance({ acks, followers: ["node1"] });
    await server.promote();
    server.addPeer("node2", "running");
    assert.equal((await server.monitor()).warning?.includes("node2") ?? false, acks === 0);

    server.changeReading(CAUGHT_UP);
    assert.equal((await server.monitor()).warning, undefined);
  }
});

const LONG_NAMES = ["FRA1-PROD-PGSQL-NODE-01", "FRA1-PROD-PGSQL-NODE-02", "a".repeat(56), "a".repeat(57)];

test("each node has a valid slot of its own, and a name that fits is not changed", () => {
  const slots = [...LONG_NAMES, "a".repeat(55), "n-1", "N-1", "n_2d1"].map(slotOf);
  assert.equal(new Set(slots).size, slots.length);
  for (const slot of slots) assert.match(slot, /^systole_[a-z0-9_]{1,55}$/);
  assert.deepEqual([slotOf("n-1"), slotOf("a".repeat(55))], ["systole_n_2d1", `systole_${"a".repeat(55)}`]);
});

test("a slot with a name that was cut retains its WAL until all standbys that share it have their own", () => {
  const [one = "", two = ""] = LONG_NAMES;
  const cut = { name: "systole__46_52_411_2d_50_52_4f_44_2d_50_47_53_51_4c_2d_4e_4f_44", isActive: false };
  const own = (node: string, isActive: boolean) => ({ name: slotOf(node), isActive });
  assert.deepEqual(orphanedSlots([cut, own(one, true), own(two, false)], [one, two]), []);
  assert.deepEqual(orphanedSlots([cut, own(one, true), own(two, true)], [one, two]), [cut.name]);
});

test("the primary drops the slot of a removed node, and keeps that of an absent one", async () => {
  const server = instance();
  await server.promote();
  server.addPeer("node2", "running");
  server.changeReading({ slots: ["systole_node2", "systole_node3"].map((name) => ({ name, isActive: false })) });
  server.world.commands.length = 0;
  await server.monitor();
  assert.deepEqual(
    server
      .ran("pg_drop_replication_slot")
      .join()
      .match(/systole_node\d/g),
    ["systole_node3"],
  );
});
