// Follows a plugin that a configuration file pins, on real nodes: installed, updated with a renamed parameter, exported
// and rolled back, without a restart.
//
// The steps at the end of the file share one cluster, and each builds on the one before.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { generateKeyPairSync } from "node:crypto";
import { mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { connect } from "../../../runtime/client/mod.ts";
import { signDigest } from "../../../runtime/plugin-host/signatures.ts";
import { ROOT } from "../../docs/pages.ts";
import { Cluster, PROGRAM } from "../../lab/cluster.ts";
import { runCommand } from "../in-process.ts";

/**
 * The source of an agent that logs its starts and stops ("running", "stopped") in the file `calls`. `name` and `schema`
 * define the parameter for its directory, and `more` adds other parameters.
 */
const lamp = (
  name: string,
  schema: string,
  more = "",
) => `import { defineResourceAgent, Renamed, Type } from "systole/sdk";
const become = (state) => async ({ fs, node, params }) => {
  const file = params.${name} + "/calls";
  await fs.writeText(file, ((await fs.readText(file)) ?? "") + state + " ");
  await fs.writeText(params.${name} + "/" + node + ".state", state);
};
export default defineResourceAgent({
  name: "lamp", summary: "A lamp",
  parameters: Type.Object({ ${name}: ${schema}, limit: Type.Integer({ default: 1 })${more} }),
  reloadable: ["limit"],
  permissions: { read: ["{${name}}/*"], write: ["{${name}}/*"], run: ["lampctl {${name}}"] },
  monitor: async ({ fs, node, params }) => (await fs.readText(params.${name} + "/" + node + ".state")) ?? "stopped",
  start: become("running"),
  stop: become("stopped"),
});
`;
const RENAMED = 'Renamed("dir", Type.String())';

const { privateKey, publicKey } = generateKeyPairSync("ed25519");

async function setUp(t: Parameters<typeof Cluster.create>[0]) {
  const cluster = await Cluster.create(t, { nodes: 2 });
  const [one] = cluster.nodes;
  assert.ok(one);
  const write = (file: string, text: string): void => writeFileSync(join(cluster.directory, file), text);
  write("key.pem", privateKey.export({ type: "pkcs8", format: "pem" }).toString());
  write("key.pub.pem", publicKey.export({ type: "spki", format: "pem" }).toString());
  const keys = [join(cluster.directory, "key.pub.pem")];
  for (const node of cluster.nodes) cluster.configure(node, { pluginSignatures: { policy: "require", keys } });
  await cluster.startAll();

  const marks = join(cluster.directory, "marks");
  mkdirSync(marks);
  const run = async (line: string, code = 0): Promise<string> => {
    const ran = await runCommand(cluster, one, ...line.split(" "));
    assert.equal(ran.code, code, `systole ${line}\n${ran.out}${ran.err}`);
    return ran.out;
  };
  const json = async (line: string, code = 0) => JSON.parse(await run(`${line} --json`, code));

  /** Packs a version of the plugin, signed by default. Returns its pin: the tarball and the digest. */
  const pack = async (version: string, source: string, flags = " --key key.pem") => {
    mkdirSync(join(cluster.directory, "lamp"), { recursive: true });
    write("lamp/package.json", JSON.stringify({ name: "lamp", version }));
    write("lamp/lamp.ts", source);
    const { sha512 } = await json(`plugin pack lamp${flags}`);
    return { from: `./lamp-${version}.tgz`, sha512 };
  };
  const configure = (pin: object, parameters: object): void =>
    write(
      "cluster.ts",
      `import { cluster, plugin, resource } from "systole/config";
import type Lamp from "lamp";
const lamp = plugin<typeof Lamp>("lamp", ${JSON.stringify(pin)});
export default cluster({ properties: { "stonith-enabled": false }, resources: [resource("light", lamp, ${JSON.stringify(parameters)})] });`,
    );
  const calls = (): string => readFileSync(join(marks, "calls"), "utf8").trim();
  const hasPlugin = async (): Promise<boolean> =>
    (await run("cib query")).includes("systole-plugin-resource-agent-lamp");
  return { cluster, socketPath: one.socketPath, marks, write, run, json, pack, configure, calls, hasPlugin };
}

type Bench = Awaited<ReturnType<typeof setUp>>;
const verbsOf = ({ actions }: { actions: { verb: string }[] }): string[] => actions.map(({ verb }) => verb);

async function install({ marks, run, json, pack, configure, calls, hasPlugin }: Bench): Promise<void> {
  const unsigned = await pack("1.0.0", lamp("dir", "Type.String()"), "");
  const pin = { ...unsigned, without: ["run"], signatures: [signDigest(unsigned.sha512, privateKey)] };
  const refusal = async (flags: string, code: number) => (await json(`config apply cluster.ts${flags}`, code)).error;

  configure(unsigned, { dir: marks });
  assert.equal((await refusal(" --yes", 1)).code, "plugin-signature");

  configure({ ...pin, sha512: "sha512-other" }, { dir: marks });
  const mismatch = await refusal(" --yes", 1);
  assert.equal(mismatch.code, "plugin-other-bytes");
  assert.ok(mismatch.message.includes(pin.sha512));

  configure(pin, { dir: marks, limit: "many" });
  assert.equal((await refusal(" --yes", 65)).code, "invalid-parameter");

  configure(pin, { dir: marks });
  const { plugins } = await json("config plan cluster.ts", 2);
  assert.deepEqual(plugins[0].grants, { read: ["{dir}/*"], write: ["{dir}/*"] });
  assert.equal((await refusal("", 1)).code, "plugin-approval");
  assert.equal(await hasPlugin(), false);

  await run("config apply cluster.ts --yes --wait");
  assert.equal(calls(), "running");
  assert.equal((await json("config apply cluster.ts")).changed, false);
}

async function update({ marks, json, pack, configure, calls }: Bench): Promise<void> {
  configure(await pack("1.1.0", lamp("dir", "Type.String()", ", zone: Type.String()")), { dir: marks, zone: "a" });
  const unproven = await json("config apply cluster.ts --yes", 1);
  assert.equal(unproven.error.code, "plugin-unproven");
  assert.deepEqual(unproven.review.parameters.at(-1), { name: "zone", change: "required", affected: ["light"] });

  const elsewhere = lamp("dir", "Type.String()")
    .replace("default: 1", "default: 2")
    .replace('".state")) ??', '(params.limit === 1 ? ".state" : ".other"))) ??');
  configure(await pack("1.1.1", elsewhere), { dir: marks });
  assert.match((await json("config apply cluster.ts --yes", 1)).error.message, /running before, stopped now/);

  const pin = await pack("2.0.0", lamp("directory", RENAMED, ", colour: Type.Optional(Type.String())"));
  configure(pin, { directory: marks, colour: "red" });
  assert.deepEqual(verbsOf(await json("config plan cluster.ts", 2)), ["Restart"]);

  configure(pin, { directory: marks });
  const applied = await json("config apply cluster.ts --yes --wait");
  assert.deepEqual(verbsOf(applied), []);
  assert.deepEqual(applied.plugins[0].grants, { read: ["{directory}/*"], write: ["{directory}/*"] });

  assert.deepEqual(verbsOf(await json("resource update light --param limit=2 --plan")), ["Reload"]);
  assert.deepEqual(verbsOf(await json("resource update light --param directory=/other --plan")), ["Restart"]);
  assert.equal(calls(), "running");
}

async function rollBack({ cluster, write, run, json, calls }: Bench): Promise<void> {
  write("exported.ts", await run("config export"));
  assert.equal((await json("config plan exported.ts")).same, true);

  const refused = await json("plugin rollback lamp", 1);
  assert.match(refused.error.message, /rename-parameters lamp --revert/);

  await run("plugin rename-parameters lamp --revert");
  const doctor = JSON.parse((await cluster.systole(cluster.nodes[0], "doctor", "--json")).out);
  assert.match(doctor.deprecations.join(), /systole plugin rename-parameters lamp$/);

  const { parameters } = await json("plugin rollback lamp");
  assert.deepEqual(
    parameters.map(({ name, change }: Record<string, string>) => `${name} ${change}`),
    ["dir renamed", "colour removed"],
  );
  assert.equal(calls(), "running");
}

/** A probe records the new parameter name in the history. Then versions that know only the old name take over. */
async function leaveRenameBehind({ marks, run, json, pack, configure, calls }: Bench): Promise<void> {
  await run("plugin rollback lamp");
  await run("plugin rename-parameters lamp");
  await run("resource cleanup light");
  await run("resource start light --wait");

  configure(await pack("1.0.0", lamp("dir", "Type.String()")), { dir: marks });
  const { warnings } = await json("config plan cluster.ts", 2);
  assert.match(warnings.join(), /directory of light.*rename-parameters lamp --revert/);

  await run("plugin rename-parameters lamp --revert");
  configure(await pack("1.2.0", lamp("dir", "Type.String()", ", more: Type.Optional(Type.String())")), { dir: marks });
  await run("config apply cluster.ts --yes --wait");
  assert.equal(calls(), "running");
}

/** The reload and the stop begin with the record of the first version's start. */
async function reloadAndStop({ run, calls }: Bench): Promise<void> {
  assert.match(await run("plugin update ./lamp-2.0.0.tgz --yes"), /~ +directory +renamed, was dir +affects light/);
  await run("plugin rename-parameters lamp");
  await run("resource update light --param limit=2 --wait");
  assert.equal(calls(), "running");

  await run("resource stop light --wait");
  assert.equal(calls(), "running stopped");
}

/** Another operator's change arrives between the two commits. */
async function applyHalf({ cluster, socketPath, marks, run, json, pack, configure }: Bench): Promise<void> {
  configure(await pack("2.1.0", lamp("directory", RENAMED)), { directory: marks, limit: 3 });
  const interfere = () =>
    spawnSync(process.execPath, [PROGRAM, "property", "set", "batch-limit", "7"], {
      env: { SYSTOLE_SOCKET: socketPath },
    });

  const client = await connect({ socket: socketPath });
  try {
    const change = await client.config.load(join(cluster.directory, "cluster.ts"));
    const applied = change
      .approvePluginsWith(async () => true)
      .apply({ onProgress: ({ kind }) => kind === "step" && interfere() });
    await assert.rejects(applied, { code: "stale", message: /\(lamp\).*Apply the file again/ });
  } finally {
    await client.close();
  }

  assert.deepEqual((await json("config plan cluster.ts", 2)).plugins ?? [], []);
  await run("config apply cluster.ts --yes");
  assert.equal((await json("config plan cluster.ts")).same, true);
}

function checkTypes({ cluster: { directory }, write }: Bench): void {
  mkdirSync(join(directory, "node_modules/lamp"), { recursive: true });
  symlinkSync(ROOT, join(directory, "node_modules/systole"));
  spawnSync("tar", ["-xzf", "lamp-1.1.0.tgz", "-C", "node_modules/lamp", "--strip-components=1"], { cwd: directory });
  write("source.mts", readFileSync(join(ROOT, "templates/resource-agent/example-agent.ts"), "utf8"));
  write(
    "typed.mts",
    `import { fenceDevice, plugin, resource } from "systole/config";
import type Lamp from "lamp";
import type Source from "./source.mts";
const [lamp, source] = [plugin<typeof Lamp>("lamp", { sha512: "" }), plugin<typeof Source>("a", { sha512: "" })];
resource("a", lamp, { dir: "/a", zone: "a", limit: 2 });
resource("a", source, { file: "/a" });
resource("a", plugin("untyped", { sha512: "" }), { anything: 1 });
resource("a", lamp, { dir: "/a" });
resource("a", lamp, { dir: "/a", zone: "a", limit: "many" });
resource("a", source, { fille: "/a" });
fenceDevice("a", lamp, { dir: "/a", zone: "a" });`,
  );

  // Only the last four lines of typed.mts have wrong types.
  const options = [
    "--ignoreConfig",
    "--noEmit",
    "--strict",
    "--skipLibCheck",
    "--module",
    "nodenext",
    "--singleThreaded",
  ];
  const compiler = [join(ROOT, "node_modules/typescript/bin/tsc"), ...options, "typed.mts"];
  const { stdout } = spawnSync(process.execPath, compiler, { cwd: directory, encoding: "utf8" });
  assert.deepEqual(
    stdout.match(/^\S+\(\d+/gm),
    [8, 9, 10, 11].map((line) => `typed.mts(${line}`),
    stdout,
  );

  // Outside the sandbox, an import finds no code to run.
  const imported = spawnSync(process.execPath, ["-e", 'import("lamp")'], { cwd: directory, encoding: "utf8" });
  assert.match(imported.stderr, /ERR_PACKAGE_PATH_NOT_EXPORTED/);
}

test("a pinned plugin, and a parameter that it renames", async (t) => {
  const bench = await setUp(t);

  await t.test("apply installs it only as pinned, checked and approved", () => install(bench));
  await t.test("apply tests an update, and a new name restarts nothing", () => update(bench));
  await t.test("an export pins it, and a rollback needs the earlier names", () => rollBack(bench));
  await t.test("a version without the rename restarts nothing either", () => leaveRenameBehind(bench));
  await t.test("what the first version started is reloaded and stopped", () => reloadAndStop(bench));
  await t.test("an apply that fails after the plugins says so, and the next one finishes it", () => applyHalf(bench));
  await t.test("its type gives typed parameters", () => checkTypes(bench));
});
