// `alert add` warns of a program that the node could not run, and still adds the alert.

import assert from "node:assert/strict";
import { chmodSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { Cluster } from "../lab/cluster.ts";

test("alert add warns of each program that alert test would refuse", async (t) => {
  // The user of alert programs may not enter the directory of the tests.
  const directory = mkdtempSync("/tmp/systole-alert-");
  t.after(() => rmSync(directory, { recursive: true }));
  chmodSync(directory, 0o755);
  mkdirSync(join(directory, "allowed"), { mode: 0o755 });
  const modes = { "allowed/good": 0o755, "allowed/plain": 0o644, "allowed/private": 0o700, outside: 0o755 };
  for (const [name, mode] of Object.entries(modes)) writeFileSync(join(directory, name), "#!/bin/sh\n", { mode });

  const cluster = await Cluster.create(t, { nodes: 1, config: { alertFolders: [join(directory, "allowed")] } });
  await cluster.startAll();
  const run = (...words: readonly string[]) => cluster.systole(cluster.node("n1"), "alert", ...words);

  const warned: string[] = [];
  const refused: string[] = [];
  for (const [at, name] of [...Object.keys(modes), "allowed/missing"].entries()) {
    const { changed, warnings } = JSON.parse((await run("add", `a${at}`, join(directory, name), "--json")).out);
    assert.equal(changed, true);
    if (warnings !== undefined) warned.push(name);
    if ((await run("test", `a${at}`)).code !== 0) refused.push(name);
  }

  // Under root, alert programs run as another user, who cannot execute a file of mode 0700.
  const ofRoot = process.getuid?.() === 0 ? ["allowed/private"] : [];
  const expected = ["allowed/plain", ...ofRoot, "outside", "allowed/missing"];
  assert.deepEqual({ warned, refused }, { warned: expected, refused: expected });
});
