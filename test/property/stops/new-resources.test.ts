// Tests failed stops that must not fence. A resource that has never run with its present parameters is blocked instead.
// Also tests an obstacle (the agent cannot be called) that no monitor has noticed yet.
//
// The cluster (site.ts) has three nodes and the group disk, db, app, which prefers n3. `size` is a parameter of db.
// `site.done` lists the agent calls other than monitors, `site.fenced` the fenced nodes, and `site.hosts` the nodes
// that run a service. Nodes are numbered from 1, but `site.machines` from 0: `machines[2]` is n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { resourceProblems } from "../../../runtime/advice/checks/resources.ts";
import { dangersOf } from "../../../runtime/client/change/dangers.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { neverRun, withNewResources } from "../../../runtime/model/records/never-run.ts";
import { reportAttribute, reportText } from "../../../runtime/model/records/resource-report.ts";
import { DELISTING_DELAY_MS } from "../../../runtime/services/controller/planning/new-resources.ts";
import { Cluster } from "../../unit/services/cluster.ts";
import { Site } from "./site.ts";

const FAILURE = { outcome: { outcome: "exit", code: 1, reason: "" } };
const OBSTACLE = { outcome: { outcome: "error", code: "privileges", reason: "wrong mode" }, obstacle: "agent" };

/** The resources that the cluster has recorded as never run. */
const listed = (site: Site) => [...neverRun(site.node(1).machine.cib)];
/** The problems of db, as "CODE LEVEL". */
const problemsOfDb = (site: Site) =>
  resourceProblems(site.status).flatMap(({ resource, code, level }) => (resource === "db" ? `${code} ${level}` : []));

/** Enables db with a mistyped parameter: these verbs fail on every node, as long as `size` is 1, its default. */
function mistyped(verbs = ["monitor", "start", "stop"], site = new Site({ agent: "script" })): Site {
  for (const machine of site.machines)
    machine.override = ({ verb, parameters }) =>
      parameters["size"] === "1" && verbs.includes(verb) ? FAILURE : undefined;
  site.configure({ hasDb: true, isDisabled: false });
  site.settle();
  return site;
}

for (const verbs of [
  ["monitor", "stop"],
  ["start", "stop"],
])
  test(`after a failed ${verbs[0]} and stop, a correction starts the resource`, () => {
    const site = mistyped(verbs);
    assert.deepEqual(problemsOfDb(site), ["resource-blocked 2"]);
    assert.ok(site.status.nodes.every(({ state }) => state === "online"));

    site.configure({ size: "2" });
    site.settle();
    assert.deepEqual([site.hosts("app"), site.fenced, problemsOfDb(site)], [[3], [], []]);
    assert.ok(!site.done.includes("stop disk n3"));
  });

test("a failed start with a successful stop moves on", () => {
  const starts = mistyped(["start"]).done.filter((call) => call.startsWith("start db"));
  assert.equal(new Set(starts).size, 3);
});

test("the prerequisite of a resource that no probe can read still fails over", () => {
  const site = mistyped();
  site.powerOff(2);
  site.settle();
  site.powerOn();
  site.powerOff(3);
  site.settle();
  assert.deepEqual([site.hosts("disk").length, site.fenced], [1, []]);
});

test("such a resource holds up no shutdown", () => {
  const site = mistyped();
  site.input(3, { type: "shutdown" });
  site.settle();
  assert.notEqual(site.whenDone({ action: "leave", node: "n3" }), undefined);

  site.silence(3);
  site.view([1, 2], "left");
  site.settle();
  assert.equal(site.whenDone({ action: "power-off" }), undefined);
  assert.equal(site.status.nodes[2].state, "offline");
});

test("its deletion leaves nothing behind", () => {
  const site = mistyped();
  site.configure({ hasDb: false });
  site.run(2 * DELISTING_DELAY_MS);
  assert.deepEqual([site.fenced, listed(site), resourceProblems(site.status)], [[], [], []]);
});

