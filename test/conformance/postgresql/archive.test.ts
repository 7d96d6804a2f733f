// How the PostgreSQL agent hands the WAL that is not archived yet from one primary to the next.
//
// `instance(record)` is the agent on node1 with a scripted server (instance.ts): a standby of node2, at offset 500 of
// timeline 1. `answers` overrides each command that contains a text, `changeReading` changes what the server reports,
// `ran` lists the matching commands, and `stored` reads the replication record. The "backlog" is the WAL that a primary
// has yet to archive.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { DaemonStop } from "systole/sdk";
import { endOfRecord, segmentsBetween } from "../../../plugins/agents/postgresql/wal.ts";
import type { ReplicationRecord } from "../../../plugins/agents/shared/replication/record.ts";
import { SEGMENT_BYTES } from "../postgresql-fake.ts";
import { deferred, instance, spec } from "./instance.ts";

const STATUS = "/data/pg_wal/archive_status/";
const END = 5 * SEGMENT_BYTES + 500;
const BACKLOG = { offset: 3 * SEGMENT_BYTES, histories: [] };

function segment(number: number, timeline = 1): string {
  return `0000000${timeline}${`${number}`.padStart(16, "0")}`;
}

/** node1, promoted in segment 5 after it has followed a primary that had archived up to segment 2. */
async function successor(record: Partial<ReplicationRecord> = {}) {
  const standby = instance(record);
  const { world, context, addPeer, monitor, changeReading } = standby;
  for (const number of [1, 2, 3, 4, 5]) world.files.set(`/data/pg_wal/${segment(number)}`, "");
  // The files that wait for the archiver.
  const queue = () => [...world.files.keys()].flatMap((path) => /status\/(.*)\.ready$/.exec(path)?.[1] ?? []).sort();
  /** Runs a monitor after the archiver has taken these files, and has then failed on one. */
  const archive = async (files: readonly string[], failing?: string) => {
    for (const file of files) world.files.delete(`${STATUS}${file}.ready`);
    const waiting = queue().slice(0, 1);
    changeReading({
      archiver: { segmentBytes: SEGMENT_BYTES, waiting, ...(failing === undefined ? {} : { failing }) },
    });
    return await monitor();
  };
  // The offset at which the backlog begins, as this node tells the others.
  const published = () => JSON.parse(world.attributes.get("replication-resource1") ?? "").backlog.offset;

  addPeer("node2", "promoted", { lags: [], backlog: BACKLOG });
  await spec.start(context());
  changeReading({ isStreaming: true, offset: END, applied: END });
  await archive([]);
  world.others.clear();
  world.instances.length = 0;
  await spec.promotion?.promote(context());
  return { ...standby, queue, archive, published };
}

test("a standby retains the primary's backlog, and after its promotion archives it", async () => {
  const { ran, queue, archive, published } = await successor();
  assert.match(ran("pg_replication_slot_advance").join(), /'0\/300000'/);
  await archive([]);
  assert.deepEqual([queue(), published()], [[segment(3), segment(4)], BACKLOG.offset]);
  await archive(queue());
  await archive([]);
  assert.deepEqual([queue(), published()], [[], 5 * SEGMENT_BYTES]);
});

test("after a crash, a file that the archive refuses is tried again when another has succeeded, and then given up", async () => {
  const { ran, queue, archive, published } = await successor();
  await archive([]);
  for (const number of [3, 4]) await archive([], segment(number));
  await archive([], segment(4));
  assert.deepEqual([queue(), published()], [[], BACKLOG.offset], "the archive may be down");
  assert.equal(ran("pg_switch_wal").length, 1);

  await archive([]);
  assert.deepEqual(queue(), [segment(3), segment(4)]);
  await archive([], segment(3));
  await archive([segment(4)]);
  await archive([]);
  assert.deepEqual([queue(), published()], [[], 5 * SEGMENT_BYTES]);
});

test("after a clean stop the backlog is exact, so a refusal is reported and nothing is given up", async () => {
  const { queue, archive } = await successor({ isClosed: true, backlog: { ...BACKLOG, offset: 4 * SEGMENT_BYTES } });
  await archive([]);
  assert.match((await archive([], segment(4))).degraded ?? "", new RegExp(segment(4)));
  assert.deepEqual(queue(), [segment(4)]);
});

