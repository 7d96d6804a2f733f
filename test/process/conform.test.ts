// Tests `systole conform` with a correct plugin, a buggy one, one that would hang every test, and files that are not
// plugins.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { ROOT } from "../docs/pages.ts";
import { PROGRAM } from "../lab/cluster.ts";

function conform(...args: readonly string[]) {
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const { status, stdout, stderr } = spawnSync(process.execPath, [PROGRAM, "conform", ...args], {
    cwd: ROOT,
    env,
    encoding: "utf8",
  });
  return { status, out: stdout, err: stderr };
}

test("a correct plugin in a directory fails no rule, with parameters and fakes from the test beside it", (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-conform-"));
  t.after(() => rmSync(directory, { recursive: true, force: true }));
  for (const [name, text] of [
    ["package.json", '{ "name": "example-device", "type": "module" }'],
    ["example-device.ts", readFileSync(join(ROOT, "templates/fence-device/example-device.ts"), "utf8")],
    ["example-device.test.ts", readFileSync(join(ROOT, "templates/fence-device/example-device.test.ts"), "utf8")],
  ] as const)
    writeFileSync(join(directory, name), text);
  const { status, out, err } = conform(directory);
  assert.match(out, /fence device example-device: \d+ passed, 0 failed, \d+ not checked\.\n$/, err);
  assert.equal(status, 0);

  const empty = conform(join(directory, ".."));
  assert.match(empty.err, /has no entry/);
});

test("a violated rule is reported with its id, the observation, the position and the reason", () => {
  const { status, out } = conform("test/conformance/planted/agents/ignores-what-is-left.ts");
  assert.match(out, /(^|\n\n)sees-what-is-left: .+\n {2}seen: .+\n/);
  assert.match(out, /\n {2}at: {3}test\/conformance\/planted\/agents\/ignores-what-is-left\.ts:\d+:\d+\n {2}why: /);
  assert.match(out, /: \d+ passed, 1 failed, \d+ not checked\.\n\nThere is no test beside /);
  assert.equal(status, 1);
});

test("a transport is tested with its own addresses, or with those of its test", () => {
  const good = conform("templates/transport/example-transport.ts");
  assert.match(good.out, /transport example-transport: \d+ passed, 0 failed, \d+ not checked\.\n$/, good.err);
  const { status, out, err } = conform("test/conformance/planted/transports/claims-order.ts");
  assert.match(out, /(^|\n\n)keeps-order: /, err);
  assert.match(out, /\n {2}at: {3}test\/conformance\/planted\/transports\/claims-order\.ts:\d+:\d+\n/);
  assert.match(out, /its nodes had addresses such as 192\.0\.2\.1:7001/);
  assert.equal(status, 1);
});

test("an endless loop is detected and terminated", () => {
  const { status, out, err } = conform("test/conformance/planted/endless/never-lets-go.ts", "--json");
  const { ok, reports } = JSON.parse(out || "{}");
  assert.equal(ok, false, err);
  const { finding } = reports[0].verdicts[0];
  assert.equal(finding.rule, "lets-others-run");
  assert.match(finding.at, /never-lets-go\.ts:13:\d+$/);
  assert.equal(status, 1);
});

test("a file that is not a plugin, and a plugin that needs fakes, get a clear message", () => {
  for (const [file, output] of [
    ["nowhere.ts", /There is no file \S+nowhere\.ts\./],
    ["test/conformance/planted/machine.ts", /does not export a plugin by default/],
    ["plugins/fence/dummy.ts", /dummy\.test\.ts with testFenceDevice\(plugin, \{ world \}\)/],
  ] as const) {
    const { status, err } = conform(file);
    assert.match(err, output);
    assert.notEqual(status, 0);
  }
});

test("the latest rules are enforced without the option", () => {
  const { status, out } = conform("test/conformance/planted/agents/signals-for-an-argument.ts");
  assert.match(out, /^applies-new-parameters: /m);
  assert.equal(status, 1);
});
