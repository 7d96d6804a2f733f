// Tests what the lab tells the runner: skip reasons, results from private namespaces, and logs.

import assert from "node:assert/strict";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { after, test } from "node:test";
import { build } from "esbuild";
import { Cluster } from "../../lab/cluster.ts";
import { attempt } from "../../lab/command.ts";
import { requires } from "../../lab/requires.ts";
import { withScope } from "../../scope.ts";

const BUNDLE = { bundle: true, format: "esm", platform: "node" } as const;

const directory = mkdtempSync(join(tmpdir(), "systole-reporting-"));
after(() => rmSync(directory, { recursive: true }));

test("a skip reason names everything that is missing", () => {
  assert.equal(requires({ sh: "dash", "/bin/sh": "dash" }), false);
  assert.equal(requires({ nonesuch: "none" }, "../shared/none"), "missing: nonesuch (Debian: none), ../shared/none");
});

test("a skip and a failure in namespaces reach the reporter", { skip: requires("namespaces") }, async () => {
  const report = async (definition: string): Promise<string> => {
    const file = join(directory, "inner.mjs");
    const source = `import { test } from "node:test";
      import { inNamespaces } from "${join(import.meta.dirname, "../../lab/namespaces.ts")}";
      inNamespaces("outer", {}, () => ${definition});`;
    await build({ stdin: { contents: source, resolveDir: directory }, outfile: file, ...BUNDLE });

    const reporter = ["--test-reporter=tap", "--test-reporter-destination=stderr"];
    const options = { env: { PATH: process.env["PATH"] } };
    return (await attempt([process.execPath, ...reporter, file], options)).err;
  };

  assert.match(await report('test("inner", { skip: "no disk" })'), /inner # SKIP no disk.*^ok 1 - outer/ms);
  assert.match(await report('test("inner", () => { throw new Error("broken"); })'), /^not ok 1 - outer.*broken/ms);
});

test("a cluster keeps its nodes' logs in SYSTOLE_TEST_LOGS", async () => {
  process.env["SYSTOLE_TEST_LOGS"] = directory;
  const name = await withScope(async (scope) => {
    const cluster = await Cluster.create(scope);
    const machine = cluster.machine(cluster.node("n2"));
    machine.start(["echo", "last line"]);
    await machine.ended();
    return basename(cluster.directory);
  });
  assert.equal(readFileSync(join(directory, name, "n2/log"), "utf8"), "last line\n");
});
