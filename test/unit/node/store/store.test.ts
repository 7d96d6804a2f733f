// The store on a real directory, and on a disk that loses unsynced data, where it is recovered from every prefix of its
// operations.
// The mark (MARK) is a file that records how much of the log was synced. It tells damage from a torn last write.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { setImmediate as settled } from "node:timers/promises";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { makePatchset } from "../../../../runtime/kernel/cib/patchset.ts";
import { durableDocument, emptyCib, versionOf, withVersion } from "../../../../runtime/kernel/cib/version.ts";
import type { CibEdit, LogPosition, StoreRecord } from "../../../../runtime/kernel/messages.ts";
import { realFiles, type StoreFiles } from "../../../../runtime/node/store/files.ts";
import { STORE_VERSION } from "../../../../runtime/node/store/format.ts";
import { FIRST_SUM, makeFrame } from "../../../../runtime/node/store/frames.ts";
import { MARK } from "../../../../runtime/node/store/mark.ts";
import { openStore, type Store } from "../../../../runtime/node/store/store.ts";
import { SystoleError } from "../../../../runtime/os/errors.ts";
import { seeded } from "../../kernel/cluster.ts";
import { CUT_KINDS, MemoryDisk } from "./memory-disk.ts";

const root = mkdtempSync(join(tmpdir(), "systole-store-"));
after(() => rmSync(root, { recursive: true, force: true }));

const FOUNDED: LogPosition = {
  primaryNumber: 0,
  index: 0,
  adoptedPrimary: 1,
  wholePrimary: 1,
  promisedPrimary: 1,
  promisedMembers: [{ id: 1, incarnation: 7 }],
  intact: true,
  empty: false,
};

/** The records of one incarnation: a promise, a full document, then a sequence of changes. */
function* recordSequence(): Generator<StoreRecord[], never> {
  let document = durableDocument(emptyCib());
  yield [{ record: "promise", primaryNumber: 1, members: FOUNDED.promisedMembers }];
  yield [
    { record: "whole", snapshot: { cib: document, position: FOUNDED, recentRequests: [], history: [] } },
    { record: "adopt", primaryNumber: 1 },
  ];
  for (let index = 1; ; index += 1) {
    const { entry, next } = change(document, index);
    document = next;
    yield [{ record: "entry", entry }];
  }
}

function change(document: Element, index: number, ...more: CibEdit[]) {
  const path = [{ name: "configuration" }, { name: "crm_config" }, { name: "nvpair", id: `p${index % 5}` }];
  const edited = applyEdits(document, [
    { edit: "set", path, attributes: { value: String(index), padding: "x".repeat(400) } },
    ...more,
  ]);
  assert.ok(edited.ok);
  const version = versionOf(document);
  const next = withVersion(edited.cib, { ...version, epoch: version.epoch + 1 });
  const patchset = makePatchset(document, next);
  const entry = {
    primaryNumber: 1,
    index,
    requestId: `r${index}`,
    who: "w",
    why: "y",
    epochMs: index,
    patchset,
    durable: true,
  };
  return { entry, next };
}

async function write(store: Store, records: Generator<StoreRecord[], never>, batches: number): Promise<void> {
  for (let i = 0; i < batches; i += 1) await store.persist(records.next().value);
}

test("an empty directory gives an empty, private store that is not intact; written records survive a restart", async () => {
  const directory = join(root, "a", "b");
  const store = await openStore(directory);
  assert.equal(store.initial.position.empty, true);
  assert.equal(store.initial.position.intact, false);
  assert.equal(store.initial.cib, undefined);
  await write(store, recordSequence(), 12);
  await store.close();
  const again = await openStore(directory);
  assert.deepEqual(again.initial.position, { ...FOUNDED, primaryNumber: 1, index: 10 });
  assert.equal(again.initial.cib?.attributes["epoch"], "10");
  assert.equal(again.initial.recentRequests.length, 10);
  assert.equal(again.initial.entries.length, 10);
  assert.deepEqual(again.initial.notes, []);
  await again.close();
  assert.equal(statSync(directory).mode & 0o777, 0o700);
  for (const name of readdirSync(directory)) assert.equal(statSync(join(directory, name)).mode & 0o777, 0o600);
});

