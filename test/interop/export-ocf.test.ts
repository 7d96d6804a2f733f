// Runs Systole agents as OCF agents under a real Pacemaker, which starts, moves and promotes them. ocf-tester.test.ts tests each one alone.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { chmodSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { eventually } from "../eventually.ts";
import { PROGRAM, pairs, WAIT_MS } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { LAB } from "./fence-harness.ts";

const SLEEP = { program: "/bin/sleep", arguments: "300" } as const;
const OWN = fileURLToPath(new URL("../../plugins/agents", import.meta.url));
const TIME_REPORTING_AGENT = `import { defineResourceAgent, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "clock", summary: "Tells the time that is left", parameters: Type.Object({}), permissions: {},
  monitor: async ({ remainingMs }) => ({ failed: "left: " + remainingMs() }), async start() {}, async stop() {},
});`;

describe("an exported agent", () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-ocf-"));
  const agents = join(directory, "resource.d/systole");
  const names = readdirSync(OWN).flatMap((entry) => (entry === "shared" ? [] : entry.replace(/\.ts$/, "")));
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

  const skip = requires("namespaces", "../shared/lab", {
    corosync: "corosync",
    pacemakerd: "pacemaker",
    ip: "iproute2",
  });
  test("runs under Pacemaker: it fails over, and its clone is promoted", { skip }, async (t) => {
    const env = { ...process.env, LAB_DIR: join(directory, "cluster") };
    const run = (args: readonly string[]) => spawnSync(join(LAB, "real-cluster"), args, { env, encoding: "utf8" });
    const lab = (...args: readonly string[]): string => {
      const { status, stdout, stderr } = run(args);
      assert.equal(status, 0, `${args.join(" ")}: ${stderr}${stdout}`);
      return stdout;
    };
    const status = (): string => run(["exec", "n1", "crm_mon", "-1", "-r"]).stdout;
    const until = (what: string, isSo: (text: string) => boolean) =>
      eventually(() => isSo(status()), what, { state: status });
    t.after(() => lab("down"));
    lab("up", "2");
    for (const node of ["n1", "n2"])
      lab("exec", node, "mount", "--bind", join(directory, "resource.d"), "/usr/lib/ocf/resource.d");
    await until("both nodes are there", (text) => text.includes("Online: [ n1 n2 ]"));
    const change = (...args: readonly string[]): string => lab("exec", "n1", "cibadmin", "--create", ...args);
    lab("exec", "n1", "crm_attribute", "--type", "crm_config", "--name", "stonith-enabled", "--update", "false");
    const monitor = (id: string, role = "") =>
      `<op id="${id}-op${role}" name="monitor" interval="${role === "" ? 2 : 3}s" timeout="20s"${role}/>`;
    const web = `<primitive id="web" class="ocf" provider="systole" type="process"><instance_attributes id="web-i">${pairs("web", SLEEP)}</instance_attributes><operations>${monitor("web")}</operations></primitive>`;
    const meta = `<meta_attributes id="db-m">${pairs("db-c", { promotable: "true", notify: "true" })}</meta_attributes>`;
    const database = `<clone id="db-c">${meta}<primitive id="db" class="ocf" provider="systole" type="stateful"><operations>${monitor("db")}</operations></primitive></clone>`;
    change("--scope", "resources", "--xml-text", web);
    change("--scope", "resources", "--xml-text", database);
    await until("web runs", (text) => /web\s.*Started/.test(text));
    const [, first = ""] = /web\s.*Started (n\d)/.exec(status()) ?? [];
    lab("exec", "n1", "crm_resource", "--ban", "--resource", "web", "--node", first);
    await until("web has moved", (text) => new RegExp(`web\\s.*Started (?!${first})n\\d`).test(text));
    await until("a clone is promoted", (text) => /(Promoted|Masters): \[ n\d \]/.test(text));
  });
});
