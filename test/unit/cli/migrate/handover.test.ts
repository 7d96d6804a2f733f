// Tests the steps of a handover against fake machines, and its judgements of CIBs and plans.

import assert from "node:assert/strict";
import { test } from "node:test";
import { flagsOf, wordsOf } from "../../../../runtime/cli/commands/migrate/words.ts";
import { requireFrozen, snapshotFor } from "../../../../runtime/cli/migrate/handover/configuration.ts";
import { plannedActions } from "../../../../runtime/cli/migrate/handover/pacemaker-obstacles.ts";
import { touchedServices } from "../../../../runtime/cli/migrate/handover/systole-obstacles.ts";
import { parseXml } from "../../../../runtime/compat/xml.ts";
import { FakeCluster, type FakeMachine, Interruption, Stuck } from "./fake-machines.ts";

const NAMES = ["n1", "n2", "n3"];

const runAll = (cluster: FakeCluster) => Promise.all(cluster.machines.map((machine) => cluster.run(machine)));

/** Resolves with whether the fuse was short enough to interrupt the command. */
async function runInterrupted(cluster: FakeCluster, victim: FakeMachine, onInterruption: () => void): Promise<boolean> {
  let wasInterrupted = false;
  const resume = (error: unknown) => {
    if (!(error instanceof Interruption)) throw error;
    wasInterrupted = true;
    onInterruption();
    return cluster.run(victim);
  };

  const outcomes = await Promise.all(cluster.machines.map((machine) => cluster.run(machine).catch(resume)));
  assert.deepEqual(new Set(outcomes.map(({ state }) => state)), new Set(["finished"]));
  return wasInterrupted;
}

for (const fault of ["kill", "reboot"]) {
  test(`a handover resumes after a ${fault} before or after any change, on any node`, async () => {
    for (const at of NAMES.keys()) {
      let fuse = 1;
      for (let wasInterrupted = true; wasInterrupted; fuse += 1) {
        const cluster = new FakeCluster(NAMES);
        const victim = cluster.machines[at];
        assert.ok(victim);
        victim.fuse = fuse;
        let isStale = false;

        wasInterrupted = await runInterrupted(cluster, victim, () => {
          if (fault !== "reboot") return;
          isStale = ["frozen", "stopped", "armed"].includes(victim.journal.done);
          victim.reboot();
        });

        assert.equal(cluster.newState, "none");
        for (const machine of cluster.machines) {
          assert.deepEqual(machine.carried, isStale && machine === victim ? [] : ["score"], `fuse ${fuse}`);
          assert.equal(machine.new.position, undefined);
        }
      }
      assert.ok(fuse > 40, "every change was interrupted");
    }
  });
}

test("nothing is changed unless every node takes part, in the same direction and with the same choices", async () => {
  for (const other of [undefined, { direction: "back" }, { agreement: "other" }] as const) {
    const cluster = new FakeCluster(NAMES);
    const [first, ...rest] = cluster.machines;
    assert.ok(first);
    first.journal = { ...first.journal, ...other };

    const running = other === undefined ? rest : cluster.machines;
    await Promise.all(running.map((machine) => assert.rejects(cluster.run(machine), Stuck)));

    assert.ok(cluster.machines.every(({ isInstalled }) => !isInstalled));
  }
});

test("a cluster that was in maintenance stays so", async () => {
  const cluster = new FakeCluster(NAMES);
  cluster.isOldInMaintenance = true;

  assert.deepEqual(
    await runAll(cluster),
    NAMES.map(() => ({ state: "kept-in-maintenance" })),
  );
  assert.equal(cluster.newState, "operator");
});

test("an obstacle holds the cluster in maintenance, until the command runs again on any one node", async () => {
  const cluster = new FakeCluster(NAMES);
  const obstacles = ["n1 cannot be fenced."];
  cluster.obstacles = obstacles;
  assert.deepEqual(
    await runAll(cluster),
    NAMES.map(() => ({ state: "held", obstacles })),
  );
  assert.equal(cluster.newState, "handover");

  cluster.obstacles = [];
  const last = cluster.machines.at(-1);
  assert.ok(last);
  assert.deepEqual(await cluster.run(last), { state: "finished" });
  assert.equal(cluster.newState, "none");
});

