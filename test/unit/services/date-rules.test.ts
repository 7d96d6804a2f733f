// Rules in attribute sets, in a running cluster: the controller and the fencer follow them as the scheduler does,
// without a change of the CIB.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. After `silence`, a node's
// process is dead or hung, but its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatInstant } from "../../../runtime/model/values/iso8601.ts";
import { Cluster, EPOCH_MS } from "./cluster.ts";

/** When the rule `UNTIL_THE_END` stops holding, counted from the start of the cluster. */
const END_MS = 60_000;
const UNTIL_THE_END = `<rule id="until"><date_expression id="date" operation="lt" end="${formatInstant((EPOCH_MS + END_MS) / 1000)}"/></rule>`;

function set(kind: string, id: string, rule: string, name: string, value: string, score = 10): string {
  return `<${kind} id="${id}" score="${score}">${rule}<nvpair id="${id}-pair" name="${name}" value="${value}"/></${kind}>`;
}

/** Three nodes with `web` on n3, and the addresses that the device "power" was switched with. */
function running(properties: string, deviceSets: string): { cluster: Cluster; addresses: string[] } {
  const cluster = new Cluster(
    3,
    `<crm_config>${properties}</crm_config><nodes/><resources>
      <primitive id="power" class="stonith" type="systole:dummy">${deviceSets}</primitive>
      <primitive id="web" class="ocf" provider="systole" type="dummy"/></resources>
    <constraints><rsc_location id="l" rsc="web" node="n3" score="50"/></constraints>`,
  );
  const addresses: string[] = [];
  cluster.beforeEffect = (id, effect) => {
    if (effect.type === "plugin-call" && effect.kind === "fence-device" && effect.call.want === "off") {
      addresses.push(`n${id} ${effect.call.device.parameters["ip"]}`);
    }
    return false;
  };
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(3_000);
  assert.deepEqual(cluster.where("web"), ["n3"]);
  return { cluster, addresses };
}

/** n3 falls silent, and the others fence it. */
function lose(cluster: Cluster): void {
  cluster.silence(3);
  cluster.view([1, 2]);
  cluster.run(10_000);
}

test("when stonith-enabled=false has expired, an earlier incarnation is fenced before its node runs services", () => {
  const { cluster } = running(set("cluster_property_set", "trial", UNTIL_THE_END, "stonith-enabled", "false"), "");
  cluster.run(END_MS);
  // Only the controller knows that the earlier process may have left services running.
  cluster.silence(3);
  cluster.start(3);
  cluster.view([1, 2, 3]);
  cluster.run(10_000);
  assert.ok(cluster.whenDone({ action: "power-off", node: "n3" }));
});

for (const [waitMs, address] of [
  [0, "old"],
  [END_MS, "new"],
] as const) {
  test(`the fencer uses the ${address} address of a device ${waitMs / 1000} s later`, () => {
    const sets =
      set("instance_attributes", "a", UNTIL_THE_END, "ip", "old") + set("instance_attributes", "b", "", "ip", "new", 1);
    const { cluster, addresses } = running("", sets);
    cluster.run(waitMs);
    lose(cluster);
    assert.deepEqual(addresses, [`n1 ${address}`]);
  });
}

test("a device is called by a node on which its rules cover the target, with that node's address", () => {
  const on = (node: string, id: string) =>
    `<rule id="${id}"><expression id="${id}-e" attribute="#uname" operation="eq" value="${node}"/></rule>`;
  const { cluster, addresses } = running(
    "",
    set("instance_attributes", "a", on("n1", "ra"), "pcmk_host_list", "n2") +
      set("instance_attributes", "b", on("n2", "rb"), "ip", "near-n2") +
      set("instance_attributes", "c", "", "ip", "elsewhere", 1),
  );
  lose(cluster);
  assert.deepEqual(addresses, ["n2 near-n2"]);
});

test("a property under a calendar pattern takes effect in its minute, not at the next recheck", () => {
  const minute = new Date(EPOCH_MS).getUTCMinutes() + 1;
  const rule = `<rule id="r"><date_expression id="d" operation="date_spec"><date_spec id="s" minutes="${minute}"/></date_expression></rule>`;
  const { cluster } = running(set("cluster_property_set", "window", rule, "stop-all-resources", "true"), "");
  cluster.run(60_000);
  assert.deepEqual(cluster.where("web"), []);
  cluster.run(60_000);
  assert.deepEqual(cluster.where("web"), ["n3"]);
});
