// Tests full trust: a plugin with a native addon runs only where the node's configuration file grants it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { chmodSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { configuration, Field, PROGRAM, type Said } from "./field.ts";

/** `start` records what libc reports about the process. Loading the plugin creates a marker file, which nothing else does. */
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

async function withNative(t: Parameters<typeof Field.create>[0]) {
  const field = await Field.create(t, { nodes: 1 });
  const [node] = field.nodes;
  assert.ok(node);
  const [folder, marks] = [join(field.directory, "native"), join(field.directory, "marks")];
  for (const one of [join(folder, "node_modules"), join(folder, "lib"), marks]) mkdirSync(one, { recursive: true });
  symlinkSync(join(import.meta.dirname, "../../node_modules/koffi"), join(folder, "node_modules/koffi"));
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "native", systole: { fullTrust: true } }));
  writeFileSync(join(folder, "native.ts"), native(marks));
  writeFileSync(join(folder, "lib/greeting.txt"), "hello");
  writeFileSync(
    join(folder, "lib/greeting.ts"),
    'export const greeting: string = require("fs").readFileSync(new URL("greeting.txt", import.meta.url), "utf8");',
  );
  return { field, node, folder, marks };
}

function errorOf({ out }: Said): { readonly code: string; readonly message: string } {
  return JSON.parse(out).error;
}

test("without the grant in the node's file, no code of a plugin that asks for full trust runs", async (t) => {
  const { field, node, folder, marks } = await withNative(t);
  field.configure(node, { plugins: [folder] });
  field.start(node);
  await field.together(node);
  const listed: { problem?: { code: string; text: string } }[] = JSON.parse(
    (await field.systole(node, "plugin", "list", "--json")).out,
  );
  const refusal = listed.find(({ problem }) => problem?.code === "plugin-trust")?.problem?.text ?? "";
  assert.ok(refusal.includes(`"trustedPlugins": ["${folder}"]`), refusal);
  for (const words of [
    ["plugin", "add", folder, "--yes"],
    ["plugin", "add", join(folder, "native.ts"), "--yes"],
    ["plugin", "describe", folder],
    ["agent", "run", "monitor", folder],
    ["dev", folder, "--yes"],
  ]) {
    assert.equal(errorOf(await field.systole(node, ...words, "--json")).code, "plugin-trust", words.join(" "));
  }
  await assert.rejects(field.client(node).call("plugin-reload", { path: folder }), /trustedPlugins/);
  const check = async () => errorOf(await field.systole(node, "node", "--check", node.configPath, "--json")).message;
  assert.match(await check(), /trustedPlugins/);
  field.configure(node, { trustedPlugins: [folder] });
  chmodSync(join(folder, "lib"), 0o777);
  assert.match(await check(), /chmod o-w .*lib/);
  assert.equal(existsSync(join(marks, "loaded")), false);
  assert.equal(field.status(node)?.plugins?.fullTrust, undefined);
});

test("with the grant it has Node.js, its addon and ctx, is listed, and its crash affects only its own process", async (t) => {
  const { field, node, folder, marks } = await withNative(t);
  field.configure(node, { plugins: [`${folder}/`], trustedPlugins: [folder] });
  field.start(node);
  await field.together(node);
  const monitor = '<operations><op id="app-monitor" name="monitor" interval="200ms" timeout="60s"/></operations>';
  const resources = `<primitive id="app" class="ocf" provider="systole" type="native">${monitor}</primitive>`;
  await field.give(node, configuration(field, { resources }));
  await field.runs(node, "app");
  const { pid, own, greeting } = JSON.parse(readFileSync(join(marks, "on"), "utf8"));
  assert.deepEqual([pid, greeting], [own, "hello"]);
  assert.match(field.log(node, 500), /said hello/);

  const said = async (...words: string[]): Promise<string> => (await field.systole(node, ...words)).out;
  assert.deepEqual(JSON.parse(await said("status", "--json")).plugins.fullTrust, ["ocf:systole:native"]);
  assert.match(await said("status"), /ocf:systole:native has full trust on n1/);
  assert.match(await said("plugin", "list"), /native .*\(full trust\)/);
  assert.match(await said("plugin", "describe", "native"), /^trust +full trust\nruns +in a process of its own/m);
  assert.match(await said("node", "--check", node.configPath), /With full trust: ocf:systole:native/);

  const since = field.watch.events.length;
  assert.equal(field.watch.events.filter(({ code }) => code === "plugin-ended").length, 0);
  writeFileSync(join(marks, "crash"), "");
  await field.event("the crash", since, { code: "plugin-ended" });
  await eventually(() => field.status(node)?.plugins?.used.every(({ state }) => state === "running"), "it is back");
  assert.equal(await field.runs(node, "app"), node.name);
  assert.deepEqual(field.status(node)?.failures, []);

  const reload = (path: string) => field.client(node).call("plugin-reload", { path }, { timeoutMs: 120_000 });
  writeFileSync(join(folder, "native.ts"), "export default {");
  await assert.rejects(reload(folder), { code: "plugin-invalid" });
  assert.match(await said("plugin", "describe", "native"), /Calls libc/);
  writeFileSync(join(folder, "native.ts"), native(marks).replace("async monitor() {", '$&console.log("anew");'));
  assert.deepEqual(await reload(folder), { kind: "resource-agent", name: "native" });
  await eventually(() => field.log(node).includes("anew"), "the new code monitors");
  assert.deepEqual(field.status(node)?.failures, []);
});

test("agent run and dev load it with --full-trust, and dev only where the node's file grants it", async (t) => {
  const { field, node, folder, marks } = await withNative(t);
  const state = ["--state", join(field.directory, "lone")];
  const lone = await field.systole(undefined, "agent", "run", "start", folder, "--full-trust", ...state);
  assert.equal(lone.code, 0, lone.out + lone.err);
  assert.ok(existsSync(join(marks, "on")));

  field.configure(node, { trustedPlugins: [folder] });
  field.start(node);
  await field.together(node);
  assert.match(errorOf(await field.systole(node, "dev", marks, "--full-trust", "--json")).message, /trustedPlugins/);
  const dev = spawn(process.execPath, [PROGRAM, "dev", folder, "--full-trust", "--socket", node.socketPath]);
  t.after(() => dev.kill("SIGKILL"));
  let out = "";
  dev.stdout.on("data", (chunk) => {
    out += chunk;
  });
  await eventually(() => out.includes("Watching"), "dev watches");
  writeFileSync(join(folder, "native.ts"), native(marks).replace("Calls libc", "Changed"));
  const described = async () => (await field.systole(node, "plugin", "describe", "native")).out;
  await eventually(async () => (await described()).includes("Changed"), "the node has the change");
});

test("a grant gives nothing to a plugin that does not ask for it", async (t) => {
  const { field, node, folder, marks } = await withNative(t);
  writeFileSync(join(folder, "package.json"), JSON.stringify({ name: "native" }));
  field.configure(node, { trustedPlugins: [folder] });
  assert.notEqual((await field.systole(node, "node", "--check", node.configPath)).code, 0);
  assert.equal(existsSync(join(marks, "loaded")), false);
});
