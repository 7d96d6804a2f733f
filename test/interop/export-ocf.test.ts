// Tests the metadata and the timeouts of exported agents. export-failover.test.ts runs them under Pacemaker.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { bundledAgentNames } from "../lab/bundled-agents.ts";
import { PROGRAM, WAIT_MS } from "../lab/cluster.ts";

const TIME_REPORTING_AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "clock", summary: "Tells the time that is left", parameters: Type.Object({}), permissions: {},
  monitor: async ({ remainingMs }) => ({ failed: "left: " + remainingMs() }), async start() {}, async stop() {},
});`;

describe("an exported agent", () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-ocf-"));
  const agents = join(directory, "resource.d/systole");
  const names = bundledAgentNames();
  before(() => {
    for (const name of names) {
      const { status, stderr } = spawnSync(process.execPath, [PROGRAM, "export", "ocf", name, agents], {
        encoding: "utf8",
      });
      assert.equal(status, 0, stderr);
    }
    // ocf-tester reads the metadata as the user nobody.
    chmodSync(directory, 0o755);
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  test("names its licences", () => {
    assert.match(readFileSync(join(agents, "dummy"), "utf8").slice(0, 1_000), /^\/\/ .*Apache-2\.0/m);
  });

  test("of each kind describes itself", () => {
    for (const name of names) {
      const { status, stdout, stderr } = spawnSync(join(agents, name), ["meta-data"], { encoding: "utf8" });
      assert.equal(status, 0, stderr);
      assert.match(stdout, new RegExp(`<resource-agent name="${name}">`));
    }
  });

  test("counts Node.js startup against its timeout", () => {
    writeFileSync(join(directory, "clock.ts"), TIME_REPORTING_AGENT);
    const exported = spawnSync(process.execPath, [PROGRAM, "export", "ocf", join(directory, "clock.ts"), directory]);
    assert.equal(exported.status, 0, String(exported.stderr));
    const slow = join(directory, "slow.cjs");
    writeFileSync(slow, "Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 2000);");
    const given = {
      HA_VARLIB: directory,
      OCF_RESKEY_CRM_meta_timeout: `${WAIT_MS}`,
      NODE_OPTIONS: `--require ${slow}`,
    };
    const env = { ...process.env, ...given };
    const { stderr } = spawnSync(join(directory, "clock"), ["monitor"], { env, encoding: "utf8" });
    assert.ok(Number(/left: (\d+)/.exec(stderr)?.[1]) <= WAIT_MS - 2_000, stderr);
  });
});
