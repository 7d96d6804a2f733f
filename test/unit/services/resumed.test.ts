// Tests that the cluster probes what it manages again before it acts, and that a preview predicts the outcome.

import assert from "node:assert/strict";
import { test } from "node:test";
import { planChange } from "../../../runtime/client/change/plan.ts";
import { findingsOf } from "../../../runtime/client/change/resumption.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { maintenanceEdits, propertyEdits, standbyEdits } from "../../../runtime/model/edits/cluster.ts";
import type { EditResult } from "../../../runtime/model/edits/plan.ts";
import { manageEdits } from "../../../runtime/model/edits/resource.ts";
import { activeResources } from "../../../runtime/services/controller/status/history.ts";
import { clone, type Parts, prefers, service } from "../options/configuration.ts";
import { Running } from "../options/running.ts";

type Switch = (cib: Element, isOn: boolean) => EditResult;

const SCOPES: Record<string, Switch> = {
  "the cluster": (cib, isOn) => maintenanceEdits(cib, isOn),
  "the property": (cib, isOn) => propertyEdits(cib, "maintenance-mode", `${isOn}`),
  "the node": (cib, isOn) => maintenanceEdits(cib, isOn, "n1"),
  "the resource": (cib, isOn) => manageEdits(cib, "web", !isOn),
};

const STICKY = { resources: service("web", { "resource-stickiness": "200" }), constraints: prefers("web", "n1") };

/** web runs on n1, and is unmanaged. */
function unmanaged(toggle: Switch, parts: Parts = STICKY): Running {
  const cluster = Running.settled(parts).change((cib) => toggle(cib, true));
  cluster.actions.length = 0;
  return cluster;
}

function byHand(cluster: Running, states: Record<number, "running" | "promoted">, resource = "web"): Running {
  for (const { id, services } of cluster.nodes) {
    const state = states[id];
    if (state === undefined) services.delete(resource);
    else services.set(resource, state);
  }
  return cluster;
}

async function preview(cluster: Running, toggle: Switch) {
  const before = cluster.cib;
  const edited = applyEdits(before, toggle(before, false).edits);
  const findings = await findingsOf({ before, after: edited.cib }, async (node, { resource }) => {
    const text = cluster.nodes.find(({ name }) => name === node)?.services.get(resource) ?? "stopped";
    return { outcome: "done", text };
  });
  assert.ok(findings);
  return { doubles: findings.doubles, verbs: planChange(before, findings.cib).actions.map(({ verb }) => verb) };
}

const verbsOf = ({ actions }: Running) => actions.map(({ action }) => action);

for (const [scope, toggle] of Object.entries(SCOPES)) {
  test(`${scope}: a service that was moved by hand is adopted`, async () => {
    const cluster = byHand(unmanaged(toggle), { 3: "running" });
    assert.deepEqual(await preview(cluster, toggle), { doubles: [], verbs: [] });

    cluster.change((cib) => toggle(cib, false)).pass(60_000);
    assert.deepEqual([cluster.where("web"), verbsOf(cluster)], [["n3"], []]);
  });

  test(`${scope}: a service that was stopped by hand is started, as the preview says`, async () => {
    const cluster = byHand(unmanaged(toggle), {});
    assert.deepEqual(await preview(cluster, toggle), { doubles: [], verbs: ["Start"] });

    cluster.change((cib) => toggle(cib, false)).pass(60_000);
    assert.deepEqual([cluster.where("web"), verbsOf(cluster)], [["n1"], ["start"]]);
  });

  test(`${scope}: a second copy is found`, async () => {
    const cluster = byHand(unmanaged(toggle), { 1: "running", 2: "running" });
    assert.equal((await preview(cluster, toggle)).doubles.length, 1);
    assert.equal(
      cluster
        .change((cib) => toggle(cib, false))
        .pass(60_000)
        .where("web").length,
      1,
    );
  });
}

const toggle: Switch = (cib, isOn) => maintenanceEdits(cib, isOn);

test("the next coordinator probes if the last one is lost at the end", () => {
  const cluster = byHand(unmanaged(toggle, { ...STICKY, constraints: prefers("web", "n2") }), { 3: "running" });
  // n1 dies as soon as it would act on the commit.
  cluster.beforeEffect = (id, effect) => {
    const isEnd = id === 1 && JSON.stringify(effect).includes("history-clear");
    if (isEnd) cluster.kill(1);
    return isEnd;
  };
  const { edits } = toggle(cluster.cib, false);
  cluster.input(3, { type: "change", request: { id: "end", edits, who: "test", why: "" } });
  assert.equal(cluster.pass().node(1).up, false);

  cluster.view([2, 3]);
  assert.deepEqual([cluster.pass(60_000).where("web"), cluster.nodesOf("start", "web")], [["n3"], []]);
});

