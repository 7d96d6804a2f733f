// Contents travel between members in short pieces, and only an intact one arrives.

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ContentStore, contentDirectory, digestOf } from "../../../runtime/node/files/store.ts";
import { fetchFrom, pacedReader } from "../../../runtime/node/files/transfer.ts";
import { PIECE_BYTES } from "../../../runtime/protocol/peer/files.ts";

test("contents of any size arrive, around a missing and a damaged one", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "transfer-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const store = new ContentStore(directory);
  const sizes = [PIECE_BYTES, 0, 1, PIECE_BYTES - 1, 3 * PIECE_BYTES + 7, ...Array(100).fill(10)];
  const contents = sizes.map((size, at) => Buffer.alloc(size, `${at},`));
  const damaged = Buffer.from("whole");
  await store.write([...contents, damaged]);
  writeFileSync(join(contentDirectory(directory), digestOf(damaged)), "torn");

  let pausedMs = 0;
  const after = (delayMs, resume) => {
    pausedMs += delayMs;
    resume();
  };
  const read = pacedReader(store, { after });
  const call = async (_peer, _method, params) => {
    const response = await read(params);
    assert.ok(response.pieces.reduce((sum, { bytes }) => sum + bytes.length, 0) <= PIECE_BYTES);
    return response;
  };
  const wanted = [Buffer.from("missing"), ...contents.slice(0, 3), damaged, ...contents.slice(3)].map(digestOf);
  const arrived = [];
  for await (const some of fetchFrom({ call }, 2, wanted)) arrived.push(...some);
  assert.deepEqual(arrived.map(digestOf), contents.map(digestOf));
  assert.ok(pausedMs >= Buffer.concat(contents).length / 1_000, "at most 1 MB in a second");
});