function blackOut(site: Site): void {
  for (const id of [1, 2, 3]) site.powerOff(id);
  site.powerOn();
  site.ticket("grant");
  site.settle();
}

test("it fences nobody after a restart of all nodes", () => {
  const site = mistyped();
  blackOut(site);
  assert.deepEqual([site.fenced, problemsOfDb(site)], [[], ["resource-blocked 2"]]);
});

for (const [when, wait] of Object.entries({
  "moments ago": () => {},
  "before a restart of all nodes": (site) => [site.run(DELISTING_DELAY_MS), blackOut(site)],
}))
  test(`a resource that has run ${when} is no longer spared`, () => {
    const site = new Site({ agent: "script" });
    for (const settings of [{ hasDb: true }, { isDisabled: true }]) {
      site.configure(settings);
      site.run(1_000);
    }
    wait(site);
    assert.equal(mistyped(["start", "stop"], site).fenced[0], 3);
  });

test("a resource of the first configuration counts as having run, as after an upgrade", () => {
  const site = new Site({ agent: "script", hasDb: true, isDisabled: true });
  assert.equal(mistyped(["start", "stop"], site).fenced[0], 3);
});

test("so does one from Pacemaker", () => {
  const cib = (pairs: string, resources: string) =>
    parseXml(`<cib><configuration><crm_config><cluster_property_set id="o">${pairs}</cluster_property_set></crm_config>
      <resources>${resources}</resources></configuration></cib>`);
  const added = (pairs: string) => [...neverRun(withNewResources(cib("", ""), cib(pairs, '<primitive id="db"/>')))];

  assert.deepEqual([added(""), added('<nvpair id="v" name="dc-version" value="2.1.5"/>')], [["db"], []]);
});

test("a restart that meets an unnoticed obstacle is taken back, and made up for later", () => {
  const site = new Site({ agent: "script", hasDb: true });
  site.machines[2].override = ({ resource }) => (resource.id === "db" ? OBSTACLE : undefined);
  site.configure({ size: "2" });
  site.settle();
  assert.deepEqual([site.fenced, site.hosts("app"), problemsOfDb(site)], [[], [3], ["agent-uncallable 2"]]);
  assert.notEqual(site.whenEvent({ code: "agent-uncallable", severity: "error" }), undefined);

  site.machines[2].override = () => undefined;
  site.settle();
  assert.deepEqual(
    [site.done.filter((call) => call.includes("db")), problemsOfDb(site)],
    [["stop db n3", "start db n3"], []],
  );
});

test("a service that dies while its agent cannot be called fails over", () => {
  const site = new Site({ agent: "script", hasDb: true });
  site.machines[2].override = ({ resource }) =>
    resource.id === "db" ? { ...OBSTACLE, obstacle: "dead-service" } : undefined;
  site.settle();
  assert.deepEqual([site.fenced, site.hosts("app").length], [[3], 1]);
});

test("a mistyped change of a running resource blocks it, until it is corrected", () => {
  const site = new Site({ agent: "script", hasDb: true, size: "2" });
  for (const machine of site.machines)
    machine.override = ({ verb, parameters }) =>
      parameters["size"] === "1" && verb !== "monitor" ? FAILURE : undefined;
  site.configure({ size: "1" });
  site.run(3 * DELISTING_DELAY_MS);
  assert.deepEqual([site.fenced, problemsOfDb(site)], [[], ["resource-blocked 2"]]);

  site.configure({ size: "2" });
  site.run(2 * DELISTING_DELAY_MS);
  assert.deepEqual([site.hosts("app"), listed(site)], [[3], []]);
});

test("a change that has to stop a service without its agent is warned of", async () => {
  const site = new Site({ agent: "script", hasDb: true });
  site.machines[2].override = ({ resource }) => (resource.id === "db" ? OBSTACLE : undefined);
  site.settle();

  const warningsOf = async (settings) => {
    const before = site.node(1).machine.cib;
    site.configure(settings);
    return (await dangersOf({ before, after: site.node(1).machine.cib }, undefined)).map(({ message }) => message);
  };
  assert.deepEqual(await warningsOf({ size: "2" }), []);
  assert.match((await warningsOf({ isStandby: true })).join(), /wrong mode/);
});

