// Tests when a PostgreSQL standby connects to its primary, and what becomes of data that differs from the primary's.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record. `forks` is a timeline history file,
// with offsets in hexadecimal: "1\t0/190" ends timeline 1 at 400.

import assert from "node:assert/strict";
import { test } from "node:test";
import { AgentError } from "systole/sdk";
import { walStatistics } from "../postgresql-fake.ts";
import { useClock } from "../redis-nodes.ts";
import { instance, spec } from "./instance.ts";

/** A primary whose timeline began at offset 400, in its second segment. */
const UPSTREAM = {
  database: "7",
  history: "00000002",
  offset: 900,
  forks: "1\t0/190",
  oldest: "0000000000000001",
  segmentBytes: 256,
  tails: [],
};
const FORK = { history: "00000001", offset: 400 };
const FAILOVER = { history: "00000002", parent: { ...FORK, failedPrimary: "node1" }, inSync: [] };

type Standby = ReturnType<typeof instance>;

function standbyOf(record: Parameters<typeof instance>[0], upstream = {}, notice = {}): Standby {
  const standby = instance(record);
  standby.answers.set("'forks'", { stdout: JSON.stringify({ ...UPSTREAM, ...upstream }) });
  standby.addPeer("node2", "promoted", notice);
  return standby;
}

const isConnected = ({ world }: Standby) => /host=node2/.test(world.files.get("/data/postgresql.auto.conf") ?? "");

/**
 * Starts the standby, and returns what it does with its data: "rewound" by pg_rewind, "kept" aside and replaced by a
 * new copy, "follows" the primary as it is, or "waits".
 */
async function outcomeOf(standby: Standby) {
  await spec.start(standby.context());
  await standby.monitor();
  if (standby.world.daemon()?.program === "/bin/pg_rewind") return "rewound";
  if ((await standby.context().state.get("replace")) !== undefined) return "kept";
  return isConnected(standby) ? "follows" : "waits";
}

const LATER = { history: "00000003", forks: "1\t0/190\n2\t0/300" };
/** What node1 was, changes to the record, changes to `UPSTREAM`, and the expected outcome. */
const SITUATIONS = [
  ["the primary of an automatic failover", FAILOVER, {}, "rewound"],
  [
    "the primary of the last failover but one",
    { history: "00000003", parent: { history: "00000002", offset: 768 }, forks: [FAILOVER] },
    LATER,
    "rewound",
  ],
  [
    "a failed primary whose timeline its successor never saw",
    { ...FAILOVER, parent: { history: "00000000", offset: 0, failedPrimary: "node1", failedHistory: "00000001" } },
    {},
    "rewound",
  ],
  [
    "a replica whose node was the failed primary of another timeline",
    { ...FAILOVER, parent: { ...FAILOVER.parent, failedHistory: "00000005" } },
    {},
    "kept",
  ],
  ["a replica that was ahead in a failover", { ...FAILOVER, parent: { ...FORK, failedPrimary: "node3" } }, {}, "kept"],
  ["a primary whose loss the operator has accepted", { ...FAILOVER, parent: FORK }, {}, "kept"],
  [
    "a primary that has written after its clean stop",
    { ...FAILOVER, parent: { ...FORK, isLossless: true } },
    {},
    "kept",
  ],
  [
    "a failed primary, after a point-in-time recovery to a time before the failover",
    { history: "00000003", parent: { ...FORK, offset: 300 }, forks: [FAILOVER] },
    { history: "00000003", forks: "1\t0/12C" },
    "kept",
  ],
  [
    "a failed primary whose successor has removed the WAL of the fork",
    FAILOVER,
    { oldest: "0000000000000002" },
    "kept",
  ],
  ["a failed primary whose successor is not verified", { ...FAILOVER, isUnverified: true }, {}, "waits"],
  ["a copy that is ahead in the primary's timeline", {}, { history: "00000001", forks: "", offset: 450 }, "kept"],
  ["a copy before the fork", FAILOVER, { forks: "1\t0/200" }, "follows"],
] as const;

