// The names and files of Pacemaker's secrets.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import {
  pacemakerSecretName,
  pacemakerSecretReference,
  readPacemakerSecret,
  writePacemakerSecret,
} from "../../../runtime/client/pacemaker-secrets.ts";
import { isValidSecretName } from "../../../runtime/model/records/cluster-secrets.ts";

const PASSWORD = { resource: "db", parameter: "password" };

test("each parameter of each resource has a valid name of its own", () => {
  const long = "r".repeat(300);
  const pairs = [
    ["a.b", "c"],
    ["a", "b.c"],
    ["a", "b_c"],
    ["bücher", "pass word"],
    ["bächer", "pass word"],
    [long, "x"],
    [long, "y"],
  ] as const;

  const names = pairs.map(([resource, parameter]) => pacemakerSecretName({ resource, parameter }));

  assert.equal(new Set(names.filter(isValidSecretName)).size, pairs.length);
  assert.equal(pacemakerSecretReference(PASSWORD), "secret:cluster:db.password");
});

test("the files are private, have Pacemaker's format, and are checked when they are read", async (context) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-secret-"));
  context.after(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "db/password");
  assert.ok("problem" in (await readPacemakerSecret(PASSWORD, directory)));

  await writePacemakerSecret(PASSWORD, " a b", directory);

  assert.equal(readFileSync(path, "utf8"), " a b\n");
  assert.equal(readFileSync(`${path}.sign`, "utf8"), "38931ab3ba363b33d7fb0f21c24f5aa7\n");
  const modes = [join(directory, "db"), path, `${path}.sign`].map((each) => statSync(each).mode & 0o777);
  assert.deepEqual(modes, [0o700, 0o600, 0o600]);
  assert.deepEqual(await readPacemakerSecret(PASSWORD, directory), { secret: " a b" });

  writeFileSync(path, "other\n");
  assert.ok("problem" in (await readPacemakerSecret(PASSWORD, directory)));
  await assert.rejects(writePacemakerSecret(PASSWORD, "a ", directory), { code: "bad-value" });
  const outside = { resource: "db", parameter: "../escaped" };
  await assert.rejects(writePacemakerSecret(outside, "x", directory), { code: "bad-value" });
});