test("an interrupted initialisation leaves an empty store", async () => {
  const directory = join(root, "founding");
  const store = await openStore(directory);
  await write(store, recordSequence(), 1);
  await store.close();
  const again = await openStore(directory);
  assert.equal(again.initial.position.empty, true);
  assert.equal(again.initial.position.promisedPrimary, 1);
  await again.close();
});

test("the log rotates to the next generation and stays bounded", async () => {
  const directory = join(root, "rotate");
  const store = await openStore(directory, { rotateBytes: 4000 });
  await write(store, recordSequence(), 102);
  await store.close();
  const names = readdirSync(directory);
  assert.equal(names.length, 3, names.join(" "));
  assert.ok(statSync(join(directory, names.find((name) => name.startsWith("log")) ?? "")).size < 6000);
  const again = await openStore(directory);
  assert.equal(again.initial.position.index, 100);
  assert.equal(again.initial.recentRequests.length, 100);
  await again.close();
});

test("a torn tail is truncated and the store continues", async () => {
  const directory = join(root, "torn");
  const store = await openStore(directory);
  const records = recordSequence();
  await write(store, records, 6);
  await store.close();
  const log = join(directory, "log-2");
  const bytes = readFileSync(log);
  const files: StoreFiles = realFiles;
  writeFileSync(log, bytes.subarray(0, bytes.length - 10));
  // The mark is written without waiting, so a power cut loses it too.
  rmSync(join(directory, MARK));
  const again = await openStore(directory, { files });
  assert.equal(again.initial.position.index, 3);
  assert.equal(again.initial.position.intact, true);
  assert.equal(again.initial.notes[0]?.code, "store-tail");
  const { entry } = change(again.initial.cib ?? emptyCib(), 4);
  await again.persist([{ record: "entry", entry }]);
  await again.close();
  const third = await openStore(directory);
  assert.equal(third.initial.position.index, 4);
  assert.deepEqual(third.initial.notes, []);
  await third.close();
});

test("any flipped bit in acknowledged data is damage: the store is set aside, has no vote, and starts", async () => {
  const directory = join(root, "rot");
  const random = seeded(11);
  for (let round = 0; round < 60; round += 1) {
    rmSync(directory, { recursive: true, force: true });
    const store = await openStore(directory);
    await write(store, recordSequence(), 8);
    await store.close();
    const name = round % 2 === 0 ? "log-2" : "snapshot-2";
    const bytes = readFileSync(join(directory, name));
    let at = 0;
    for (let flips = 1 + (round % 8); flips > 0; flips -= 1) {
      // Damage at the end of the log looks like a torn write.
      at = Math.floor(random() * bytes.length);
      if (round % 4 === 0) at = bytes.length - 1 - Math.floor(random() * 200);
      bytes[at] = (bytes[at] ?? 0) ^ (1 << Math.floor(random() * 8));
    }
    if (bytes.equals(readFileSync(join(directory, name)))) continue;
    writeFileSync(join(directory, name), bytes);
    const again = await openStore(directory);
    assert.equal(again.initial.position.intact, false, `${name} at ${at}`);
    assert.equal(again.initial.position.empty, false);
    assert.equal(again.initial.notes[0]?.code, "store-damaged");
    const whole = recordSequence();
    whole.next();
    await again.persist(whole.next().value);
    await again.close();
    const third = await openStore(directory);
    assert.equal(third.initial.position.intact, true);
    assert.ok(readdirSync(directory).some((file) => file.startsWith("damaged-")));
    await third.close();
  }
});

