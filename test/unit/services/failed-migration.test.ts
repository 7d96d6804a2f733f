// Tests a live migration that fails, or loses a node: a single healthy copy stays, and there are never two.
//
// The "machine" is the virtual machine vm. A call is written as its verb and its node, such as "stop n2". `Cluster`
// (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. `kill` cuts a node's power, whereas
// after `silence` its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentOutcome } from "../../../runtime/services/calls.ts";
import { Cluster } from "./cluster.ts";

const SETTLE_MS = 30_000;
const REFUSED: AgentOutcome = { outcome: "error", code: "generic", reason: "refused" };

/** Leaves migrations with earlier parameters in the histories of n2 and n3. */
function migrateAndReconfigure(cluster: Cluster) {
  const home = [{ name: "constraints" }, { name: "rsc_location", id: "home" }];
  const vm = [{ name: "resources" }, { name: "primitive", id: "vm" }];
  const parameter = [...vm, { name: "instance_attributes", id: "i" }, { name: "nvpair", id: "i-c" }];
  const changes = [
    [home, { node: "n3" }],
    [home, { node: "n2" }],
    [parameter, { name: "config", value: "new" }],
  ] as const;

  for (const [index, [path, attributes]] of changes.entries()) {
    const edits = [{ edit: "set", path: [{ name: "configuration" }, ...path], attributes }] as const;
    cluster.input(2, { type: "change", request: { id: `past-${index}`, who: "test", why: "test", edits } });
    cluster.run(SETTLE_MS);
  }
}

/**
 * Starts a migration of vm from `source` to n3, with n1 as the coordinator. The first call of `verb` fails, or `hangs`,
 * and leaves vm running on the nodes in `left`. With `partial`, the monitor on n3 reports a failure. With `hasPast`,
 * earlier migrations are in the history.
 */
function migration({
  verb = "migrateTo",
  left = ["n2"],
  onFail = "",
  hangs = false,
  source = "n2",
  probes = true,
  partial = false,
  hasPast = false,
}) {
  const cluster = new Cluster(
    3,
    `<crm_config><cluster_property_set id="o"><nvpair id="o-p" name="enable-startup-probes" value="${probes}"/></cluster_property_set></crm_config><nodes/>
    <resources><primitive id="power" class="stonith" type="systole:dummy"/>
    <primitive id="vm" class="ocf" provider="heartbeat" type="VirtualDomain">
      <meta_attributes id="m"><nvpair id="m-a" name="allow-migrate" value="true"/></meta_attributes>
      <operations><op id="check" name="monitor" interval="10s"/>
      <op id="leave" name="migrate_to" interval="0" timeout="10min" ${onFail && `on-fail="${onFail}"`}/></operations>
    </primitive></resources><constraints><rsc_location id="home" rsc="vm" node="${source}" score="100"/></constraints>`,
  );
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(SETTLE_MS);
  if (hasPast) migrateAndReconfigure(cluster);

  const calls: string[] = [];
  cluster.onAgentCall = (node, call) => {
    if (call.verb === "monitor") return partial && node === "n3" ? { outcome: "state", state: "failed" } : undefined;
    if (call.verb === "start") assert.deepEqual(cluster.where("vm"), []);

    calls.push(`${call.verb} ${node}`);
    if (call.verb !== verb || calls.filter((text) => text.startsWith(verb)).length > 1) return undefined;
    for (const { name, services } of cluster.nodes) {
      if (left.includes(name)) services.set("vm", "running");
      else services.delete("vm");
    }
    return hangs ? "hang" : REFUSED;
  };

  const path = [{ name: "configuration" }, { name: "constraints" }, { name: "rsc_location", id: "move" }];
  const edits = [{ edit: "set", path, attributes: { rsc: "vm", node: "n3", score: "INFINITY" } }] as const;
  cluster.input(2, { type: "change", request: { id: "move", who: "test", why: "test", edits } });
  cluster.run(SETTLE_MS, () => calls.length > 0);

  /** Lets the cluster settle. Returns the calls after the first, sorted, then "->" and the nodes on which vm runs. */
  const settle = () => {
    cluster.run(SETTLE_MS);
    return `${calls.slice(1).toSorted().join(", ")} -> ${cluster.where("vm")}`.trim();
  };
  return { cluster, settle };
}