test("two primaries are found, and the preview keeps one that was promoted by hand", async () => {
  const cluster = Running.settled({ resources: clone("db", { promotable: "true" }) });
  for (const id of [1, 2, 3])
    cluster.input(id, { type: "attribute", name: "master-db", value: `${id === 1 ? 100 : id}` });
  cluster.pass().change((cib) => toggle(cib, true));

  byHand(cluster, { 1: "promoted", 2: "promoted", 3: "running" }, "db");
  assert.equal((await preview(cluster, toggle)).doubles.length, 1);
  byHand(cluster, { 1: "running", 2: "promoted", 3: "running" }, "db");
  assert.deepEqual(await preview(cluster, toggle), { doubles: [], verbs: [] });
});

test("a parameter that has changed meanwhile still restarts the service", async () => {
  const cluster = unmanaged(toggle);
  const path = [{ name: "configuration" }, { name: "resources" }, { name: "primitive", id: "web" }];
  const pair = [...path, { name: "instance_attributes", id: "own" }, { name: "nvpair", id: "size" }];
  cluster.change(() => ({ edits: [{ edit: "set", path: pair, attributes: { name: "size", value: "2" } }] }));
  assert.deepEqual((await preview(cluster, toggle)).verbs, ["Restart"]);
});

for (const [onFail, places] of Object.entries({ stop: 0, standby: 1 })) {
  const failed = () =>
    Running.settled({ ...STICKY, resources: service("web", {}, { "on-fail": onFail }) })
      .crash()
      .change((cib) => toggle(cib, true));

  test(`on-fail=${onFail}: a failure that it has made lasting stays`, async () => {
    assert.deepEqual((await preview(failed(), toggle)).verbs, []);
    const cluster = failed().change((cib) => toggle(cib, false));
    const where = cluster.pass(60_000).where("web");
    assert.deepEqual([where.length, where.includes("n1")], [places, false]);
  });

  test(`on-fail=${onFail}: a service that was started by hand where it had failed is adopted`, async () => {
    const cluster = byHand(failed(), { 1: "running" });
    cluster.actions.length = 0;
    assert.deepEqual(await preview(cluster, toggle), { doubles: [], verbs: [] });

    cluster.change((cib) => toggle(cib, false)).pass(60_000);
    assert.deepEqual([activeResources(cluster.cib, "1"), verbsOf(cluster)], [["web"], []]);
  });
}

for (const event of ["restarts", "is lost"]) {
  test(`a service that was moved off a node in maintenance gets no second copy if that node ${event}`, () => {
    for (const target of [2, 3]) {
      const cluster = unmanaged((cib, isOn) => maintenanceEdits(cib, isOn, "n1"));
      byHand(cluster, { [target]: "running" });
      if (event === "restarts") cluster.stop(1).form([1]);
      else cluster.lose(1);
      assert.deepEqual([cluster.pass(60_000).where("web").length, cluster.doubles], [1, []]);
    }
  });
}

/** The stop of web has failed on n1, whose fence waits for the end of the maintenance. */
function withWaitingFence(): Running {
  const cluster = Running.settled(STICKY).stop(3).fail("stop");
  cluster
    .change((cib) => standbyEdits(cib, "n1"))
    .change((cib) => toggle(cib, true))
    .form([3]);
  cluster.actions.length = 0;
  return cluster;
}

test("the preview shows the retry of a stop that has waited", async () => {
  const cluster = withWaitingFence();
  assert.deepEqual(await preview(cluster, toggle), { doubles: [], verbs: ["Recover"] });
  assert.deepEqual(verbsOf(cluster.change((cib) => toggle(cib, false))), ["stop", "start"]);
});

test("a copy whose stop has failed refuses the end only while it runs", async () => {
  const cluster = withWaitingFence();
  assert.equal((await preview(byHand(cluster, { 1: "running", 2: "running" }), toggle)).doubles.length, 1);
  assert.deepEqual((await preview(byHand(cluster, { 2: "running" }), toggle)).doubles, []);
});

test("the preview shows the fence that has waited after a restart", async () => {
  const cluster = unmanaged(toggle);
  cluster.silence(2);
  cluster.form([2]);
  assert.deepEqual((await preview(cluster, toggle)).verbs, ["Fence (reboot)"]);
  assert.deepEqual(cluster.change((cib) => toggle(cib, false)).nodesOf("power-off"), ["n2"]);
});