test("no copy of a clone is started or promoted beside one that no probe can read", () => {
  const cluster = new Cluster(
    3,
    '<crm_config/><nodes/><resources><primitive id="power" class="stonith" type="systole:dummy"/></resources><constraints/>',
  );
  cluster.onAgentCall = (node, { verb }) => (node === "n2" && verb !== "start" ? FAILURE.outcome : undefined);
  cluster.node(1).services.set("db", "running");
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(1_000);

  const put = (name, xml) => ({ edit: "put", parent: [{ name: "configuration" }, { name }], element: parseXml(xml) });
  const edits = [
    put("resources", '<master id="dbs"><primitive id="db" class="ocf" provider="lab" type="db"/></master>'),
    put("constraints", '<rsc_location id="primary" rsc="dbs" node="n1" role="Promoted" score="INFINITY"/>'),
  ];
  cluster.input(1, { type: "change", request: { id: "create", who: "test", why: "", edits } });
  cluster.run(3 * DELISTING_DELAY_MS);
  assert.deepEqual(cluster.actions, []);

  cluster.onAgentCall = undefined;
  cluster.input(1, { type: "request", request: { id: "cleanup", request: "cleanup", who: "test" } });
  cluster.run(10_000);
  assert.deepEqual(
    cluster.nodes.map(({ services }) => services.get("db")),
    ["promoted", "running", "running"],
  );
});

// Exit code 6 is "not configured", and 1 is a generic error. `hosts`: where app runs after the correction.
for (const [code, hosts] of [
  [6, [3]],
  [1, []],
])
  test(`after exit code ${code} for mistyped parameters, the corrected ones ${hosts.length ? "suffice" : "need a release"}`, () => {
    const site = new Site({ agent: "script", hasDb: true, size: "2" });
    site.machines[2].override = ({ parameters }) =>
      parameters["size"] === "1" ? { outcome: { ...FAILURE.outcome, code } } : undefined;
    for (const size of ["1", "2"]) {
      site.configure({ size });
      site.settle();
    }
    assert.deepEqual(site.hosts("app"), hosts);
    assert.ok(site.status.failedOperations.every(({ reason }) => reason.includes("systole resource release db")));

    site.cleanUp({ resource: "db", release: true });
    site.settle();
    assert.deepEqual([site.hosts("app"), site.fenced], [[3], []]);
  });

test("a wrong secret in a file fences no standby, and a cleanup follows its correction", () => {
  const site = new Site({ agent: "script", hasDb: true });
  const reference = "secret:file:/word";
  const write = (value: string) => site.machines.map(({ secrets }) => secrets.set(reference, value));
  // Publish the machine's report as a node attribute after each call.
  const callAgent = site.onAgentCall;
  site.onAgentCall = (node, call) => {
    const [id, outcome] = [Number(node.slice(1)), callAgent(node, call)];
    const value = reportText(site.machines[id - 1].report ?? {});
    site.after(0, () => site.input(id, { type: "attribute", name: reportAttribute(call.resource.id), value }));
    return outcome;
  };
  for (const machine of site.machines)
    machine.override = ({ parameters }) => (parameters["size"] === "wrong" ? FAILURE : undefined);
  write("right");
  site.configure({ size: reference });
  site.run(3 * DELISTING_DELAY_MS);
  assert.deepEqual(listed(site), []);

  write("wrong");
  site.cleanUp();
  site.run(3 * DELISTING_DELAY_MS);
  assert.deepEqual([site.fenced, listed(site)], [[], ["db"]]);

  write("right");
  site.cleanUp();
  site.run(3 * DELISTING_DELAY_MS);
  assert.deepEqual([site.fenced, site.hosts("app"), listed(site)], [[], [3], []]);
});
