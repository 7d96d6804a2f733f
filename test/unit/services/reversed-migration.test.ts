// Tests a live migration whose reason goes away while it runs: the machine must never boot again.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import type { AgentCall } from "../../../runtime/services/calls.ts";
import { Cluster } from "./cluster.ts";

const SLOW_MS = 1000;
const SETTLE_MS = 10_000;
const CONSTRAINTS = [{ name: "configuration" }, { name: "constraints" }];

const locate = (node: string, score: string): CibEdit => ({
  edit: "set",
  path: [...CONSTRAINTS, { name: "rsc_location", id: `vm-${node}` }],
  attributes: { rsc: "vm", node, score },
});

/** The machine migrates from n2 to n3, and the step `during` is running. n1 coordinates. */
function migrating(during: AgentCall["verb"]) {
  const options = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config><nodes/>`;
  const meta = `<meta_attributes id="m"><nvpair id="m-a" name="allow-migrate" value="true"/></meta_attributes>`;
  const vm = `<primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">${meta}</primitive>`;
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
  cluster.onAgentCall = (node, { verb, resource }) => {
    if (resource.id === "vm" && verb !== "monitor") calls.push(`${verb} ${node}`);
    return undefined;
  };
  const change = (edit: CibEdit) =>
    cluster.input(2, { type: "change", request: { id: `${cluster.nowMs}`, who: "test", why: "test", edits: [edit] } });

  cluster.agentMs.set(`${during} vm`, SLOW_MS);
  change(locate("n3", "200"));
  cluster.run(SETTLE_MS, () => calls.some((call) => call.startsWith(during)));
  return { cluster, calls, change };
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

test("a machine that is to stop is not made to arrive", () => {
  const { cluster, calls, change } = migrating("migrateTo");
  const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "vm" }];
  const pair = [...path, { name: "meta_attributes", id: "m" }, { name: "nvpair", id: "m-r" }];
  change({ edit: "set", path: pair, attributes: { name: "target-role", value: "Stopped" } });
  cluster.run(SETTLE_MS);

  assert.deepEqual(calls.toSorted(), ["migrateTo n2", "stop n2", "stop n3"]);
});