for (const [what, record, upstream, expected] of SITUATIONS)
  test(`${what}: ${expected}`, async () => {
    const standby = standbyOf(structuredClone(record), upstream);
    assert.equal(await outcomeOf(standby), expected);
    assert.equal(standby.stored().followers.length, expected === "follows" ? 1 : 0);
  });

const SYNCHRONOUS = { ...FAILOVER, parent: { ...FAILOVER.parent, isSynchronous: true } };
/** The record, the WAL after the fork, how many commits the server's settings let wait, and the expected outcome. */
const FAILED_PRIMARIES = [
  ["an asynchronous commit", FAILOVER, { "Transaction/COMMIT": 1 }, 100, "kept"],
  ["a prepared transaction", FAILOVER, { "Transaction/PREPARE": 1 }, 100, "kept"],
  ["an aborted prepared transaction", FAILOVER, { "Transaction/ABORT_PREPARED": 1 }, 100, "kept"],
  ["only an aborted transaction", FAILOVER, { "Heap/INSERT": 9, "Transaction/ABORT": 1 }, 0, "rewound"],
  ["commits that were waiting", SYNCHRONOUS, { "Transaction/COMMIT": 100 }, 100, "rewound"],
  ["more commits than can have waited", SYNCHRONOUS, { "Transaction/COMMIT": 101 }, 100, "kept"],
  ["a commit, and settings that let it pass", SYNCHRONOUS, { "Transaction/COMMIT": 1 }, 0, "kept"],
] as const;

for (const [what, record, counts, maxWaiting, expected] of FAILED_PRIMARIES)
  test(`a failed primary with ${what}: ${expected}`, async () => {
    const standby = standbyOf(record);
    standby.answers.set("pg_waldump", { stdout: walStatistics(counts) }).set("bool_and", { stdout: `${maxWaiting}` });
    assert.equal(await outcomeOf(standby), expected);
    assert.match(standby.ran("pg_waldump").join(), /-t 1 -s 0\/190 -e 0\/1F4 /);
  });

test("a failed primary whose WAL cannot be read is kept", async () => {
  for (const isMissing of [true, false]) {
    const standby = standbyOf(SYNCHRONOUS);
    standby.answers.set("bool_and", { stdout: "100" }).set("pg_waldump", () => {
      if (isMissing) throw new AgentError("not-installed", "pg_waldump is missing.");
      return { stdout: "" };
    });
    assert.equal(await outcomeOf(standby), "kept");
  }
});

test("the consent to discard data ends with the next promotion", async () => {
  for (const [term, expected] of [
    ["2", "rewound"],
    ["1", "kept"],
  ] as const) {
    const standby = standbyOf({ ...FAILOVER, term: 2 });
    standby.answers.set("pg_waldump", { stdout: walStatistics({ "Transaction/COMMIT": 1 }) });
    await standby.context().state.set("discard", term);
    assert.equal(await outcomeOf(standby), expected);
  }
});

test("a failed primary is not rewound to a damaged one", async () => {
  assert.equal(await outcomeOf(standbyOf(FAILOVER, {}, { condition: "damaged" })), "kept");
});

test("a failed primary that was started by hand after the failover is kept", async () => {
  const standby = standbyOf(FAILOVER);
  Object.assign(standby.world.server.control, {
    "Database cluster state": "shut down",
    "pg_control last modified": "Tue Jan  1 00:00:00 2030",
  });
  assert.equal(await outcomeOf(standby), "kept");
  assert.equal(standby.stored().rival, undefined, "it stops no election, since the primary runs");
});

test("a failed primary is kept if anyone has started it since, even as a standby", async () => {
  for (const [start, expected] of [
    ["undefined", "rewound"],
    ["1000", "kept"],
  ] as const) {
    const standby = standbyOf(FAILOVER);
    await standby.context().state.set("primary-start", start);
    assert.equal(await outcomeOf(standby), expected);
  }
});