const RESTART = "start n3, stop n2, stop n3 -> n3";
const OUTCOMES: [Parameters<typeof migration>[0], string][] = [
  [{}, "-> n2"],
  [{ probes: false }, "-> n2"],
  [{ left: ["n3"] }, "-> n3"],
  [{ left: [] }, "start n3 -> n3"],
  [{ left: ["n2", "n3"] }, RESTART],
  [{ left: ["n2", "n3"], probes: false }, RESTART],
  [{ left: ["n2", "n3"], partial: true }, "stop n3 -> n2"],
  [{ verb: "migrateFrom" }, "migrateFrom n3 -> n2"],
  [{ verb: "migrateFrom", left: ["n3"] }, "migrateFrom n3 -> n3"],
  [{ verb: "migrateFrom", left: [] }, "migrateFrom n3, start n3 -> n3"],
  [{ onFail: "restart" }, RESTART],
  [{ onFail: "block" }, "-> n2"],
  [{ onFail: "block", left: [] }, "->"],
  [{ onFail: "block", left: ["n2", "n3"] }, "-> n2,n3"],
];

for (const [options, outcome] of OUTCOMES) {
  test(`a failed migration with ${JSON.stringify(options)}`, () => {
    assert.equal(migration(options).settle(), outcome);
    assert.equal(migration({ ...options, hasPast: true }).settle(), outcome);
  });
}

/** What happens after a migration has failed and vm has stayed on n2, and the outcome. */
const SEQUELS: Record<string, [(cluster: Cluster) => unknown, string]> = {
  "a cleanup": [
    (cluster) => cluster.input(1, { type: "request", request: { id: "c", request: "cleanup", who: "test" } }),
    "migrateFrom n3, migrateTo n2, stop n2 -> n3",
  ],
  "a shutdown": [(cluster) => cluster.input(2, { type: "shutdown" }), "start n3, stop n2 -> n3"],
  "a late arrival": [
    (cluster) => cluster.node(2).services.delete("vm") && cluster.node(3).services.set("vm", "running"),
    RESTART,
  ],
};

for (const [name, [act, outcome]] of Object.entries(SEQUELS)) {
  test(`a machine that has stayed moves after ${name}`, () => {
    const { cluster, settle } = migration({});
    settle();
    act(cluster);
    assert.equal(settle(), outcome);
  });
}

test("the machine stays, whenever the coordinator is lost", () => {
  for (let afterMs = 0; afterMs < 120; afterMs += 17) {
    const { cluster, settle } = migration({});
    cluster.run(afterMs);
    cluster.kill(1);
    cluster.run(1_000);
    cluster.view([2, 3]);
    assert.equal(settle(), "-> n2", `after ${afterMs} ms`);
  }
});

test("a migration to a lost node is aborted, and the machine stays", () => {
  const { cluster, settle } = migration({ hangs: true });
  cluster.silence(3);
  cluster.view([1, 2]);
  assert.equal(settle(), "-> n2");
  assert.ok(cluster.events.some(({ code }) => code === "migrate_to-failed"));
});

for (const [left, outcome] of [
  ["n3", "-> n3"],
  ["n1", "start n3 -> n3"],
] as const) {
  test(`the source and coordinator is lost while the machine is on ${left}`, () => {
    const { cluster, settle } = migration({ hangs: true, source: "n1", left: [left] });
    cluster.run(1_000);
    cluster.silence(1);
    cluster.view([2, 3]);
    assert.equal(settle(), outcome);
  });
}