test("the loss of synced data is damage: the end of the log, or all of it", async () => {
  const directory = join(root, "gone");
  for (const gone of ["end", "log", "everything"] as const) {
    rmSync(directory, { recursive: true, force: true });
    const store = await openStore(directory);
    await write(store, recordSequence(), 8);
    await store.close();
    const log = join(directory, "log-2");
    const bytes = readFileSync(log);
    if (gone === "end") writeFileSync(log, bytes.subarray(0, bytes.length - 10));
    else rmSync(log);
    if (gone === "everything") rmSync(join(directory, "snapshot-2"));
    const again = await openStore(directory);
    assert.equal(again.initial.position.intact, false, gone);
    assert.equal(again.initial.position.empty, false, gone);
    assert.equal(again.initial.notes[0]?.code, "store-damaged");
    await again.close();
  }
});

test("an unreadable mark is ignored, and an old one covers only its own records", async () => {
  const directory = join(root, "mark");
  const store = await openStore(directory);
  const records = recordSequence();
  await write(store, records, 5);
  const old = readFileSync(join(directory, MARK));
  await write(store, records, 3);
  await store.close();
  for (const mark of [old, old.subarray(0, 20), Buffer.from("nothing"), Buffer.alloc(0)]) {
    writeFileSync(join(directory, MARK), mark);
    const again = await openStore(directory);
    assert.deepEqual(again.initial.notes, []);
    assert.equal(again.initial.position.index, 6);
    await again.close();
  }
});

test("corruption of the last change of an idle log is damage, not a torn write, even before a power cut", async () => {
  for (const rested of [true, false]) {
    const disk = new MemoryDisk();
    const rests: (() => void)[] = [];
    const timers = {
      after: (_delayMs: number, call: () => void) => {
        rests.push(call);
        return () => rests.splice(rests.indexOf(call), 1);
      },
    };
    const store = await openStore("/state", { files: disk.files, timers });
    await write(store, recordSequence(), 5);
    await settled();
    assert.equal(rests.length, 1, "one rest is waited for, however much was written");
    if (rested) rests[0]?.();
    await settled();
    const left = disk.cut(seeded(1), "nothing");
    const log = left.names.get("/state/log-2")?.current;
    assert.ok(log);
    log[log.length - 1] = (log.at(-1) ?? 0) ^ 1;
    const again = await openStore("/state", { files: left.files });
    assert.equal(again.initial.position.intact, !rested);
    assert.equal(again.initial.notes[0]?.code, rested ? "store-damaged" : "store-tail");
    await again.close();
    await store.close();
  }
});

test("repeated damage keeps a bounded number of files", async () => {
  const directory = join(root, "again");
  for (let round = 0; round < 8; round += 1) {
    const store = await openStore(directory);
    const whole = recordSequence();
    whole.next();
    await store.persist(whole.next().value);
    await store.close();
    const snapshot = readdirSync(directory).find((name) => name.startsWith("snapshot-")) ?? "";
    rmSync(join(directory, snapshot));
  }
  assert.ok(readdirSync(directory).length <= 8, readdirSync(directory).join(" "));
});

test("a store of a later release is left alone", async () => {
  const directory = join(root, "later");
  const store = await openStore(directory);
  await write(store, recordSequence(), 3);
  await store.close();
  const header = { format: "systole-cib-store", version: STORE_VERSION + 1, generation: 2, base: "snapshot" };
  writeFileSync(join(directory, "snapshot-2"), makeFrame(FIRST_SUM, Buffer.from(JSON.stringify(header))).bytes);
  await assert.rejects(
    openStore(directory),
    (error) => error instanceof SystoleError && error.code === "store-version",
  );
});

test("a store of version 1 opens, and its next generation has version 2", async () => {
  const directory = join(root, "versions");
  mkdirSync(directory);
  const header = { format: "systole-cib-store", version: 1, generation: 1, base: "empty" };
  writeFileSync(join(directory, "log-1"), makeFrame(FIRST_SUM, Buffer.from(JSON.stringify(header))).bytes);
  const versions = () =>
    readdirSync(directory)
      .filter((name) => name !== MARK)
      .map((name) => /"version":(\d+)/.exec(readFileSync(join(directory, name), "latin1"))?.[1]);

  const store = await openStore(directory, { rotateBytes: 1 });
  assert.deepEqual(versions(), ["1"]);
  await write(store, recordSequence(), 3);
  await store.close();
  assert.deepEqual(versions(), ["2", "2"]);
});

