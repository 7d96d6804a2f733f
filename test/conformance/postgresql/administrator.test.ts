// Tests the PostgreSQL agent with data that an administrator has promoted, started or restored: its effect on an
// election, and when it is adopted.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record. A context with the interval 0 makes a
// monitor a probe. The record's `rival` is a node that may have unknown writes, and stops elections.

import assert from "node:assert/strict";
import { test } from "node:test";
import { instance, spec } from "./instance.ts";

const AFTER_MAINTENANCE = { wasUnmanaged: true } as const;
const IN_MAINTENANCE = { isUnmanaged: true, wasUnmanaged: true } as const;
/** The control file of the scripted server was created 34 s after the epoch. */
const BEFORE_RESTORE = "Thu Jan  1 00:00:10 1970";
const AFTER_RESTORE = "Thu Jan  1 00:00:50 1970";

type Instance = ReturnType<typeof instance>;

function setControl({ world }: Instance, state: string, written = AFTER_RESTORE): void {
  Object.assign(world.server.control, { "Database cluster state": state, "pg_control last modified": written });
}

async function promotedByHand(record: Parameters<typeof instance>[0] = {}, timeline = 2): Promise<Instance> {
  const server = instance(record);
  await spec.start(server.context());
  server.world.files.delete("/data/standby.signal");
  server.world.server.timeline = timeline;
  setControl(server, "in production");
  return server;
}

async function isEligible(server: Instance): Promise<boolean> {
  await server.monitor();
  return (server.world.promotionScores.at(-1) ?? 0) > 0;
}

async function restart(server: Instance): Promise<void> {
  await spec.stop(server.context());
  server.world.instances.length = 0;
  await spec.start(server.context());
}

const markPromoted = ({ world }: Instance) =>
  world.instances.push({ instance: "resource1", node: "node1", role: "promoted" });

test("outside maintenance, a server that was promoted by hand stops the election until the operator chooses", async () => {
  const server = await promotedByHand();
  await server.monitor();
  await restart(server);
  assert.deepEqual([server.stored().rival, await isEligible(server)], ["node1", false]);

  await spec.actions?.["accept-loss"]?.run(server.context());
  await spec.promotion?.promote(server.context());
  assert.deepEqual([server.stored().primary, server.stored().parent], ["node1", { history: "00000002", offset: 500 }]);
});

test("at the end of maintenance, the only running primary wins the election, and one of two does not", async () => {
  for (const [primaries, expected] of [
    [[], true],
    [["node2"], false],
  ] as const) {
    const server = await promotedByHand({ primaries: [...primaries] });
    await spec.monitor(server.context(AFTER_MAINTENANCE));
    await restart(server);
    assert.equal(await isEligible(server), expected);
  }
});

test("a primary that a later probe finds stopped is not adopted, unless the cluster has stopped it", async () => {
  for (const [placement, expected] of [
    [IN_MAINTENANCE, undefined],
    [AFTER_MAINTENANCE, undefined],
    // The read-back of the cluster's own stop.
    [{}, ["node1"]],
  ] as const) {
    const server = await promotedByHand();
    await spec.monitor(server.context(IN_MAINTENANCE, 0));
    await server.context().daemon.stop();

    await spec.monitor(server.context(placement, 0));
    assert.deepEqual(server.stored().primaries, expected);
  }
});

test("a primary that was stopped by hand loses its score at the next probe, so that its successor keeps the role", async () => {
  const server = instance();
  await server.promote();
  await server.context().daemon.stop();

  assert.equal(await spec.monitor(server.context(IN_MAINTENANCE, 0)), "stopped");
  assert.deepEqual([server.world.promotionScores.at(-1), [...server.world.attributes]], [-1_000_000, []]);
});

test("after a cleanup, the only primary is adopted without a restart, unless its timeline has a used number", async () => {
  for (const [history, primary] of [
    ["00000001", "node1"],
    ["00000002", "node2"],
  ] as const) {
    const server = await promotedByHand({ history });
    await spec.monitor(server.context(IN_MAINTENANCE, 0));
    markPromoted(server);

    const { failed } = await server.monitor();
    assert.deepEqual([server.stored().primary, failed === undefined], [primary, primary === "node1"]);
  }
});

test("a probe outside maintenance adopts nothing", async () => {
  const server = await promotedByHand();
  await spec.monitor(server.context({}, 0));
  markPromoted(server);
  assert.notEqual((await server.monitor()).failed, undefined);
  assert.deepEqual([server.stored().primary, server.stored().rival], ["node2", "node1"]);
});

// Each row: the title, the state and the time in the control file, whether there is a backup_label, and the rival.
for (const [what, state, written, label, rival] of [
  ["a base backup", "in production", AFTER_RESTORE, true, undefined],
  ["a copy of a primary that was shut down", "shut down", BEFORE_RESTORE, false, undefined],
  ["a copy of a standby", "shut down in recovery", AFTER_RESTORE, false, undefined],
  ["a backup that has run as a primary since", "shut down", AFTER_RESTORE, false, "node1"],
] as const)
  test(`${what} is not elected, and stops the election ${rival ? "too" : "of no other copy"}`, async () => {
    const server = instance();
    await spec.start(server.context());
    assert.equal(await isEligible(server), true);

    // The agent remembers the control file's inode and time of creation. A restore gives it another inode.
    assert.equal(await server.context().state.get("control-file"), "12:34");
    server.world.server.inodes.set("/data/global/pg_control", "13");
    if (label) server.world.files.set("/data/backup_label", "");
    setControl(server, state, written);
    await restart(server);
    assert.deepEqual([await isEligible(server), server.stored().rival], [false, rival]);
  });

test("what the record's primary has written after a start by hand must reach its successor", async () => {
  const server = instance({ primary: "node1", floor: 101, isClosed: true });
  setControl(server, "shut down");
  await spec.start(server.context());
  assert.deepEqual([server.stored().floor, server.stored().rival], [0x101, undefined]);
});

test("only an automatic failover names a failed primary, whose data may be rewound", async () => {
  const fork = { history: "00000001", offset: 500 };
  for (const [record, proof] of [
    [{}, { failedPrimary: "node2" }],
    [
      { acks: 1, followers: ["node1"] },
      { failedPrimary: "node2", isSynchronous: true },
    ],
    [{ isClosed: true }, { isLossless: true }],
    [{ accepted: "node1" }, {}],
    [{ primaries: ["node2"] }, {}],
  ]) {
    const { promote, stored } = instance(record);
    await promote();
    assert.deepEqual(stored().parent, { ...fork, ...proof });
  }
});
