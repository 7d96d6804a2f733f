// Tests full trust: a plugin with a native addon runs only where the node's configuration file grants it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, type CommandResult, configuration, PROGRAM } from "../lab/cluster.ts";

/**
 * The source of an agent that calls libc, and keeps its files in `marks`. Loading it creates `loaded`. Its start writes
 * the pid that libc reports into `on`. Its monitor aborts the process once if the file `crash` exists.
 */
const native = (marks: string): string => `import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import koffi from "koffi";
import { defineResourceAgent, Type } from "systole/sdk";
import { greeting } from "./lib/greeting.ts";

writeFileSync("${marks}/loaded", "");
const libc = koffi.load("libc.so.6");
const [getpid, abort] = [libc.func("int getpid()"), libc.func("void abort()")];

export default defineResourceAgent({
  name: "native",
  summary: "Calls libc",
  parameters: Type.Object({}),
  permissions: { write: ["${marks}/on"] },
  async monitor() {
    if (existsSync("${marks}/crash")) {
      rmSync("${marks}/crash");
      abort();
    }
    return existsSync("${marks}/on") ? "running" : "stopped";
  },
  async start({ fs }) {
    execFileSync("echo", ["not a message"], { stdio: "inherit" });
    process.stdout.write("nor is this\\n");
    console.log("said", greeting);
    await fs.writeText("${marks}/on", JSON.stringify({ pid: getpid(), own: process.pid, greeting }));
  },
  stop: ({ fs }) => fs.remove("${marks}/on"),
});
`;

async function withNative(t: Parameters<typeof Cluster.create>[0]) {
  const cluster = await Cluster.create(t, { nodes: 1 });
  const [node] = cluster.nodes;
  assert.ok(node);
  const [directory, marks] = [join(cluster.directory, "native"), join(cluster.directory, "marks")];
  for (const one of [join(directory, "node_modules"), join(directory, "lib"), marks])
    mkdirSync(one, { recursive: true });
  symlinkSync(join(import.meta.dirname, "../../node_modules/koffi"), join(directory, "node_modules/koffi"));
  writeFileSync(join(directory, "package.json"), JSON.stringify({ name: "native", systole: { fullTrust: true } }));
  writeFileSync(join(directory, "native.ts"), native(marks));
  writeFileSync(join(directory, "lib/greeting.txt"), "hello");
  writeFileSync(
    join(directory, "lib/greeting.ts"),
    'export const greeting: string = require("fs").readFileSync(new URL("greeting.txt", import.meta.url), "utf8");',
  );
  return { cluster, node, folder: directory, marks };
}

function errorOf({ out }: CommandResult): { readonly code: string; readonly message: string } {
  return JSON.parse(out).error;
}

test("without the grant in the node's file, no code of a plugin that asks for full trust runs", async (t) => {
  const { cluster, node, folder: directory, marks } = await withNative(t);
  cluster.configure(node, { plugins: [directory] });
  cluster.start(node);
  await cluster.together(node);
  const listed: { problem?: { code: string; text: string } }[] = JSON.parse(
    (await cluster.systole(node, "plugin", "list", "--json")).out,
  );
  const refusal = listed.find(({ problem }) => problem?.code === "plugin-trust")?.problem?.text ?? "";
  assert.ok(refusal.includes(`"trustedPlugins": ["${directory}"]`), refusal);
  for (const args of [
    ["plugin", "add", directory, "--yes"],
    ["plugin", "add", join(directory, "native.ts"), "--yes"],
    ["plugin", "describe", directory],
    ["agent", "run", "monitor", directory],
    ["dev", directory, "--yes"],
  ]) {
    assert.equal(errorOf(await cluster.systole(node, ...args, "--json")).code, "plugin-trust", args.join(" "));
  }
  await assert.rejects(cluster.client(node).call("plugin-reload", { path: directory }), /trustedPlugins/);
  const check = async () => errorOf(await cluster.systole(node, "node", "--check", node.configPath, "--json")).message;
  assert.match(await check(), /trustedPlugins/);
  cluster.configure(node, { trustedPlugins: [directory] });
  chmodSync(join(directory, "lib"), 0o777);
  assert.match(await check(), /chmod o-w .*lib/);
  assert.equal(existsSync(join(marks, "loaded")), false);
  assert.equal(cluster.status(node)?.plugins?.fullTrust, undefined);
});

