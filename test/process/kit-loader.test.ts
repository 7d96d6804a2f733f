// Tests that the conformance kit runs a plugin's code as a cluster does: under `systole conform`, and in the author's
// tests with and without the module hook.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import { PROGRAM } from "../lab/cluster.ts";

const base = mkdtempSync(join(tmpdir(), "systole-kit-loader-"));
after(() => rmSync(base, { recursive: true, force: true }));

const HOOK = ["--import", "systole/sdk/testing/register"];

/** The source of a correct agent, with code inserted: `top` as line 2, `inStop` in line 8, and `more` as members. */
function agent({ top = "", inStop = "", more = "" }): string {
  return `import { defineResourceAgent, Type } from "systole/sdk";
${top}
export default defineResourceAgent({
  name: "marker", summary: "A marker", parameters: Type.Object({}),
  permissions: { read: ["/run/marker"], write: ["/run/marker"], run: ["touch *"] },
  async monitor({ fs }) { return (await fs.readText("/run/marker")) === undefined ? "stopped" : "running"; },
  async start({ fs }) { await fs.writeText("/run/marker", "x"); },
  async stop({ fs }) { ${inStop}; await fs.remove("/run/marker"); }, ${more}
});`;
}

const KIT_TEST = `import { createFakeWorld, testResourceAgent } from "systole/sdk/testing";
import agent from "./marker.ts";
testResourceAgent(agent, { world: () => createFakeWorld({ commands: { touch: () => ({}) } }) });`;

/** Writes a plugin project. TOUCHED in its files becomes a path that exists only if a real `touch` has run. */
function project(files: Readonly<Record<string, string>>) {
  const directory = mkdtempSync(join(base, "project-"));
  const all = { "package.json": '{ "name": "marker", "type": "module" }', "marker.test.ts": KIT_TEST, ...files };
  for (const [name, text] of Object.entries(all)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text.replaceAll("TOUCHED", join(directory, "touched")));
  }
  mkdirSync(join(directory, "node_modules"), { recursive: true });
  symlinkSync(ROOT, join(directory, "node_modules/systole"));
  symlinkSync(join(ROOT, "node_modules/tsx"), join(directory, "node_modules/tsx"));
  const node = (...args: readonly string[]) => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: directory, env, encoding: "utf8" });
    return { status, said: stdout + stderr };
  };
  return {
    conform: (...options: readonly string[]) => node(PROGRAM, "conform", "marker.ts", ...options),
    test: (...options: readonly string[]) => node("--import", "tsx", ...options, "--test", "marker.test.ts"),
    isTouched: () => existsSync(join(directory, "touched")),
  };
}

test("a global that the sandbox lacks is a finding with its position", () => {
  const made = project({ "marker.ts": agent({ inStop: "new BroadcastChannel('stop').close()" }) });
  for (const { status, said: output } of [made.conform(), made.test(...HOOK), made.test()]) {
    assert.match(output, /BroadcastChannel is not defined.*\n\s*at: +marker\.ts:8:\d+/);
    assert.equal(status, 1);
  }
});

test("a plugin that a node refuses fails with the node's message", () => {
  const outside = project({ "marker.ts": agent({ top: 'import "../outside.mjs";' }), "../outside.mjs": "" });
  for (const { status, said: output } of [outside.conform(), outside.test(...HOOK), outside.test()]) {
    assert.match(output, /outside\.mjs, which is outside of its directory/);
    assert.notEqual(status, 0);
  }
  assert.match(project({ "marker.ts": agent({ more: "memoryLimitMiB: 1" }) }).test().said, /memoryLimitMiB must be/);
});

test("commands through the standard APIs reach the fakes, also without the hook", () => {
  const top = 'import { execFile } from "node:child_process"; import { promisify } from "node:util";';
  const made = project({ "marker.ts": agent({ top, inStop: 'await promisify(execFile)("touch", ["TOUCHED"])' }) });
  for (const { status, said: output } of [made.conform(), made.test()]) assert.equal(status, 0, output);
  assert.equal(made.isTouched(), false);
});

test("the top level of a plugin runs no command, also in a package that is CommonJS", () => {
  const top = 'import { execFileSync } from "node:child_process"; execFileSync("touch", ["TOUCHED"]);';
  const made = project({ "marker.ts": agent({ top }), "package.json": "{}" });
  assert.match(made.conform().said, /failed while it was loaded: .*\(at marker\.ts:2:\d+\)/);
  assert.equal(made.isTouched(), false);
});

test("with the hook, an author's own test calls the bundle, and keeps its own globals", () => {
  const top = `import { $ } from "zx"; export const sees = () => [typeof BroadcastChannel, "BroadcastChannel" in globalThis]; export const evaluates = () => new Function("");`;
  const made = project({
    "marker.ts": agent({ top, inStop: "await $`touch TOUCHED`" }),
    "mock.ts": 'import agent from "./marker.ts"; export default { agent, channel: BroadcastChannel };',
    "marker.test.ts": `import assert from "node:assert/strict";
import { createFakeWorld } from "systole/sdk/testing";
import agent, { evaluates, sees } from "./marker.ts";
import mock from "./mock.ts";
const world = createFakeWorld({ commands: { touch: () => ({}) } });
await agent.spec.stop(world.context({}));
assert.deepEqual(world.commands, ["touch TOUCHED"]);
assert.deepEqual(sees(), ["undefined", false]);
assert.throws(evaluates, EvalError);
assert.deepEqual(mock, { agent, channel: BroadcastChannel });`,
  });
  const { status, said: output } = made.test(...HOOK);
  assert.equal(status, 0, output);
  assert.equal(made.isTouched(), false);
});

test("a plugin created by a factory is found, too", () => {
  const factory = agent({ inStop: "new Function('')" }).replace("export default", "export const make = () =>");
  const made = project({
    "factory.ts": factory,
    "marker.ts": 'import { make } from "./factory.ts"; export default make();',
  });
  assert.match(made.test().said, /Code generation from strings disallowed/);
});

test("a plugin that asks for full trust is checked only on request, with the globals of Node.js", () => {
  const made = project({
    "package.json": '{ "name": "marker", "type": "module", "systole": { "fullTrust": true } }',
    "marker.ts": agent({ inStop: "new BroadcastChannel('stop').close()" }),
  });
  assert.equal(made.conform().status, 65);
  const { status, said: output } = made.conform("--full-trust");
  assert.equal(status, 0, output);
});
