// Tests monitors that "cannot tell": they answer that the state is unknown, as when a cloud's API is down. Such an
// answer to a probe is a "hold": the resource starts nowhere, because it may be running on that node.
//
// The cluster (site.ts) has three nodes and the group disk, db, app, which prefers n3. `size` is a parameter of db.
// `site.done` lists the agent calls other than monitors, `site.fenced` the fenced nodes, and `site.hosts` the nodes
// that run a service. Nodes are numbered from 1, but `site.machines` from 0: `machines[2]` is n3.

import assert from "node:assert/strict";
import { test } from "node:test";
import { resourceProblems } from "../../../runtime/advice/checks/resources.ts";
import { dangersOf } from "../../../runtime/client/change/dangers.ts";
import { Random } from "../../../runtime/sim/random.ts";
import { runs } from "../../runs.ts";
import { Site } from "./site.ts";

const UNKNOWN = { outcome: { outcome: "unknown", reason: "The API answers 503.", isAnswer: true } };
/** The default of unknown-timeout, after which an unknown state counts as a failure. */
const LIMIT_MS = 600_000;

const problems = (site: Site) => resourceProblems(site.status).map(({ resource, code }) => `${code} ${resource}`);
/** The nodes of disk, db, app and bystander; "" for a service that runs nowhere. */
const places = (site: Site) => ["disk", "db", "app", "bystander"].map((service) => site.hosts(service).join());
const running = (more = {}) => new Site({ agent: "plugin", hasDb: true, ...more });

/** Makes the monitors of db answer "unknown" on these nodes, and only there. An empty list ends the outage. */
function blind(site: Site, nodes = [1, 2, 3], affects = (_call) => true): void {
  for (const [at, machine] of site.machines.entries())
    machine.override = (call) =>
      nodes.includes(at + 1) && call.verb === "monitor" && call.resource.id === "db" && affects(call)
        ? UNKNOWN
        : undefined;
}

test("the service stays, degraded, and leaves no trace when its monitor can tell again", () => {
  const site = running();
  for (const _outage of [1, 2]) {
    blind(site);
    site.run(LIMIT_MS - 10_000);
    assert.deepEqual(problems(site), ["resource-degraded db"]);

    blind(site, []);
    site.run(5_000);
    assert.deepEqual([problems(site), site.done, site.fenced], [[], [], []]);
  }
});

test("after the limit it has failed, and no stop is confirmed", () => {
  const site = running();
  blind(site, [3]);
  site.run(LIMIT_MS + 5_000);
  assert.deepEqual([site.done, site.fenced], [["stop app n3", "stop db n3"], []]);

  site.settle();
  assert.deepEqual(site.fenced, [3]);
  assert.equal(site.hosts("db").length, 1);
});

test("a change of the limit applies at once, and 0 is none", () => {
  const site = running();
  blind(site);
  site.run(LIMIT_MS / 2);
  site.configure({ unknownTimeout: "0" });
  site.run(LIMIT_MS);
  assert.deepEqual(site.done, []);

  site.configure({ unknownTimeout: "1min" });
  site.run(5_000);
  assert.ok(site.done.includes("stop db n3"));
});

test("it confirms no start", () => {
  const site = running({ isDisabled: true });
  blind(site, [3], ({ isPartOfStart }) => isPartOfStart);
  site.configure({ isDisabled: false });
  site.settle();
  assert.ok(site.done.includes("start db n3") && !site.done.includes("start app n3"));
  assert.deepEqual(site.fenced, []);
});

test("a preference and a restart wait until it can tell", () => {
  for (const change of [{ home: "n2" }, { size: "2" }]) {
    const site = running();
    blind(site);
    site.run(5_000);
    site.configure({ ...change, score: "0" });
    site.settle();
    assert.deepEqual([site.done, site.fenced], [[], []]);

    blind(site, []);
    site.settle();
    assert.ok(site.done.includes("stop db n3"));
    assert.deepEqual(problems(site), []);
  }
});

test("so do they while only a standby cannot tell, because the start would be held", () => {
  for (const change of [{ home: "n1" }, { size: "2" }]) {
    const site = running();
    blind(site, [2]);
    site.cleanUp({ resource: "db", node: "n2" });
    site.settle();
    site.configure(change);
    site.settle();
    assert.deepEqual([site.done, problems(site)], [[], ["instance-unknown db"]]);
  }
});

test("a probe holds only its resource and those that need it, until it can tell", () => {
  const site = new Site({ agent: "plugin" });
  blind(site, [2]);
  site.configure({ hasDb: true, home: "n1" });
  site.settle();
  assert.deepEqual(places(site), ["1", "", "", "1"]);
  assert.deepEqual(problems(site), ["resource-unknown db", "resource-stopped app"]);

  blind(site, []);
  site.run(11_000);
  assert.deepEqual([places(site), problems(site), site.status.failedOperations], [["1", "1", "1", "1"], [], []]);
});

test("a probe that can tell at last may find the service", () => {
  const site = new Site({ agent: "plugin" });
  site.machines[1].services.add("db:1");
  blind(site, [2]);
  site.configure({ hasDb: true });
  site.settle();
  blind(site, []);
  site.settle();
  assert.deepEqual(site.done, ["stop db n2", "start db n3", "start app n3"]);
});

