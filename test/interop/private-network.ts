// Runs tests in an isolated network namespace with a private /etc/hosts. The test file re-executes itself inside.

import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

const INSIDE = "SYSTOLE_TEST_OWN_NETWORK";
const TIMEOUT_MS = 900_000;

export interface PrivateNetworkOptions {
  /** Host names by address. The addresses are put on the loopback interface. */
  readonly hosts?: Readonly<Record<string, string>>;
  /** Another reason to skip. */
  readonly skip?: string | false;
}

/** Runs the tests in a child process, reported here as one test. */
export function inPrivateNetwork(
  name: string,
  { hosts = {}, skip = false }: PrivateNetworkOptions,
  define: () => void,
): void {
  if (process.env[INSIDE] === "1") {
    setUp(hosts);
    define();
    return;
  }
  const mayUnshare = spawnSync("unshare", ["--net", "--mount", "ip", "link", "set", "lo", "up"]).status === 0;
  test(name, { skip: mayUnshare ? skip : "missing: the right to make namespaces (root), and iproute2" }, () => {
    const { NODE_TEST_CONTEXT: _, ...env } = process.env;
    const args = ["--net", "--mount", process.execPath, ...process.execArgv, ...process.argv.slice(1)];
    const options = { encoding: "utf8", timeout: TIMEOUT_MS, env: { ...env, [INSIDE]: "1" } } as const;
    const { status, stdout, stderr } = spawnSync("unshare", args, options);
    assert.equal(status, 0, `${stdout}${stderr}`);
  });
}

function setUp(hosts: Readonly<Record<string, string>>): void {
  execFileSync("ip", ["link", "set", "lo", "up"]);
  for (const address of Object.keys(hosts)) execFileSync("ip", ["address", "replace", address, "dev", "lo"]);
  const directory = mkdtempSync(join(tmpdir(), "systole-hosts-"));
  const lines = Object.entries(hosts).map(([address, names]) => `${address} ${names}\n`);
  writeFileSync(join(directory, "hosts"), `127.0.0.1 localhost\n${lines.join("")}`);
  execFileSync("mount", ["--bind", join(directory, "hosts"), "/etc/hosts"]);
  rmSync(directory, { recursive: true });
}
