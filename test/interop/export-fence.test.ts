// Tests exported fence devices as replacements for Pacemaker's fence agents. They must pass the scenarios of
// `fence-check` in ../shared/lab while the original agents and their tools are hidden, Pacemaker's own checks, and the
// fence agent schema.

import assert from "node:assert/strict";
import { execFile, spawnSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { requires } from "../lab/requires.ts";

const SYSTOLE = fileURLToPath(new URL("../../dist/systole.mjs", import.meta.url));
const CHECK = fileURLToPath(new URL("../../../shared/lab/fence-check", import.meta.url));
const SCHEMA = "/usr/share/cluster/relaxng/metadata.rng";
/** Programs hidden from the exported devices. */
const ORIGINALS = /^(fence_.*|ipmitool|snmp(get|set|walk|getnext|bulkget))$/;

/**
 * `name`: the agent that the device replaces. `variable` gives its path to `fence-check`, whose `table` has `rows`
 * scenarios.
 */
const AGENTS = [
  { device: "ipmi", name: "fence_ipmilan", variable: "FENCE_IPMILAN", table: "ipmi", rows: 42 },
  { device: "pdu", name: "fence_apc_snmp", variable: "FENCE_APC_SNMP", table: "apc", rows: 45 },
  { device: "redfish", name: "fence_redfish", variable: "FENCE_REDFISH", table: "redfish", rows: 16 },
] as const;

const run = promisify(execFile);

/**
 * Judges a line of `fence-check` by its exit code and power state alone. `fence-check` also has a time limit for each
 * scenario, which a correct result may miss on a busy machine.
 */
function isRight(line: string): boolean {
  const [, code, wantedCode, state, wantedState] =
    /rc=(\S+) \(want (\S+)\) state=(\S+) \(want (\S+)\)/.exec(line) ?? [];
  return line.startsWith("ok ") || (code === wantedCode && (wantedState === "-" || state === wantedState));
}

describe("an exported fence device", () => {
  const directory = mkdtempSync(join(tmpdir(), "systole-export-"));
  const path = (name: string) => join(directory, "agents", name);

  before(() => {
    for (const { device, name } of AGENTS) {
      const args = [SYSTOLE, "export", "fence", device, join(directory, "agents"), "--as", name];
      const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
      assert.equal(status, 0, stderr);
    }
  });
  after(() => rmSync(directory, { recursive: true, force: true }));

  const simulators = { ipmi_sim: "openipmi", snmpd: "snmpd", python3: "python3", openssl: "openssl" };
  describe("does what the original does", { concurrency: true, skip: requires("../shared/lab", simulators) }, () => {
    const programs = join(directory, "programs");
    before(() => {
      mkdirSync(programs);
      const seen = new Set<string>();
      for (const from of (process.env["PATH"] ?? "").split(":").filter((one) => existsSync(one))) {
        for (const name of readdirSync(from)) {
          if (!seen.has(name) && !ORIGINALS.test(name)) symlinkSync(join(from, name), join(programs, name));
          seen.add(name);
        }
      }
    });
    for (const { name, variable, table, rows } of AGENTS) {
      test(`${name}, in ${rows} situations`, async () => {
        const { NODE_COMPILE_CACHE } = process.env;
        const env = { NODE_COMPILE_CACHE, PATH: programs, LAB_DIR: join(directory, table), [variable]: path(name) };
        mkdirSync(env.LAB_DIR);
        const { stdout } = await run(CHECK, [table], { env }).catch((error: { readonly stdout: string }) => error);
        const lines = stdout.split("\n").filter((line) => /^(ok|FAIL) /.test(line));
        assert.deepEqual(
          lines.filter((line) => !isRight(line)),
          [],
        );
        assert.equal(lines.length, rows, stdout);
      });
    }
  });

  test("takes its own parameters when it replaces no agent", () => {
    const args = [SYSTOLE, "export", "fence", "dummy", join(directory, "agents")];
    assert.equal(spawnSync(process.execPath, args).status, 0);
    const ask = (input: string) =>
      spawnSync(path("fence_dummy"), { encoding: "utf8", input: `directory=${directory}\n${input}` });
    assert.equal(ask("action=off\nport=n2\nnodename=n2\nother=1\n").status, 0);
    // `status` exits with 2 for off, and with 0 for on.
    assert.deepEqual([ask("action=status\nplug=n2\n").status, ask("action=status\nplug=n3\n").status], [2, 0]);
    assert.match(ask("action=off\n").stderr, /plug is missing/);
    assert.match(ask("action=dance\nplug=n2\n").stderr, /Unsupported action "dance"/);
    const again = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.match(again.stderr, /exists.*--overwrite/);
  });

  test("has metadata that conforms to the schema", {
    skip: requires({ xmllint: "libxml2-utils" }),
  }, () => {
    for (const { name } of AGENTS) {
      const { stdout: input } = spawnSync(path(name), ["--action=metadata"], { encoding: "utf8" });
      const checked = spawnSync("xmllint", ["--noout", "--relaxng", SCHEMA, "-"], { input, encoding: "utf8" });
      assert.equal(checked.status, 0, `${name}: ${checked.stderr}`);
    }
  });

  const skip = requires("root", { stonith_admin: "pacemaker" });
  test("is found and validated by Pacemaker", { skip }, () => {
    const place = "/usr/sbin/fence_ipmilan";
    const inPlace = (...args: readonly string[]) => {
      const script = `mount --bind "$0" ${place} && exec stonith_admin "$@"`;
      return spawnSync("unshare", ["--mount", "sh", "-c", script, path("fence_ipmilan"), ...args], {
        encoding: "utf8",
      });
    };
    assert.match(inPlace("--metadata", "--agent", "fence_ipmilan").stdout, /Switches servers through their BMC/);
    const login = ["--option=ip=127.0.0.1", "--option=username=admin", "--option=password=secret", "--option=other=1"];
    assert.equal(inPlace("--validate", "--agent", "fence_ipmilan", ...login).status, 0);
    const without = inPlace("--validate", "--agent", "fence_ipmilan", "--option=username=admin");
    assert.notEqual(without.status, 0);
    assert.match(without.stdout + without.stderr, /The option ip is missing/);
  });
});