test("a correction of the parameters is probed at once", () => {
  const site = new Site({ agent: "plugin" });
  blind(site, [1, 2, 3], ({ parameters }) => parameters["size"] === "1");
  site.configure({ hasDb: true });
  site.settle();
  site.configure({ size: "2" });
  site.run(1_000);
  assert.deepEqual([site.hosts("app"), problems(site)], [[3], []]);
});

test("a new resource that can never tell waits without a limit, and can be deleted", () => {
  const site = new Site({ agent: "plugin" });
  blind(site);
  site.configure({ hasDb: true });
  site.run(2 * LIMIT_MS);
  assert.deepEqual([site.done, problems(site)[0]], [[], "resource-unknown db"]);

  site.configure({ hasDb: false });
  site.settle();
  assert.deepEqual([site.fenced, problems(site)], [[], []]);
});

test("after a cleanup, the limit fails only the node that runs the service", () => {
  const site = running({ onFail: "block" });
  site.settle();
  blind(site);
  site.cleanUp();
  site.run(2 * LIMIT_MS);
  assert.deepEqual([site.done, site.fenced], [["stop app n3", "stop db n3"], []]);
});

test("a cleanup keeps the service and what runs on it, and the standbys hold a failover", () => {
  const site = running();
  site.settle();
  blind(site);
  site.cleanUp();
  site.settle();
  assert.deepEqual([site.done, problems(site)], [[], ["instance-unknown db", "resource-degraded db"]]);

  site.powerOff(3);
  site.settle();
  assert.deepEqual(site.hosts("db"), []);

  blind(site, []);
  site.run(11_000);
  assert.equal(site.hosts("app").length, 1);
});

test("a standby that returns meanwhile disturbs nothing, however long, and its loss ends its hold", () => {
  const site = running();
  site.powerOff(2);
  site.settle();
  blind(site, [2]);
  site.powerOn();
  site.run(2 * LIMIT_MS);
  assert.deepEqual([site.done, problems(site)], [[], ["instance-unknown db"]]);

  site.powerOff(2);
  site.settle();
  site.configure({ isStandby: true });
  site.settle();
  assert.deepEqual([site.hosts("app"), problems(site)], [[1], []]);
});

test("a change that needs a stop is warned of", async () => {
  const site = running();
  blind(site);
  site.run(5_000);
  const before = site.node(1).machine.cib;
  site.configure({ isStandby: true });

  const dangers = await dangersOf({ before, after: site.node(1).machine.cib }, undefined);
  assert.deepEqual(
    dangers.map(({ code }) => code),
    ["stop-fails"],
  );
});

test("whatever happens meanwhile, nothing runs twice, and no hold outlasts the outage", () => {
  for (let seed = 0; seed < runs(60); seed += 1) {
    const random = new Random(`unknown ${seed}`);
    const site = running();
    const steps = [
      () =>
        blind(
          site,
          [1, 2, 3].filter(() => random.chance(0.5)),
        ),
      () => blind(site),
      () => site.node(1).up && site.cleanUp({ resource: "db" }),
      () =>
        site.nodes.every(({ up }) => up) &&
        site.configure({ home: random.pick(["n2", "n3"]), size: random.pick(["1", "2"]) }),
      () => site.nodes.every(({ up }) => up) && site.powerOff(random.pick([2, 3])),
      () => site.powerOn(),
    ];
    for (let step = 0; step < 10; step += 1) {
      random.pick(steps)();
      site.run(random.pick([200, 3_000, 15_000]));
    }

    blind(site, []);
    for (const _boot of [1, 2]) {
      site.powerOn();
      site.settle();
    }
    const open = problems(site).filter((problem) => !problem.startsWith("resource-failures"));
    // An operation that was not confirmed has failed, and may need a cleanup.
    if (site.status.failures.length > 0) assert.doesNotMatch(open.join(), /unknown|degraded/, `seed ${seed}`);
    else assert.deepEqual([site.hosts("app").length, open], [1, []], `seed ${seed}`);
  }
});

test("a clean stop of the node does not end its hold, and costs no healthy copy", () => {
  const site = running();
  blind(site, [2]);
  site.cleanUp({ resource: "db", node: "n2" });
  site.settle();
  site.input(2, { type: "shutdown" });
  site.settle();
  site.silence(2);
  site.view([1, 3], "left");
  site.settle();

  site.configure({ home: "n1", score: "-100" });
  site.settle();
  assert.deepEqual([site.hosts("db"), site.fenced, problems(site)], [[3], [], ["instance-unknown db"]]);
});

test("a release ends the hold, and keeps the resource off that node", () => {
  const site = running();
  blind(site, [2]);
  site.cleanUp({ resource: "db", node: "n2" });
  site.settle();
  site.powerOff(3);
  site.configure({ home: "n2" });
  site.settle();
  assert.deepEqual(site.hosts("db"), []);

  site.cleanUp({ resource: "db", node: "n2", release: true });
  site.settle();
  assert.deepEqual([site.hosts("app"), site.fenced], [[1], []]);
});