test("with the grant it has Node.js, its addon and ctx, is listed, and its crash affects only its own process", async (t) => {
  const { cluster, node, folder: directory, marks } = await withNative(t);
  cluster.configure(node, { plugins: [`${directory}/`], trustedPlugins: [directory] });
  cluster.start(node);
  await cluster.together(node);
  const monitor = '<operations><op id="app-monitor" name="monitor" interval="200ms" timeout="60s"/></operations>';
  const resources = `<primitive id="app" class="ocf" provider="systole" type="native">${monitor}</primitive>`;
  await cluster.give(node, configuration(cluster, { resources }));
  await cluster.runs(node, "app");
  const { pid, own, greeting } = JSON.parse(readFileSync(join(marks, "on"), "utf8"));
  assert.deepEqual([pid, greeting], [own, "hello"]);
  assert.match(cluster.log(node, 500), /said hello/);

  const output = async (...args: string[]): Promise<string> => (await cluster.systole(node, ...args)).out;
  assert.deepEqual(JSON.parse(await output("status", "--json")).plugins.fullTrust, ["ocf:systole:native"]);
  assert.match(await output("status"), /ocf:systole:native has full trust on n1/);
  assert.match(await output("plugin", "list"), /native .*\(full trust\)/);
  assert.match(await output("plugin", "describe", "native"), /^trust +full trust\nruns +in a process of its own/m);
  assert.match(await output("node", "--check", node.configPath), /With full trust: ocf:systole:native/);

  const since = cluster.watch.events.length;
  assert.equal(cluster.watch.events.filter(({ code }) => code === "plugin-ended").length, 0);
  writeFileSync(join(marks, "crash"), "");
  await cluster.event("the crash", since, { code: "plugin-ended" });
  await eventually(() => cluster.status(node)?.plugins?.used.every(({ state }) => state === "running"), "it is back");
  assert.equal(await cluster.runs(node, "app"), node.name);
  assert.deepEqual(cluster.status(node)?.failures, []);

  const reload = (path: string) => cluster.client(node).call("plugin-reload", { path }, { timeoutMs: 120_000 });
  writeFileSync(join(directory, "native.ts"), "export default {");
  await assert.rejects(reload(directory), { code: "plugin-invalid" });
  assert.match(await output("plugin", "describe", "native"), /Calls libc/);
  writeFileSync(join(directory, "native.ts"), native(marks).replace("async monitor() {", '$&console.log("anew");'));
  assert.deepEqual(await reload(directory), { kind: "resource-agent", name: "native" });
  await eventually(() => cluster.log(node).includes("anew"), "the new code monitors");
  assert.deepEqual(cluster.status(node)?.failures, []);
});

test("agent run and dev load it with --full-trust, and dev only where the node's file grants it", async (t) => {
  const { cluster, node, folder: directory, marks } = await withNative(t);
  const state = ["--state", join(cluster.directory, "lone")];
  const lone = await cluster.systole(undefined, "agent", "run", "start", directory, "--full-trust", ...state);
  assert.equal(lone.code, 0, lone.out + lone.err);
  assert.ok(existsSync(join(marks, "on")));

  cluster.configure(node, { trustedPlugins: [directory] });
  cluster.start(node);
  await cluster.together(node);
  assert.match(errorOf(await cluster.systole(node, "dev", marks, "--full-trust", "--json")).message, /trustedPlugins/);
  const dev = spawn(process.execPath, [PROGRAM, "dev", directory, "--full-trust", "--socket", node.socketPath]);
  t.after(() => dev.kill("SIGKILL"));
  let out = "";
  dev.stdout.on("data", (chunk) => {
    out += chunk;
  });
  await eventually(() => out.includes("Watching"), "dev watches");
  writeFileSync(join(directory, "native.ts"), native(marks).replace("Calls libc", "Changed"));
  const described = async () => (await cluster.systole(node, "plugin", "describe", "native")).out;
  await eventually(async () => (await described()).includes("Changed"), "the node has the change");
});

test("a grant gives nothing to a plugin that does not ask for it", async (t) => {
  const { cluster, node, folder: directory, marks } = await withNative(t);
  writeFileSync(join(directory, "package.json"), JSON.stringify({ name: "native" }));
  cluster.configure(node, { trustedPlugins: [directory] });
  assert.notEqual((await cluster.systole(node, "node", "--check", node.configPath)).code, 0);
  assert.equal(existsSync(join(marks, "loaded")), false);
});