test("the timeline of a copy that is set aside is never used again, since the archive may have it", async () => {
  const rival = standbyOf({}, { history: "00000001", forks: "" });
  rival.world.server.timeline = 2;
  rival.world.files.set("/data/pg_wal/00000002.history", "1\t0/100\tno recovery target specified\n");
  assert.equal(await outcomeOf(rival), "kept");

  const successor = instance(rival.stored());
  await successor.promote();
  assert.equal(successor.stored().history, "00000003");
  assert.match(successor.world.files.get("/data/pg_wal/00000002.history") ?? "", /^1\t0\/100\t/);
});

test("a standby follows only if its last WAL is the primary's, whatever the timelines say", async () => {
  for (const [bytes, expected] of [
    ["az", "follows"],
    ["a!", "kept"],
  ] as const) {
    const standby = standbyOf({}, { history: "00000001", forks: "", tails: ["0000", "617a"] });
    standby.world.files.set("/data/pg_wal/000000010000000000000001", `${"-".repeat(242)}${bytes}--`);
    assert.equal(await outcomeOf(standby), expected);
  }
});

test("a standby compares its WAL again if its primary returns with restored data, and gets no slot there", async () => {
  const standby = standbyOf({ inSync: [] }, { history: "00000001", forks: "" });
  assert.equal(await outcomeOf(standby), "follows");

  standby.world.record.value = JSON.stringify({ ...standby.stored(), rival: "node2" });
  standby.world.instances.length = 0;
  standby.addPeer("node2", "running");
  await standby.monitor();
  assert.equal(isConnected(standby), false);

  standby.world.commands.length = 0;
  standby.addPeer("node2", "promoted");
  standby.answers.set("'forks'", { stdout: JSON.stringify({ ...UPSTREAM, forks: "1\t0/300", tails: ["abcd"] }) });
  standby.world.files.set("/data/pg_wal/000000010000000000000001", "-".repeat(1_000));
  assert.equal(await outcomeOf(standby), "kept");
  assert.deepEqual([isConnected(standby), standby.ran("pg_create_physical_replication_slot")], [false, []]);
});

test("a standby whose data the newest history file excludes starts in its own timeline, until a later one includes it", async () => {
  const standby = standbyOf({ history: "00000003", inSync: [] }, { history: "00000003", forks: "1\t0/300" });
  const lastOption = () => standby.world.daemon()?.args.at(-1);
  standby.world.files.set("/data/pg_wal/00000002.history", "1\t0/80\n");
  assert.equal(await outcomeOf(standby), "follows");
  assert.equal(lastOption(), "--recovery_target_timeline=1");

  standby.changeReading({ isPinned: true });
  standby.world.files.set("/data/pg_wal/00000003.history", "1\t0/300\n");
  await standby.monitor();
  assert.equal(lastOption(), "--hot_standby=on");
});

test("a standby is not pinned if its last checkpoint lies many timelines back", async () => {
  const forks = Array.from({ length: 20 }, (_, index) => `${index + 1}\t0/${300 + index}`).join("\n");
  const standby = standbyOf({ history: "00000015", inSync: [] }, { history: "00000015", forks });
  standby.world.files.set("/data/pg_wal/00000015.history", `${forks}\n`);

  await spec.start(standby.context());
  assert.equal(standby.world.daemon()?.args.at(-1), "--hot_standby=on");
});

test("a standby creates its slot on a primary that was promoted by hand, before it follows", async () => {
  const standby = standbyOf({ primary: "node3", followers: ["node1"] }, { forks: "1\t0/200" });
  await spec.start(standby.context());
  assert.deepEqual([isConnected(standby), standby.ran("pg_create_physical_replication_slot").length], [true, 1]);
});

test("a standby does not connect until the record has it as a follower", async () => {
  const standby = standbyOf(FAILOVER, { forks: "1\t0/200" });
  standby.world.record.fault = "no-quorum";
  await spec.start(standby.context());
  assert.equal(isConnected(standby), false);

  standby.world.record.fault = undefined;
  await standby.monitor();
  assert.deepEqual([isConnected(standby), standby.stored().followers], [true, ["node1"]]);
});

