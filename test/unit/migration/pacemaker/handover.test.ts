// Tests the handover of running services from one cluster manager to the other: its steps, on fake machines, and its
// checks of CIBs and plans. A machine's `fuse` counts down to an interruption of the command. `cluster.newState` says
// who holds the new manager in maintenance: the "handover", an "operator", or "none".

import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { flagsOf, wordsOf } from "../../../../runtime/cli/commands/migrate/words.ts";
import { writePacemakerSecret } from "../../../../runtime/client/pacemaker-secrets.ts";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { secretFindings } from "../../../../runtime/migration/pacemaker/handover/back.ts";
import { requireFrozen, snapshotFor } from "../../../../runtime/migration/pacemaker/handover/configuration.ts";
import { secretsDigest } from "../../../../runtime/migration/pacemaker/handover/forward.ts";
import type { Sighting } from "../../../../runtime/migration/pacemaker/handover/journal.ts";
import { requireDispensable } from "../../../../runtime/migration/pacemaker/handover/lost-nodes.ts";
import { plannedActions } from "../../../../runtime/migration/pacemaker/handover/pacemaker-obstacles.ts";
import { sightingsIn } from "../../../../runtime/migration/pacemaker/handover/sightings.ts";
import { touchedServices } from "../../../../runtime/migration/pacemaker/handover/systole-obstacles.ts";
import { FakeCluster, FakeMachine, Interruption, Stuck } from "./fake-machines.ts";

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

test("maintenance ends only if the new manager sees what the old one ran, and no new failure", async () => {
  const db = (node: string, state: Sighting["state"]): Sighting => ({ service: "db", node, state });
  const stateWith = async (...now: Sighting[]) => {
    const cluster = new FakeCluster(NAMES);
    cluster.oldSightings = [db("n1", "promoted"), db("n3", "failed")];
    cluster.newSightings = now;
    await runAll(cluster);
    return cluster.newState;
  };

  assert.equal(await stateWith(db("n1", "promoted")), "none");
  assert.equal(await stateWith(db("n1", "promoted"), db("n3", "failed")), "none");
  assert.equal(await stateWith(), "handover");
  assert.equal(await stateWith(db("n1", "running")), "handover");
  assert.equal(await stateWith(db("n2", "promoted")), "handover");
  assert.equal(await stateWith(db("n1", "promoted"), db("n2", "failed")), "handover");
});

test("the survivors finish without a node that has died before or after any change", async () => {
  for (const names of [NAMES, NAMES.slice(1)]) {
    let fuse = 1;
    for (let hasDied = true; hasDied; fuse += 1) {
      const cluster = new FakeCluster(names);
      const [victim] = cluster.machines;
      assert.ok(victim);
      const { node } = victim.journal;
      cluster.oldSightings = [{ service: "db", node, state: "running" }];
      victim.fuse = fuse;

      hasDied = false;
      const die = (error: unknown) => {
        if (error instanceof Stuck) return;
        if (!(error instanceof Interruption)) throw error;
        hasDied = true;
        cluster.powerOff(victim);
      };
      await Promise.all(cluster.machines.map((machine) => cluster.run(machine).catch(die)));
      if (hasDied) await Promise.all(cluster.machines.map((machine) => cluster.run(machine, [node])));

      assert.equal(cluster.newState, hasDied ? "none" : "handover", `fuse ${fuse}`);
    }
    assert.ok(fuse > 30, "it died at every change");
  }
});

test("only another node that is offline can be left out, and all survivors must name it", async () => {
  const { journal } = new FakeMachine("n1", NAMES);
  const frozen = { ...journal, done: "frozen" } as const;
  requireDispensable(["n3"], frozen, ["n1", "n2"]);
  requireDispensable(["n3"], { ...journal, direction: "back" }, []);
  for (const node of ["n1", "n4"]) assert.throws(() => requireDispensable([node], frozen, []), { code: "usage" });
  assert.throws(() => requireDispensable(["n3"], frozen, ["n3"]), { code: "migration-blocked" });
  assert.throws(() => requireDispensable(["n3"], journal, []), { code: "migration-blocked" });

  const cluster = new FakeCluster(NAMES);
  await Promise.all(cluster.machines.map((one, at) => assert.rejects(cluster.run(one, at === 0 ? ["n3"] : []), Stuck)));
  assert.ok(cluster.machines.every(({ isInstalled }) => !isInstalled));
});

const SECRET = { name: "db.password", resource: "db", parameter: "password" };

test("nodes agree only if their files have the same secrets", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-secret-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const digestWith = async (value: string, key = 1) => {
    await writePacemakerSecret(SECRET, value, directory);
    return secretsDigest(Uint8Array.of(key), [SECRET], directory);
  };

  const first = await digestWith("one");
  assert.equal(await digestWith("one"), first);
  assert.notEqual(await digestWith("other"), first);
  assert.notEqual(await digestWith("one", 2), first);
});

test("a secret that Pacemaker would read differently blocks the return", async () => {
  const codes = async (value: string) => (await secretFindings([SECRET], async () => value)).map(({ code }) => code);

  for (const value of ["k ", "k\t", "a\nb", "", "é".repeat(128)])
    assert.deepEqual(await codes(value), ["secret-value"]);
  for (const value of [" a b", "k".repeat(254)]) assert.deepEqual(await codes(value), []);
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

test("a probe shows a service as running, stopped or failed, also in maintenance", () => {
  const xml = formatXml(cibWith({ "maintenance-mode": "true" }));
  const statesAfter = (code: number) =>
    sightingsIn(parseXml(xml.replace(`rc-code="0"`, `rc-code="${code}"`))).map(({ state }) => state);

  assert.deepEqual([0, 7, 1, 2, 5, 6].map(statesAfter), [
    ["running"],
    [],
    ["failed"],
    ["failed"],
    ["failed"],
    ["failed"],
  ]);
});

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