test("the unfinished segment of an earlier timeline does not block the archiver", async () => {
  const { world, queue, archive } = await successor({ isClosed: true, backlog: { ...BACKLOG, offset: END } });
  await archive([]);
  world.files.set(`${STATUS}${segment(5)}.ready`, "");
  assert.deepEqual([(await archive([], segment(5))).degraded, queue()], [undefined, []]);
});

test("a primary that was promoted by hand archives the backlog of its predecessor once it is adopted", async () => {
  const { world, context, addPeer, monitor, changeReading } = instance({ primaries: ["node1"] });
  for (const number of [3, 4, 5]) world.files.set(`/data/pg_wal/${segment(number)}`, "");
  addPeer("node2", "promoted", { lags: [], backlog: BACKLOG });
  await spec.start(context());
  changeReading({
    isStreaming: true,
    offset: END,
    applied: END,
    archiver: { segmentBytes: SEGMENT_BYTES, waiting: [] },
  });
  await monitor();

  world.others.clear();
  world.instances.splice(0, 1, { instance: "resource1", node: "node1", role: "promoted" });
  world.files.delete("/data/standby.signal");
  world.files.set("/data/pg_wal/00000002.history", "1\t0/5001F4\n");
  world.server.timeline = 2;
  await monitor();
  assert.deepEqual(
    [3, 4, 5].map((number) => world.files.has(`${STATUS}${segment(number)}.ready`)),
    [true, true, false],
  );
});

test("a switchover is refused if its target lacks the backlog", async () => {
  const { answers, context, archive, addPeer, changeReading } = await successor();
  await archive([]);
  addPeer("node2", "running");
  changeReading({ links: [{ node: "node2", offset: END, isAcknowledging: false }] });
  for (const number of [3, 4]) {
    answers.set("'oldest'", { stdout: JSON.stringify({ oldest: segment(number).slice(8), slots: [] }) });
    const veto = await spec.promotion?.veto?.(context(), { target: "node2", isPreview: true });
    assert.equal(veto === undefined, number === 3);
  }
});

test("a demotion does not wait for a slow archiver, and records its backlog", async () => {
  const { world, answers, context, queue, archive, stored } = await successor();
  await archive([]);
  await archive(queue());
  const backlog = [segment(5, 2), segment(6, 2)];
  for (const file of backlog) world.files.set(`${STATUS}${file}.ready`, "");
  Object.assign(world.server.control, {
    "Database cluster state": "shut down",
    "Latest checkpoint location": "0/700028",
    "Latest checkpoint's TimeLineID": "2",
  });
  answers.set("pgrep", { code: 1 });

  const ctx = context();
  const exit = deferred();
  let leftToArchiver: readonly string[] = [];
  const stop = async ({ signal }: DaemonStop = {}) => {
    if (signal === "SIGQUIT") {
      leftToArchiver = queue();
      exit.resolve(ctx.daemon.stop());
    }
    await exit.promise;
  };
  await spec.promotion?.demote({ ...ctx, daemon: { ...ctx.daemon, stop } });
  assert.deepEqual([leftToArchiver, queue()], [backlog.slice(0, 1), backlog]);
  assert.deepEqual(stored().backlog, { offset: 5 * SEGMENT_BYTES, histories: [] });
});

test("each segment of a backlog is taken from the timeline that finished it", () => {
  const ancestors = [
    { history: "00000001", offset: 2.5 * SEGMENT_BYTES },
    { history: "00000003", offset: 4 * SEGMENT_BYTES },
  ];
  const segments = segmentsBetween(SEGMENT_BYTES, 4 * SEGMENT_BYTES, ancestors, SEGMENT_BYTES);
  assert.deepEqual(segments, [segment(1), segment(2, 3), segment(3, 3)]);
});

test("the end of a record counts the headers of the pages that it enters", () => {
  const geometry = { pageBytes: 8192, segmentBytes: SEGMENT_BYTES };
  const ends = [8072, 8080, 8192, SEGMENT_BYTES - 8].map((start) => endOfRecord(start, 114, geometry));
  assert.deepEqual(ends, [8192, 8224, 8336, SEGMENT_BYTES + 152]);
});
