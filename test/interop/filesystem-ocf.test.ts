// Compares `filesystem` with Debian's ocf:heartbeat:Filesystem on one table of scenarios. Our agent's manual page must
// list each difference.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { reportAttribute } from "../../runtime/model/records/resource-report.ts";
import { inNamespaces } from "../lab/namespaces.ts";
import { requires } from "../lab/requires.ts";
import { AgentHarness } from "./agent-harness.ts";
import { FilesystemFixture } from "./filesystem-fixture.ts";
import { type Parameters, type Resource, SCENARIOS } from "./filesystem-scenarios.ts";
import { agentsMissing } from "./ocf-cluster.ts";

const PROGRAMS = {
  "mkfs.ext4": "e2fsprogs",
  "mkfs.btrfs": "btrfs-progs",
  xfs_io: "xfsprogs",
  fuser: "psmisc",
  modprobe: "kmod",
  ss: "iproute2",
  python3: "python3",
};
const CALL_MS = 30_000;

function ours(agents: AgentHarness, fixture: FilesystemFixture, { directory = "data", ...rest }: Parameters): Resource {
  const resource = agents.resource("filesystem", { ...rest, directory: fixture.path(directory) }, directory);
  const succeeds = async (verb: "start" | "stop", timeoutMs = CALL_MS): Promise<boolean> => {
    const { outcome, reason } = await resource.call(verb, { timeoutMs });
    agents.said.push(`${verb}: ${outcome} ${reason ?? ""}`);
    return outcome === "done";
  };
  // Ignore a scenario's short timeout, which is meant for Debian's agent where it hangs. Our agent must answer, also if
  // its process starts slowly.
  const monitor = async (): Promise<string> => {
    const seen = await resource.call("monitor", { timeoutMs: CALL_MS, intervalMs: 1_000 });
    if (seen.outcome !== "state") return `${seen.outcome}: ${seen.reason}`;
    return agents.attributes.get(reportAttribute(directory))?.includes("degraded") ? "degraded" : seen.state;
  };
  return {
    start: () => succeeds("start"),
    // As in a cluster, a failed stop counts as done if the monitor then finds nothing.
    stop: async (timeoutMs) => (await succeeds("stop", timeoutMs)) || (await monitor()) === "stopped",
    monitor,
  };
}

function debians(
  fixture: FilesystemFixture,
  { device, directory = "data", type = "", options = "" }: Parameters,
): Resource {
  const call = async (verb: string, timeoutMs = CALL_MS): Promise<number | null> => {
    const env = {
      PATH: process.env["PATH"],
      OCF_ROOT: "/usr/lib/ocf",
      OCF_RESOURCE_INSTANCE: directory,
      OCF_RESKEY_device: device,
      OCF_RESKEY_directory: fixture.path(directory),
      OCF_RESKEY_fstype: type,
      OCF_RESKEY_options: options,
      // Debian's agent derives the number of its attempts from this timeout, one a second.
      OCF_RESKEY_CRM_meta_timeout: "2000",
    };
    const args = ["-s", "KILL", `${timeoutMs / 1_000}`, "/usr/lib/ocf/resource.d/heartbeat/Filesystem", verb];
    const child = spawn("timeout", args, { env, cwd: "/", stdio: "ignore" });
    await once(child, "exit");
    return child.exitCode;
  };
  return {
    start: async () => (await call("start")) === 0,
    stop: async (timeoutMs) => (await call("stop", timeoutMs)) === 0,
    async monitor(timeoutMs) {
      const code = await call("monitor", timeoutMs);
      return code === 0 ? "running" : code === 7 ? "stopped" : "failed";
    },
  };
}

function defineTests(): void {
  const page = readFileSync(new URL("../../docs/reference/agents/filesystem.md", import.meta.url), "utf8");
  for (const { name, play, expected, debian } of SCENARIOS) {
    test(`${name}: filesystem`, async (t) => {
      const [fixture, agents] = [new FilesystemFixture(), new AgentHarness()];
      t.after(() => agents.close().finally(() => fixture.close()));
      const observed = await play(fixture, (parameters) => ours(agents, fixture, parameters));
      assert.deepEqual(observed, expected, `${JSON.stringify(observed)}\n${agents.said.join("\n")}`);
    });
    test(`${name}: Debian's Filesystem`, async (t) => {
      const fixture = new FilesystemFixture();
      t.after(() => fixture.close());
      assert.deepEqual(await play(fixture, (parameters) => debians(fixture, parameters)), { ...expected, ...debian });
      assert.equal(page.includes(`| ${name} |`), debian !== undefined, "the page lists the differences, and no others");
    });
  }
}

inNamespaces(
  "filesystem and Debian's Filesystem in the same situations",
  { skip: agentsMissing("heartbeat/Filesystem") || requires(PROGRAMS) },
  defineTests,
);
