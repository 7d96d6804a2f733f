// `systole web token`.

import assert from "node:assert/strict";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { runCli } from "../../../../runtime/cli/program.ts";
import { SILENT } from "../../../docs/commands-page.ts";

function setUp(t: TestContext) {
  const parent = mkdtempSync(join(tmpdir(), "systole-tokens-"));
  t.after(() => rmSync(parent, { recursive: true, force: true }));
  const directory = join(parent, "tokens");
  const text = async (...words: string[]) => {
    let out = "";
    await runCli(["web", "token", ...words, "--dir", directory, "--socket", join(parent, "no-node.sock")], {
      ...SILENT,
      out: (more) => (out += more),
    });
    return out;
  };
  const json = async (...words: string[]) => JSON.parse(await text(...words, "--json"));
  const ids = async () => (await json("list")).tokens.map(({ id }: { id: string }) => id).sort();
  return { directory, text, json, ids };
}

test("a token is read-only for 30 days by default, and is printed only once", async (t) => {
  const { text, json } = setUp(t);
  const [, id = "", secret = ""] = /systole_(\w+)_(\w+)/.exec(await text("create", "bob")) ?? [];
  const [token] = (await json("list")).tokens;
  assert.deepEqual([token.id, token.name, token.role, token.expired], [id, "bob", "reader", false]);
  assert.equal(token.expiresEpochMs - token.createdEpochMs, 30 * 86_400_000);
  assert.match(await text("list"), new RegExp(`^${id} +bob +reader +expires `));
  assert.doesNotMatch((await text("list")) + (await text("list", "--json")), new RegExp(`${secret}|sha256`));
});

test("revoke takes an id, or all tokens of a holder", async (t) => {
  const { json, ids } = setUp(t);
  const [first, second] = await Promise.all(["alice", "alice", "bob", "bob"].map((name) => json("create", name)));
  assert.equal((await json("revoke", "bob")).revoked.length, 2);
  assert.equal((await json("revoke", "bob")).error.code, "not-found");
  assert.deepEqual(await ids(), [first.id, second.id].sort());
  await json("revoke", first.id);
  assert.deepEqual(await ids(), [second.id]);
});

test("invalid names and lifetimes are refused, and nothing is written", async (t) => {
  const { directory, json, ids } = setUp(t);
  for (const name of ["", "eve) (for root", "a\nb", "x".repeat(65)])
    assert.equal((await json("create", name)).error.code, "usage", name);
  for (const lifetime of ["30", "0d", "366d", "-1h", "5months", "1.5h", "never"])
    assert.equal((await json("create", "bob", `--expires=${lifetime}`)).error.code, "invalid-duration", lifetime);
  assert.deepEqual(await ids(), []);
  assert.equal(existsSync(directory), false);
});

test("a damaged file is no token, and does not hide the others", async (t) => {
  const { directory, json, ids } = setUp(t);
  const [kept, truncated, incomplete] = await Promise.all(["a", "b", "c"].map((name) => json("create", name)));
  writeFileSync(join(directory, `${truncated.id}.token`), "{");
  writeFileSync(join(directory, `${incomplete.id}.token`), JSON.stringify({ id: incomplete.id }));
  assert.deepEqual(await ids(), [kept.id]);
});

test("--if-missing keeps the holder's token, and refuses another role", async (t) => {
  const { json, ids } = setUp(t);
  const { id } = await json("create", "bob", "--if-missing");

  assert.equal((await json("create", "bob", "--if-missing")).changed, false);
  assert.equal((await json("create", "bob", "--if-missing", "--role", "administrator")).error.code, "exists");
  assert.deepEqual(await ids(), [id]);
});
