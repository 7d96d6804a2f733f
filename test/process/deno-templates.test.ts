// New projects work with `deno test` and `deno check`, and tests get the import map in both runtimes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { linkPackages, writeSettings } from "../../runtime/authoring/project/settings.ts";
import { TEMPLATES } from "../../runtime/authoring/project/templates.ts";
import { findDeno } from "../../runtime/plugin-host/sandbox/program.ts";

const DENO = findDeno() ?? "";
const DENO_TEST = ["test", "-A", "--no-check", "--cached-only"];
const scratch = mkdtempSync(join(tmpdir(), "systole-deno-"));
after(() => rmSync(scratch, { recursive: true, force: true }));

function makeProject(name: string, files: Readonly<Record<string, string>>): void {
  const project = join(scratch, name);
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(project, file)), { recursive: true });
    writeFileSync(join(project, file), text);
  }
  writeSettings(project, name, true);
  linkPackages(project);
}

function run(project: string, program: string, args: readonly string[], expectedStatus = 0): string {
  const env = { PATH: process.env["PATH"], DENO_DIR: join(scratch, "cache"), DENO_NO_UPDATE_CHECK: "1", NO_COLOR: "1" };
  const { status, stdout, stderr } = spawnSync(program, args, { cwd: join(scratch, project), env, encoding: "utf8" });
  assert.equal(status, expectedStatus, stdout + stderr);
  return stdout + stderr;
}

/** A project with an import map. Its agent is faulty, so that some rules are broken. */
const MAPPED = {
  "deno.jsonc": '{ "imports": { "@/": "./lib/", "word": "npm:words@1" }, /* note */ }',
  "node_modules/words/package.json": '{ "name": "words", "version": "1.0.0", "type": "module", "main": "index.js" }',
  "node_modules/words/index.js": 'export default "here";',
  "lib/path.ts": 'export const PATH = "/srv/mapped/marker";',
  "lib/sdk.ts": 'import { defineResourceAgent, Type } from "systole/sdk"; export { defineResourceAgent, Type };',
  "mapped.ts": `import { defineResourceAgent, Type } from "@/sdk.ts";
import { readFile } from "node:fs/promises";
import { sleep } from "zx";
import { PATH } from "@/path.ts";
import word from "word";
let isRunning = false;
export default defineResourceAgent({
  name: "mapped", summary: "Keeps its state in memory", parameters: Type.Object({}), permissions: { read: [PATH] },
  async monitor() { return isRunning ? "running" : "stopped"; },
  async start() { isRunning = (await readFile(PATH, "utf8").catch(() => word)) === word; },
  async stop() {
    await sleep(5_000);
    await new Promise((resolve) => AbortSignal.timeout(5_000).addEventListener("abort", resolve));
    isRunning = false;
  },
});`,
  "mapped.test.ts": `import assert from "node:assert/strict";
import { test } from "node:test";
import agent from "./mapped.ts";
import { conformResourceAgent, createFakeWorld } from "systole/sdk/testing";
import { PATH } from "@/path.ts";
import word from "word";
test("the standard APIs reach the fake world", async () => {
  const context = createFakeWorld({ files: { [PATH]: "not " + word } }).context({});
  await agent.spec.start(context);
  assert.equal(await agent.spec.monitor(context), "stopped");

  const { verdicts } = await conformResourceAgent(agent);
  console.log("VERDICTS", verdicts.map(({ rule, is }) => rule + "=" + is).join());
});`,
};

const WRONG_TYPE = `import { createFakeWorld } from "systole/sdk/testing";
import { $ } from "zx";
export const world: number = createFakeWorld();
export const output: number = (await $\`true\`).stdout;`;

describe("with Deno", { skip: DENO === "" && "the optional package deno is not installed" }, () => {
  before(() => {
    makeProject("all", { "wrong.ts": WRONG_TYPE });
    cpSync(TEMPLATES, join(scratch, "all"), { recursive: true });
  });

  for (const template of readdirSync(TEMPLATES))
    test(`templates/${template} passes its test`, () => {
      assert.match(run("all", DENO, [...DENO_TEST, `${template}/`]), /^ok \| [1-9]\d* passed/m);
    });

  test("without permissions, the error names the flag", () => {
    assert.match(run("all", DENO, ["test", "--no-check", "--cached-only", "alert/"], 1), /deno test -A/);
  });

  test("the type check finds wrong types, and none in the templates", () => {
    const printed = run("all", DENO, ["check"], 1);
    assert.deepEqual(printed.match(/^TS\d+|\w+\.ts:\d+/gm), ["TS2322", "wrong.ts:3", "TS2322", "wrong.ts:4"], printed);
  });

  test("a faulty plugin with an import map runs as its bundle, and gets the same verdicts as in Node.js", () => {
    makeProject("mapped", MAPPED);
    const nodeArguments = ["--import", "tsx", "--import", "systole/sdk/testing/register", "mapped.test.ts"];
    const outputs = [run("mapped", process.execPath, nodeArguments), run("mapped", DENO, DENO_TEST)];
    const [inNode = "", inDeno] = outputs.map((printed) => /VERDICTS .*/.exec(printed)?.[0]);

    assert.match(inNode, /is-well-defined=kept.*=broken/);
    assert.equal(inDeno, inNode);
  });
});