/** The digest of an operation without parameters. */
const NO_PARAMETERS = "f2317cad3d54cec5d7d7aa7d0bf35cf8";

function cibWith(properties: Record<string, string>, ticket = "") {
  const pairs = Object.entries(properties).map(
    ([name, value]) => `<nvpair id="${name}" name="${name}" value="${value}"/>`,
  );
  const probe = (id: string, rc: number) =>
    `<lrm_rsc_op id="${id}_last_0" operation="monitor" call-id="1" rc-code="${rc}" op-status="0" interval="0" op-digest="${NO_PARAMETERS}" transition-key="1:1:7:x" transition-magic="0:${rc};1:1:7:x"/>`;
  const [app, power] = [
    `id="app" class="ocf" provider="pacemaker" type="Dummy"`,
    `id="power" class="stonith" type="fence_ipmilan"`,
  ];
  return parseXml(`<cib validate-with="pacemaker-4.0" admin_epoch="0" epoch="1" num_updates="0" have-quorum="1" dc-uuid="1"><configuration>
<crm_config><cluster_property_set id="options">${pairs.join("")}</cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"/></nodes><resources><primitive ${app}/><primitive ${power}/></resources>
<constraints><rsc_ticket id="needs" rsc="app" ticket="shop" loss-policy="stop"/></constraints></configuration>
<status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"><lrm id="1"><lrm_resources>
<lrm_resource ${app}>${probe("app", 0)}</lrm_resource><lrm_resource ${power}>${probe("power", 7)}</lrm_resource>
</lrm_resources></lrm></node_state><tickets>${ticket}</tickets></status></cib>`);
}

test("the old manager is not stopped after it has left maintenance, or after an operator's change", () => {
  const frozen = { "maintenance-mode": "true" };
  const cib = cibWith(frozen);
  const snapshot = snapshotFor("n1", cib, { cib, attributes: [], tickets: [], secrets: [] });
  const confirm = (properties: Record<string, string>) =>
    requireFrozen({ name: "Pacemaker" }, cibWith(properties), snapshot);

  confirm({ ...frozen, "last-lrm-refresh": "1", "systole-voters": "1" });
  assert.throws(() => confirm({ "maintenance-mode": "false" }), { code: "migration-blocked" });
  assert.throws(() => confirm({ ...frozen, "stop-all-resources": "true" }), { code: "migration-blocked" });
});

test("the stop of a service is an obstacle in Systole's plan, and the start of a fence device is not", () => {
  const touched = (ticket: string) =>
    touchedServices(cibWith({ "maintenance-mode": "true" }, ticket), cibWith({}, ticket));

  assert.deepEqual(touched(`<ticket_state id="shop" granted="true"/>`), []);
  assert.match(touched("").join("\n"), /^Planned: Stop app [^\n]*$/);
});

test("the same holds for Pacemaker's plan", () => {
  const operation = (name: string, id: string, kind: string) =>
    `<rsc_op operation="${name}" on_node="n1"><primitive id="${id}" class="${kind}"/></rsc_op>`;
  const fence = (action: string) =>
    `<crm_event operation="stonith" on_node="n2"><attributes CRM_meta_stonith_action="${action}"/></crm_event>`;
  const actions = [
    operation("monitor", "db", "ocf"),
    operation("start", "power", "stonith"),
    fence("on"),
    operation("demote", "db", "ocf"),
    fence("off"),
  ];
  const graph = `<transition_graph>${actions.map((action) => `<synapse><action_set>${action}</action_set></synapse>`).join("")}</transition_graph>`;

  assert.deepEqual(plannedActions(parseXml(graph)), ["Planned: demote db on n1", "Planned: fence n2"]);
});

test("the other nodes get the same choices, without this node's name", () => {
  const shared = [
    "--unfenced",
    "--stateless",
    "a,b",
    "--stateless",
    "c",
    "--address",
    "n2=192.0.2.2,192.0.2.3",
    "--set",
    "log.file=/a b",
  ];

  assert.deepEqual(flagsOf(wordsOf(flagsOf([...shared, "--node", "n1"]))), flagsOf(shared));
});
