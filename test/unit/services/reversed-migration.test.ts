// Tests a live migration whose plan is aborted while it runs: the machine must neither boot again nor be lost.
//
// The "machine" is the virtual machine vm. `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test
// supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import type { AgentCall } from "../../../runtime/services/calls.ts";
import { Cluster } from "./cluster.ts";

const SLOW_MS = 3000;
const SETTLE_MS = 10_000;
const CONSTRAINTS = [{ name: "configuration" }, { name: "constraints" }];

const locate = (node: string, score: string): CibEdit => ({
  edit: "set",
  path: [...CONSTRAINTS, { name: "rsc_location", id: `vm-${node}` }],
  attributes: { rsc: "vm", node, score },
});

/**
 * Starts a migration of vm from n2 to n3, and returns while its slow step `during` runs. n1 is the coordinator. `calls`
 * collects the actions on vm, and `arrivals` the parameters of each migrateFrom.
 */
function migrating(during: AgentCall["verb"]) {
  const options = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
  const meta = `<meta_attributes id="m"><nvpair id="m-a" name="allow-migrate" value="true"/></meta_attributes>`;
  const parameters = `<instance_attributes id="p"><nvpair id="p-c" name="config" value="old"/></instance_attributes>`;
  const vm = `<primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">${meta}${parameters}</primitive>`;
  const backup = `<primitive id="backup" class="ocf" provider="heartbeat" type="Dummy"/>`;
  const constraints = `<rsc_location id="vm-n2" rsc="vm" node="n2" score="100"/><rsc_order id="after" first="vm" then="backup"/>
    <rsc_location id="backup-n2" rsc="backup" node="n2" score="INFINITY"/>`;
  const cluster = new Cluster(
    3,
    `${options}<resources>${vm}${backup}</resources><constraints>${constraints}</constraints>`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);

  const calls: string[] = [];
  const arrivals: AgentCall["parameters"][] = [];
  cluster.onAgentCall = (node, { verb, resource, parameters }) => {
    if (resource.id === "vm" && verb !== "monitor") calls.push(`${verb} ${node}`);
    if (verb === "migrateFrom") arrivals.push(parameters);
    return undefined;
  };
  const change = (...edits: CibEdit[]) =>
    cluster.input(2, { type: "change", request: { id: `${cluster.nowMs}`, who: "test", why: "test", edits } });

  cluster.agentMs.set(`${during} vm`, SLOW_MS);
  change(locate("n3", "200"));
  cluster.run(SETTLE_MS, () => calls.some((call) => call.startsWith(during)));
  return { cluster, calls, arrivals, change };
}

const THERE = ["migrateTo n2", "migrateFrom n3", "stop n2"];
const BACK = ["migrateTo n3", "migrateFrom n2", "stop n3"];

for (const during of ["migrateTo", "migrateFrom", "stop"] as const) {
  for (const score of ["0", "-INFINITY"]) {
    test(`a migration is completed and then reversed if its target gets the score ${score} during ${during}`, () => {
      const { cluster, calls, change } = migrating(during);
      change(locate("n3", score));
      cluster.run(SETTLE_MS);

      assert.deepEqual(calls, [...THERE, ...BACK]);
      assert.deepEqual([cluster.where("vm"), cluster.where("backup")], [["n2"], ["n2"]]);
    });
  }
}

test("the next coordinator completes the migration", () => {
  const { cluster, calls, change } = migrating("migrateTo");
  change(locate("n3", "0"));
  cluster.run(SLOW_MS / 2);
  cluster.kill(1);
  cluster.view([2, 3]);
  cluster.run(SETTLE_MS);

  assert.deepEqual(calls, [...THERE, ...BACK]);
});

const VM = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "vm" }];
const setPair = (set: string, id: string, name: string, value: string): CibEdit => ({
  edit: "set",
  path: [...VM, { name: set, id }, { name: "nvpair", id: `${id}-${name[0]}` }],
  attributes: { name, value },
});
const deleteConstraint = (name: string, id: string): CibEdit => ({
  edit: "delete",
  path: [...CONSTRAINTS, { name, id }],
});

const CHANGES: Record<string, { edits: CibEdit[]; where: string[] }> = {
  "is to stop": { edits: [setPair("meta_attributes", "m", "target-role", "Stopped")], where: [] },
  "gets other parameters": { edits: [setPair("instance_attributes", "p", "config", "new")], where: ["n3"] },
  "is deleted": {
    edits: [
      deleteConstraint("rsc_order", "after"),
      ...["vm-n2", "vm-n3"].map((id) => deleteConstraint("rsc_location", id)),
      { edit: "delete", path: VM },
    ],
    where: [],
  },
};

for (const [name, { edits, where }] of Object.entries(CHANGES)) {
  for (const isCoordinatorLost of [false, true]) {
    test(`a machine that ${name} arrives as it has left, and then stops${isCoordinatorLost ? ", under a new coordinator" : ""}`, () => {
      const { cluster, calls, arrivals, change } = migrating("migrateTo");
      change(...edits);
      cluster.run(SLOW_MS / 2);
      if (isCoordinatorLost) {
        cluster.kill(1);
        cluster.view([2, 3]);
      }
      cluster.run(SETTLE_MS);

      assert.deepEqual(arrivals, [{ config: "old" }]);
      assert.deepEqual(calls.slice(2, 4).toSorted(), ["stop n2", "stop n3"]);
      assert.deepEqual(cluster.where("vm"), where);
    });
  }
}

test("a cleanup does not interrupt a migration", () => {
  const { cluster, calls } = migrating("migrateTo");
  cluster.input(1, { type: "request", request: { id: "cleanup", request: "cleanup", who: "test" } });
  cluster.run(SETTLE_MS);

  assert.deepEqual(calls, THERE);
});

/** Does what `systole stop --keep-services` does. */
function keepServices(cluster: Cluster, id: number): void {
  const attribute = { node: `n${id}`, name: "maintenance", value: "true", dampeningMs: 0, who: "test" };
  cluster.input(id, { type: "request", request: { id: "keep", request: "attribute", ...attribute } });
  cluster.run(SLOW_MS / 10);
  cluster.input(id, { type: "shutdown" });
  cluster.run(SETTLE_MS);
}

test("a target that is to leave with its services first takes the machine", () => {
  const { cluster, calls } = migrating("migrateTo");
  keepServices(cluster, 3);

  assert.deepEqual(
    [calls.slice(0, 2), calls.includes("start n2"), cluster.where("vm")],
    [THERE.slice(0, 2), false, ["n3"]],
  );
});

test("a source that is to leave with its services does so once the machine has gone", () => {
  const { cluster } = migrating("migrateTo");
  keepServices(cluster, 2);

  assert.deepEqual([cluster.node(2).exit?.code, cluster.where("vm")], [0, ["n3"]]);
});
