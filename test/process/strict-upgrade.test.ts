// A node of 0.4.0 with lax plugins is upgraded. They stay lax, and each way to replace one lists the differences.

import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import type { UpgradeReport } from "../../runtime/client/upgrade/types.ts";
import { eventually } from "../eventually.ts";
import { Cluster, PROGRAM } from "../lab/cluster.ts";
import { releaseMissing, releaseProgram } from "../releases.ts";

/** Its start records the results of a standard API, which the bundle decides, and of `ctx`, which the node decides. */
const source = (name: string, directory: string, more = "") => `import { rm, unlink } from "node:fs/promises";
import { defineResourceAgent, Type } from "systole/sdk";
const file = "${directory}/${name}.runs";
const outcome = (work) => work.then(() => "ok", (error) => error.systemCode ?? error.code);
export default defineResourceAgent({
  name: "${name}", summary: "Probes", parameters: Type.Object({}), ${more}
  permissions: { read: [file], write: [file] },
  monitor: async ({ fs }) => ((await fs.stat(file)) === undefined ? "stopped" : "running"),
  async start({ fs }) {
    await fs.writeText(file, await outcome(unlink(file)) + " " + await outcome(fs.remove(file, { recursive: true })));
  },
  stop: () => rm(file, { force: true }),
});
`;

const [LAX, STRICT] = ["ok ok", "ENOENT EINVAL"];
const LISTED = /This version of \w+ is strict, and the one that it replaces is not.*ENOENT for a missing file/s;

test("lax plugins survive an upgrade, and none is replaced silently", {
  skip: releaseMissing("ab93ead"),
}, async (t) => {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node, earlier, { directory }] = [cluster.node("n1"), releaseProgram("ab93ead"), cluster];
  const write = (name: string, more = "", folder = directory): string => {
    mkdirSync(folder, { recursive: true });
    writeFileSync(join(folder, `${name}.ts`), source(name, directory, more));
    return join(folder, `${name}.ts`);
  };
  const run = (words: string, program = PROGRAM) => cluster.sh(node, `${process.execPath} ${program} ${words} 2>&1`);
  const refusal = async (words: string, program = PROGRAM): Promise<string> => {
    const { code, out, err } = await cluster.attempt(node, `${process.execPath} ${program} ${words}`);
    assert.notEqual(code, 0, words);
    return out + err;
  };
  const behaviourOf = async (name: string): Promise<string> => {
    await run(`resource restart ${name} --yes`);
    return readFileSync(join(directory, `${name}.runs`), "utf8");
  };

  const stored = write("stored");
  write("dropped", "", join(directory, "drop-ins"));
  const packed = join(directory, "packed-package/packed/plugin.mjs");
  mkdirSync(dirname(packed), { recursive: true });
  writeFileSync(join(directory, "packed-package/package.json"), JSON.stringify({ name: "packed", version: "1.0.0" }));
  await run(`plugin bundle ${write("packed")} ${packed}`, earlier);
  const plugins = [write("local"), write("declared", "strict: true,"), join(directory, "packed-package")];
  cluster.configure(node, { plugins, dropInDirectory: join(directory, "drop-ins") });
  await cluster.startAll(earlier);
  await run("property set stonith-enabled false --yes");
  await run(`plugin add ${stored} --yes`, earlier);
  await run("plugin approve dropped --yes", earlier);

  await t.test("on the node of 0.4.0", async () => {
    assert.doesNotMatch(await run(`plugin add ${write("fresh")} --yes`), /strict/);
    for (const name of ["stored", "fresh"]) await run(`resource create ${name} ${name} --yes`);
    assert.deepEqual([await behaviourOf("stored"), await behaviourOf("fresh")], [LAX, STRICT]);
    assert.match(await refusal(`plugin update ${stored}`), /If this version of stored is strict.*ENOENT/s);

    const { out } = await cluster.systole(node, "upgrade", "check", "--json", "--config", node.configPath);
    const { findings }: UpgradeReport = JSON.parse(out);
    const [blocker, ...others] = findings.filter(({ code }) => code === "becomes-strict");
    assert.deepEqual([blocker?.severity, others], ["blocker", []]);
    assert.match(blocker?.text ?? "", /plugin local /);
  });

  await run("resource stop stored fresh --yes --wait");
  await cluster.powerOff(node);
  await cluster.startAll();
  await run("resource start stored --yes --wait");

  await t.test("the upgrade replaces nothing", async () => {
    assert.equal(await behaviourOf("stored"), LAX);
    assert.match(await run("plugin approve dropped --update"), /is the approved version/);
    assert.match(await refusal(`plugin add ${stored} --yes`), /Use "systole plugin update"/);
  });

  await t.test("each replacement lists the differences, and needs approval", async () => {
    assert.match(await refusal(`plugin update ${stored}`), LISTED);
    assert.match(await refusal(`plugin update ${stored} --json`), LISTED);
    assert.match(await refusal(`plugin add ${directory}/packed.ts`), LISTED);
    write("dropped", "memoryLimitMiB: 96,", join(directory, "drop-ins"));
    assert.match(await refusal("plugin approve dropped --update"), LISTED);
    assert.match(await refusal("plugin approve dropped --update", earlier), LISTED);

    const { sha512 } = JSON.parse(await run(`plugin bundle ${stored} ${directory}/stored.mjs --json`));
    const file = join(directory, "cluster.ts");
    writeFileSync(file, (await run("config export")).replace(/("stored",.*?sha512:\s*")[^"]+/s, `$1${sha512}`));
    assert.match(await refusal(`config apply ${file}`), LISTED);
    assert.equal(await behaviourOf("stored"), LAX);
  });

  await t.test("an approved update is strict, and can be rolled back", async () => {
    const switchesTo = (expected: string) =>
      eventually(async () => (await behaviourOf("stored")) === expected, `the start records "${expected}"`);
    assert.match(await run(`plugin update ${stored} --yes`), LISTED);
    await switchesTo(STRICT);
    assert.doesNotMatch(await run("plugin rollback stored"), /strict/);
    await switchesTo(LAX);
    assert.match(await run("plugin rollback stored"), LISTED);

    const updated = await run(`plugin update ${write("stored", "strict: false,")} --yes`);
    assert.match(updated, /"strict: false" has no effect/);
    assert.doesNotMatch(updated, LISTED);
  });
});
