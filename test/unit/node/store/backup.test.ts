// Backups round-trip, modified or foreign files are refused, and nothing is overwritten by accident.

import assert from "node:assert/strict";
import { chmodSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { type Backup, readBackup, writeBackup } from "../../../../runtime/client/backup/file.ts";
import { snapshotOf } from "../../../../runtime/kernel/cib/log.ts";
import { restoredSnapshot } from "../../../../runtime/model/restore.ts";
import { restoreBackup } from "../../../../runtime/node/store/backup.ts";
import { openStore, STORE_DIRECTORY } from "../../../../runtime/node/store/store.ts";
import { SystoleError } from "../../../../runtime/os/errors.ts";
import { grow, newLog } from "../../kernel/cib/log-harness.ts";

const directory = mkdtempSync(join(tmpdir(), "systole-backup-"));
after(() => rmSync(directory, { recursive: true, force: true }));
let created = 0;
const fresh = (): string => join(directory, `${++created}`);

function backupOf(changes: number): Backup {
  const log = grow(newLog(), changes);
  const position = { ...log.position, promisedMembers: [{ id: 3, incarnation: 9 }] };
  const snapshot = { ...snapshotOf(log), position };
  return { cluster: "shop", node: "n1", release: "1", takenEpochMs: 5, snapshot };
}

function failsWith(code: string, words: RegExp) {
  return (error: unknown) => error instanceof SystoleError && error.code === code && words.test(error.message);
}

test("a backup round-trips, and only its owner may read it", async () => {
  const file = fresh();
  const backup = backupOf(12);
  await writeBackup(file, backup, false);
  assert.deepEqual(await readBackup(file), backup);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  assert.deepEqual(
    readdirSync(directory).filter((name) => name.endsWith(".new")),
    [],
  );
});

test("an existing file is overwritten only on request, and stays private", async () => {
  const file = fresh();
  await writeBackup(file, backupOf(1), false);
  chmodSync(file, 0o644);
  await assert.rejects(writeBackup(file, backupOf(2), false), failsWith("backup-exists", /--overwrite/));
  assert.equal((await readBackup(file)).snapshot.history.length, 1);
  await writeBackup(file, backupOf(2), true);
  assert.equal((await readBackup(file)).snapshot.history.length, 2);
  assert.equal(statSync(file).mode & 0o777, 0o600);
  await assert.rejects(
    writeBackup(join(fresh(), "no", "such"), backupOf(1), false),
    failsWith("backup-unwritable", /ENOENT/),
  );
});

test("a modified or foreign file is refused with a message", async () => {
  const file = fresh();
  await writeBackup(file, backupOf(3), false);
  const good = readFileSync(file);
  for (let at = 0; at < good.length; at += 97) {
    const bad = Buffer.from(good);
    bad[at] = (bad[at] ?? 0) ^ 1;
    writeFileSync(file, bad);
    await assert.rejects(readBackup(file), failsWith("backup-invalid", /not a backup|damaged/), `flipped at ${at}`);
  }
  for (const length of [0, 10, good.length / 2, good.length - 2]) {
    writeFileSync(file, good.subarray(0, length));
    await assert.rejects(readBackup(file), failsWith("backup-invalid", /not a backup|damaged/), `cut at ${length}`);
  }
  writeFileSync(file, String(good).replace('"version":2', '"version":4'));
  await assert.rejects(readBackup(file), failsWith("backup-version", /version 4/));
  await assert.rejects(readBackup(fresh()), failsWith("backup-unreadable", /ENOENT/));
});

test("a restored store starts with configuration, history and requests, and waits for no other node", async () => {
  const state = fresh();
  const backup = backupOf(20);
  assert.equal((await restoreBackup(state, backup, false)).aside, undefined);
  const { initial, close } = await opened(state);
  assert.deepEqual(initial.cib, backup.snapshot.cib);
  assert.deepEqual(initial.history, backup.snapshot.history);
  assert.deepEqual(initial.recentRequests, backup.snapshot.recentRequests);
  assert.deepEqual(initial.position, restoredSnapshot(backup.snapshot, undefined).position);
  assert.deepEqual(initial.position.promisedMembers, []);
  await close();
  for (const name of readdirSync(join(state, STORE_DIRECTORY))) {
    assert.equal(statSync(join(state, STORE_DIRECTORY, name)).mode & 0o777, 0o600, name);
  }
});

test("a non-empty store is replaced only on request, and is then moved aside; an empty one is used", async () => {
  const state = fresh();
  await (await opened(state)).close();
  await restoreBackup(state, backupOf(2), false);
  await assert.rejects(
    restoreBackup(state, backupOf(5), false),
    failsWith("store-not-empty", /has configuration 0\.2, so nothing was restored.*--overwrite/),
  );
  const { aside } = await restoreBackup(state, backupOf(5), true);
  assert.ok(aside !== undefined);
  const before = await openStore(aside);
  assert.equal(before.initial.history.length, 2);
  await before.close();
  const now = await opened(state);
  assert.equal(now.initial.history.length, 5);
  await now.close();
});

async function opened(state: string) {
  const store = await openStore(join(state, STORE_DIRECTORY));
  return { initial: store.initial, close: () => store.close() };
}
