// The output, exit codes and refusals of `systole conform --real`, and its subtests in `node:test`.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, test } from "node:test";
import { conformRealService } from "systole/testing";
import { REAL_RULES } from "../../../runtime/authoring/real-service/rules.ts";
import { CHECKS } from "../../../runtime/authoring/real-service/verdicts.ts";
import { readPage } from "../../docs/pages.ts";
import { eventually } from "../../eventually.ts";
import { PROGRAM } from "../../lab/cluster.ts";
import { attempt } from "../../lab/command.ts";
import { requires } from "../../lab/requires.ts";
import { ROOT } from "../../runner/suites.ts";

const ROLES = "test/process/real-service/roles.ts";

const TRUSTED_PACKAGE = { name: "forgetful", type: "module", main: "forgetful.ts", systole: { fullTrust: true } };
const FORGETFUL = `import { spawn } from "node:child_process";
import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "forgetful", summary: "Never ends its process", parameters: Type.Object({}),
  monitor: async ({ state }) => ((await state.get("on")) ? "running" : "stopped"),
  async start({ state }) { spawn("sleep", ["infinity"], { stdio: "ignore" }); await state.set("on", "yes"); },
  stop: ({ state }) => state.remove("on"),
});`;

const conform = (...words: string[]) => attempt([process.execPath, PROGRAM, "conform", ...words], { cwd: ROOT });

test("wrong flags are usage errors", async () => {
  for (const words of [
    ["dummy", "--params", "delay=1s"],
    ["dummy", "--real", "--params", "delay"],
    ["dummy", "--real", "--rule", "start-work"],
  ])
    assert.equal((await conform(...words)).code, 64, words.join(" "));
});

test("the manual names only rules that are checked, and states those of its own", () => {
  const { text } = readPage("docs/plugins/real-service.md");
  const named = [...text.matchAll(/(?<=^\|.*)`([a-z]+(?:-[a-z]+)+)`/gm)].map(([, rule = ""]) => rule);

  assert.deepEqual(
    named.filter((rule) => !(rule in CHECKS)),
    [],
  );
  for (const [rule, { law }] of Object.entries(REAL_RULES)) assert.ok(text.includes(`| \`${rule}\` | ${law} |`), rule);
});

describe("in isolation", { skip: requires("namespaces", "overlays"), concurrency: 2 }, () => {
  test("the text has kept, unchecked and violated rules, and a violation is exit code 1", async () => {
    const rules = ["start-works", "stops-no-other", "promote-needs-a-service", "migrates"];
    const { code, out } = await conform(ROLES, "--real", "--params", "mistake=promotes nothing", "--rule", ...rules);

    assert.match(out, /^Kept: start-works\n\nNot checked:\n {2}stops-no-other: .+\n {2}migrates: .+\n\n/);
    assert.match(
      out,
      /\npromote-needs-a-service: .+\n {2}seen: .+\n {2}why: {2}.+\n\n.*: 1 passed, 1 failed, 2 not checked\.\n$/,
    );
    assert.equal(code, 1);
  });

  test("a service that needs a block device is not blamed, and does not pass", async () => {
    const parameters = ["device=/dev/disk/by-id/shared", "directory=/srv/data"];
    const { code, out } = await conform("filesystem", "--real", "--json", "--params", ...parameters);
    const { ok, reports } = JSON.parse(out);

    assert.deepEqual([code, ok, reports[0].needs], [1, false, "the device /dev/disk/by-id/shared"]);
    assert.doesNotMatch(out, /"is":"broken"|"start-works","is":"kept"/);
  });

  test("invalid parameters and a failed setup check no rule", async () => {
    await assert.rejects(conformRealService("dummy", { parameters: { dealy: "1s" } }), { code: "plugin-parameters" });
    await assert.rejects(conformRealService("dummy", { setup: "echo no space; false; true" }), {
      code: "conform-failed",
      message: /no space/,
    });
  });

  test("a plugin with full trust below /tmp sees its directory alone, and its own children are the service", async (t) => {
    const parent = mkdtempSync("/tmp/systole-real-");
    t.after(() => rmSync(parent, { recursive: true }));
    const project = join(parent, "forgetful");
    mkdirSync(project);
    writeFileSync(join(parent, "other"), "");
    writeFileSync(join(project, "package.json"), JSON.stringify(TRUSTED_PACKAGE));
    writeFileSync(join(project, "forgetful.ts"), FORGETFUL);

    const setup = `test -e ${project}/package.json; test ! -e ${parent}/other`;
    const { verdicts } = await conformRealService(project, { setup, fullTrust: true, rules: ["stop-leaves-nothing"] });

    assert.match(JSON.stringify(verdicts), /^\[{"rule":"stop-leaves-nothing","is":"broken".*\(sleep\)/);
  });

  for (const signal of ["SIGINT", "SIGKILL"] as const)
    test(`the compiled module of a plugin with full trust is removed after ${signal}`, async (t) => {
      const project = mkdtempSync("/tmp/systole-real-");
      t.after(() => rmSync(project, { recursive: true }));
      writeFileSync(join(project, "package.json"), JSON.stringify(TRUSTED_PACKAGE));
      writeFileSync(join(project, "forgetful.ts"), FORGETFUL);
      const isCompiled = () =>
        readdirSync(project, { recursive: true, encoding: "utf8" }).some((name) => /^systole-trusted-.*\//.test(name));

      const words = [PROGRAM, "conform", project, "--real", "--full-trust", "--setup", "sleep 300"];
      const command = spawn(process.execPath, words, { env: { ...process.env, TMPDIR: project }, stdio: "ignore" });
      t.after(() => command.kill("SIGKILL"));
      await eventually(isCompiled, "the module is compiled");
      command.kill(signal);

      await eventually(() => !isCompiled(), "the module is removed");
    });

  test("testRealService passes, fails and skips one subtest for each rule", async () => {
    const setup = {
      parameters: { mistake: "promotes nothing" },
      rules: ["start-works", "start-again", "promote-needs-a-service"],
      skip: { "start-again": "for a reason" },
    };
    const script = `import { testRealService } from "./dist/testing.mjs"; testRealService("${ROLES}", ${JSON.stringify(setup)});`;
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const node = [process.execPath, "--test-reporter=tap", "--input-type=module", "--eval", script];
    const { code, out } = await attempt(node, { cwd: ROOT, env });

    assert.deepEqual(out.match(/(?<=^ {4})(not )?ok .*/gm), [
      "ok 1 - start-works",
      "ok 2 - start-again # SKIP for a reason",
      "not ok 3 - promote-needs-a-service",
    ]);
    assert.equal(code, 1);
  });
});
