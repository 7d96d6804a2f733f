// The built `systole/client` against real nodes, used as an installed package.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import type { Progress } from "systole/client";
import { recordedRules } from "../../runtime/model/records/quorum.ts";
import { allPages, ROOT } from "../docs/pages.ts";
import { eventually } from "../eventually.ts";
import { Cluster } from "../lab/cluster.ts";
import { operatorChanges } from "../lab/history.ts";

const { connect, hasCode }: typeof import("systole/client") = await import(join(ROOT, "dist/client.mjs"));
const run = promisify(execFile);

const BROKEN = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "broken", summary: "Cannot start", parameters: Type.Object({}), permissions: {},
  monitor: async () => "stopped",
  async start() { throw new Error("the port is taken"); },
  async stop() {},
});
`;

/** Compiles a program against the package's own declarations, and runs it. */
async function compileAndRun(directory: string, source: string, socket: string): Promise<string> {
  mkdirSync(join(directory, "node_modules"), { recursive: true });
  symlinkSync(ROOT, join(directory, "node_modules/systole"));
  symlinkSync(join(ROOT, "node_modules/@types"), join(directory, "node_modules/@types"));
  const misuse = "// @ts-expect-error\nexport const wrong = () => cluster.resources.create({ id: 1 });\n";
  writeFileSync(join(directory, "example.mts"), source + misuse);
  const compiler = join(ROOT, "node_modules/typescript/bin/tsc");
  const flags = [
    "--ignoreConfig",
    "--strict",
    "--skipLibCheck",
    "--module",
    "nodenext",
    "--target",
    "es2023",
    "--types",
    "node",
  ];
  await run(process.execPath, [compiler, ...flags, "example.mts"], { cwd: directory });
  const env = { ...process.env, SYSTOLE_SOCKET: socket };
  return (await run(process.execPath, ["example.mjs"], { cwd: directory, env })).stdout;
}

test("a program manages resources through the library alone", async (t) => {
  const lab = await Cluster.create(t, { nodes: 2 });
  const [one] = lab.nodes;
  assert.ok(one);
  for (const node of lab.nodes) lab.start(node);
  await lab.together(...lab.nodes);
  const cluster = await connect({ socket: one.socketPath, who: "robot" });
  t.after(() => cluster.close());
  const resourceIds = async () => (await cluster.status()).resources.map(({ id }) => id);
  await cluster.options.setProperty("stonith-enabled", "false").apply({ reason: "a test" });
  assert.match(JSON.stringify((await operatorChanges(cluster)).at(-1)), /for robot.*a test/);

  await t.test("the quorum mode is previewed and changed", async () => {
    await eventually(async () => recordedRules((await cluster.cib.query()).element), "the mode is recorded");
    const plan = await cluster.quorum.set("lowest-id", { plan: true });
    assert.deepEqual([plan.mode, (await cluster.quorum.get()).mode], ["lowest-id", "majority"]);

    const { previous } = await cluster.quorum.set("lowest-id");
    assert.deepEqual([previous, (await cluster.quorum.get()).mode], ["majority", "lowest-id"]);
  });

  await t.test("the example of the manual creates, previews, moves and deletes", async () => {
    const [example, output] = allPages().find(({ path }) => path.endsWith("/client.md"))?.blocks ?? [];
    assert.ok(example && output);
    const printed = await compileAndRun(join(dirname(one.socketPath), "example"), `${example.text}\n`, one.socketPath);
    assert.equal(printed.trim(), output.text.trim());
    await eventually(async () => (await resourceIds()).length === 0, "the resource is deleted");
  });

  await t.test("a preview, a refused confirmation and a wrong parameter change nothing", async () => {
    const create = await cluster.resources.create({ id: "mail", agent: "dummy" });
    assert.ok((await create.preview()).actions.some(({ verb, subject }) => verb === "Start" && subject === "mail"));
    assert.deepEqual(await resourceIds(), []);
    await (await create.apply()).settled();
    const changes = await operatorChanges(cluster);
    const declined = cluster.resources.stop("mail").apply({ confirm: () => false });
    await assert.rejects(declined, (error) => hasCode(error, "not-confirmed"));
    const typo = await cluster.resources.update("mail", { parameters: { dealy: "1s" } });
    await assert.rejects(typo.apply(), (error) => hasCode(error, "unknown-parameter"));
    assert.deepEqual(await operatorChanges(cluster), changes);
    await (await cluster.resources.delete("mail")).apply();
  });

  await t.test("a failing agent makes settled throw, with its reason", async () => {
    writeFileSync(join(lab.directory, "broken.ts"), BROKEN);
    assert.equal((await lab.systole(one, "plugin", "add", "./broken.ts", "--yes")).code, 0);
    const applied = await (await cluster.resources.create({ id: "db", agent: "broken" })).apply();
    const progress: Progress[] = [];
    await assert.rejects(
      applied.settled({ onProgress: (each) => progress.push(each) }),
      (error) => hasCode(error, "held") && error.message.includes("the port is taken"),
    );
    assert.ok(progress.some(({ kind }) => kind === "incident"));
  });
});