test("a disk failure is reported with path and remedy, and no further write is accepted", async () => {
  const directory = join(root, "failing");
  for (const [system, code] of [
    ["ENOSPC", "disk-full"],
    ["EIO", "disk-failed"],
    ["EROFS", "disk-read-only"],
    ["EACCES", "directory-permission"],
  ] as const) {
    rmSync(directory, { recursive: true, force: true });
    const failing = { now: false };
    const { files } = new MemoryDisk(failing, system);
    const store = await openStore("/state", { files });
    const records = recordSequence();
    await write(store, records, 4);
    failing.now = true;
    await assert.rejects(store.persist(records.next().value), (error) => {
      assert.ok(error instanceof SystoleError);
      assert.equal(error.code, code);
      assert.match(error.message, /\/state/);
      return true;
    });
    failing.now = false;
    await assert.rejects(store.persist(records.next().value));
    await store.close();
  }
});

/** User and group "nobody" on every Linux. */
const NOBODY = 65_534;

test("an unwritable directory is refused at startup", async () => {
  const directory = mkdtempSync(join(root, "locked-"));
  chmodSync(directory, 0o500);
  // Root may write everywhere, so the test drops to the user nobody.
  const isRoot = process.geteuid?.() === 0;
  if (isRoot) process.seteuid?.(NOBODY);
  try {
    await assert.rejects(
      openStore(join(directory, "state")),
      (error) => error instanceof SystoleError && error.code === "directory-permission",
    );
  } finally {
    if (isRoot) process.seteuid?.(0);
  }
});

test("after a power cut at any moment, the store starts and has all acknowledged records", async () => {
  let cuts = 0;
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = seeded(seed);
    const disk = new MemoryDisk();
    // The index of the last acknowledged change: -2 is nothing, -1 the promise, and 0 the full document.
    const state = { acknowledged: -2 };
    const images: { disk: MemoryDisk; acknowledged: number }[] = [];
    disk.onStep = () => {
      const kind = CUT_KINDS[Math.floor(random() * CUT_KINDS.length)];
      if (random() < 0.35) images.push({ disk: disk.cut(random, kind), acknowledged: state.acknowledged });
    };
    const store = await openStore("/state", { files: disk.files, rotateBytes: 3000 });
    const records = recordSequence();
    for (let i = 0; i < 14; i += 1) {
      await store.persist(records.next().value);
      state.acknowledged = i - 1;
    }
    await store.close();
    for (const image of images) {
      cuts += 1;
      await startFrom(image.disk, image.acknowledged, `seed ${seed}`, random);
    }
  }
  assert.ok(cuts > 1000, `${cuts} cuts`);
});

/** Recovers from the disk, checks the result, and cuts the power once more during recovery. */
async function startFrom(disk: MemoryDisk, acknowledged: number, about: string, random: () => number): Promise<void> {
  const again: MemoryDisk[] = [];
  disk.onStep = () => {
    if (again.length === 0 && random() < 0.3) again.push(disk.cut(random));
  };
  for (const [i, image] of [disk, ...again].entries()) {
    const store = await openStore("/state", { files: image.files });
    const { position } = store.initial;
    if (acknowledged >= 0) {
      assert.equal(
        position.intact,
        true,
        `${about} start ${i}: damaged: ${store.initial.notes.map((note) => note.text).join()} ${[...image.names.keys()]}`,
      );
      assert.ok(position.index >= acknowledged, `${about} start ${i}: ${position.index} < ${acknowledged}`);
      assert.ok(position.index <= acknowledged + 1);
    } else if (acknowledged === -1) {
      assert.equal(position.promisedPrimary, 1, about);
      assert.ok(position.empty || position.intact, about);
    } else {
      assert.ok(position.empty || position.intact, about);
    }
    await store.close();
    if (i === 0 && again.length === 0) again.push(disk.cut(random));
  }
}