test("a standby is no follower while it replays its own WAL, unless that replay waits for more", async () => {
  for (const [replay, processState, expected] of [
    ["delayed", "S", "waits"],
    ["working", "R", "waits"],
    ["working", "S", "follows"],
  ] as const) {
    const standby = standbyOf(FAILOVER, { forks: "1\t0/200" });
    standby.changeReading({ isSettled: false, replay });
    standby.answers.set(" startup", { stdout: "77\n" });
    standby.world.files.set("/proc/77/status", `State:\t${processState}\n`);

    assert.equal(await outcomeOf(standby), expected, `${replay} ${processState}`);
    const { role } = JSON.parse(standby.world.attributes.get("replication-resource1") ?? "");
    assert.deepEqual([role, standby.stored().followers], expected === "waits" ? ["empty", []] : ["replica", ["node1"]]);
  }
});

test("a backup that waits for WAL which the primary has removed is copied again, unless an archive may have it", async () => {
  for (const [restoreCommand, expected] of [
    ["", "kept"],
    ["fetch %f %p", "follows"],
  ] as const) {
    const standby = standbyOf({}, { history: "00000001", forks: "", oldest: "0000000000000002" });
    standby.answers.set("'isPrimary'", { code: 2 }).set("pg_isready", { code: 1 });
    standby.answers.set("-C restore_command", { stdout: restoreCommand });
    standby.answers.set(" startup", { stdout: "77\n" }).set(" walreceiver", { code: 1 });
    standby.world.files.set("/proc/77/status", "State:\tS\n");

    await outcomeOf(standby);
    assert.equal(await outcomeOf(standby), expected);
  }
});

test("a standby with half a record of the old timeline makes the primary switch its WAL segment", async () => {
  const standby = standbyOf(FAILOVER);
  standby.changeReading({ applied: 400, offset: 512 });
  assert.equal(await outcomeOf(standby), "follows");
  assert.match(standby.ran("pg_switch_wal").join(), /host=node2 .* < 512$/);
});

test("the status names each kept copy until it is deleted, without calling the standby degraded", async () => {
  const { answers, context, monitor, addPeer, changeReading } = instance();
  addPeer("node2", "promoted");
  await spec.start(context());
  changeReading({ isStreaming: true });

  answers.set("PG_VERSION", { stdout: "/data.kept-2/PG_VERSION\n/other.kept-1/PG_VERSION\n/data.kept-1/PG_VERSION\n" });
  const { warning = "", degraded } = await monitor();
  assert.deepEqual([warning.match(/\/\w+\.kept-\d/g), degraded], [["/data.kept-1", "/data.kept-2"], undefined]);

  answers.set("PG_VERSION", {});
  assert.equal((await monitor()).warning, undefined);
});

test("with preferred, commits wait while a standby keeps receiving, however far behind it is", async (t) => {
  const advanceClock = useClock(t);
  const { world, monitor, promote, addPeer, changeReading, stored } = instance({}, { synchronous: "preferred" });
  await promote();
  addPeer("node2", "running");

  let report = {};
  // Runs a monitor with the primary at `offset` and its standby at `received`. Returns whether commits wait, and `acks`
  // and `inSync` of the record.
  const measure = async (offset: number, received: number) => {
    advanceClock(10);
    const waits = () => /ANY 1/.test(world.files.get("/data/postgresql.auto.conf") ?? "");
    const links = [{ node: "node2", offset: received, isAcknowledging: waits() }];
    changeReading({ offset, links, standbyNames: waits() ? "ANY 1 (node2)" : "" });
    report = await monitor();
    return [waits(), stored().acks, stored().inSync];
  };
  assert.deepEqual(await measure(9e9, 500), [false, 0, []], "not for a standby that has yet to catch up");
  assert.deepEqual(await measure(9e9, 9e9), [true, 0, ["node2"]]);
  assert.equal(world.rechecks.at(-1), 100);
  assert.deepEqual(await measure(9e9, 9e9), [true, 1, ["node2"]]);
  for (const step of [1, 2, 3]) assert.deepEqual(await measure(9e10, 9e9 + step), [true, 1, []]);
  assert.doesNotMatch(JSON.stringify(report), /unavailable/);
  assert.deepEqual(await measure(9e10, 9e9 + 3), [false, 0, []], "it has stopped receiving");
});
