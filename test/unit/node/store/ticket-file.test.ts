// Tests what the next incarnation of a node finds of its tickets.

import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { changedRecord } from "../../../../runtime/model/records/ticket-record.ts";
import { realFiles } from "../../../../runtime/node/store/files.ts";
import { TicketFile, type TicketFileOptions } from "../../../../runtime/node/store/ticket-file.ts";

const GRANT = changedRecord("paris", undefined, { id: "paris", granted: "true" }, 60_000);
const REVOCATION = changedRecord("rome", undefined, { id: "rome", granted: "false" }, undefined);

async function saved(t: TestContext) {
  const stateDirectory = mkdtempSync(join(tmpdir(), "tickets-"));
  t.after(() => rmSync(stateDirectory, { recursive: true }));
  const warnings: string[] = [];
  const open = (options: Partial<TicketFileOptions> = {}) =>
    new TicketFile({ stateDirectory, cluster: "a", boot: "1", warn: (text) => warnings.push(text), ...options });

  const file = open();
  assert.equal(await file.load(), undefined);
  file.save({ records: [GRANT, REVOCATION], atMs: 5000 });
  assert.equal(await file.flush(), undefined);
  return { open, warnings, stateDirectory };
}

test("the tickets survive a restart, and their leases count from the same moment", async (t) => {
  const { open, warnings } = await saved(t);
  const snapshot = await open().load();

  assert.deepEqual([snapshot?.records, warnings], [[GRANT, REVOCATION], []]);
  assert.ok(Math.abs(snapshot!.atMs - 5000) < 1500);
});

test("only the revocations survive a reboot, and nothing applies to another cluster", async (t) => {
  const { open } = await saved(t);
  const records = (await open({ boot: "2" }).load())?.records.map(({ permit, state }) => [permit, state]);

  assert.deepEqual(records, [
    ["forgotten", undefined],
    ["revoked", undefined],
  ]);
  assert.equal(await open({ cluster: "b" }).load(), undefined);
});

test("a damaged file is reported, and grants nothing", async (t) => {
  const { open, warnings, stateDirectory } = await saved(t);
  writeFileSync(join(stateDirectory, "tickets.json"), "{");
  assert.deepEqual([await open().load(), warnings.length], [undefined, 1]);
});

test("a failed write is reported, leaves no old grant, and is repeated", async (t) => {
  const { open, stateDirectory } = await saved(t);
  const files = { ...realFiles };
  const file = open({ files });
  files.open = () => Promise.reject(new Error("full"));
  file.save({ records: [REVOCATION], atMs: 0 });
  assert.ok(await file.flush());
  assert.deepEqual(readdirSync(stateDirectory), []);

  files.open = realFiles.open;
  assert.equal(await file.flush(), undefined);
  assert.deepEqual((await open().load())?.records, [REVOCATION]);
});
