// Tests that a real Pacemaker fences through one of our devices, exported as fence_ipmilan: on request, and after a
// node failure. The BMC is a simulator on the loopback interface of the calling nodes.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { PROGRAM, pairs } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { Testbed } from "../lab/testbed.ts";
import { LAB } from "./fence-harness.ts";

const PORT = "9633";
const CALLERS = ["n1", "n2"] as const;

const skip = requires("namespaces", "../shared/lab", {
  corosync: "corosync",
  pacemakerd: "pacemaker",
  ip: "iproute2",
  python3: "python3",
});

test("Pacemaker reboots a node, and fences a dead one, through an exported device", { skip }, async (t) => {
  const testbed = new Testbed("pacemaker");
  t.after(() => testbed.remove());
  const { directory } = testbed;
  const on = (node: string, ...args: readonly string[]): string => testbed.run("exec", node, ...args);
  /** Nothing responds while the cluster starts. */
  const status = (): string => on("n1", "sh", "-c", "crm_mon -1 || true");
  const bmc = (node: string, ...args: readonly string[]): string =>
    on(node, "env", `LAB_DIR=${join(directory, node)}`, join(LAB, "bmc-sim"), ...args).trim();
  const until = (what: string, isSo: () => boolean) => eventually(isSo, what, { state: status });

  const exported = spawnSync(process.execPath, [
    PROGRAM,
    "export",
    "fence",
    "ipmi",
    directory,
    "--as",
    "fence_ipmilan",
  ]);
  assert.equal(exported.status, 0, String(exported.stderr));
  testbed.run("up", "3");
  for (const node of CALLERS) {
    on(node, "cp", join(directory, "fence_ipmilan"), "/usr/sbin/fence_ipmilan");
    bmc(node, "start", "n3", "--engine", "py", "--port", PORT);
  }
  await until("all nodes are there", () => status().includes("Online: [ n1 n2 n3 ]"));
  const parameters = { ip: "127.0.0.1", ipport: PORT, username: "admin", password: "secret", lanplus: "1" };
  const device = `<primitive id="bmc" class="stonith" type="fence_ipmilan"><instance_attributes id="bmc-i">${pairs("bmc", { ...parameters, pcmk_host_list: "n3" })}</instance_attributes></primitive>`;
  const elsewhere = `<rsc_location id="not-there" rsc="bmc" node="n3" score="-INFINITY"/>`;
  on("n1", "cibadmin", "--create", "--scope", "resources", "--xml-text", device);
  on("n1", "cibadmin", "--create", "--scope", "constraints", "--xml-text", elsewhere);
  await until("the device is used", () => /bmc\s.*Started/.test(status()));

  on("n1", "stonith_admin", "--reboot", "n3");
  const history = () => on("n1", "stonith_admin", "--history", "n3", "--verbose");
  assert.match(history(), /reboot of n3 successful/);
  assert.ok(CALLERS.some((node) => bmc(node, "power", "n3") === "on"));

  on("n1", "crm_attribute", "--type", "crm_config", "--name", "stonith-action", "--update", "off");
  // The lab's power is not connected to the BMC.
  testbed.run("kill", "n3");
  testbed.run("start", "n3");
  await until("n3 is back", () => status().includes("Online: [ n1 n2 n3 ]"));
  testbed.run("kill", "n3");
  await until("the dead node is fenced", () => history().includes("off of n3 successful"));
  assert.ok(CALLERS.some((node) => bmc(node, "power", "n3") === "off"));
});
