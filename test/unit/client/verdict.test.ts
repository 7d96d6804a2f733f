// Tests how a waiting command decides that its goal is reached or has failed (the class `Verdict`), on real node
// machines and virtual time. `cluster.faults` makes operations fail: an entry is "VERB [RESOURCE [NODE]]".

import assert from "node:assert/strict";
import { test } from "node:test";
import { planChange, reelectionWarnings } from "../../../runtime/client/change/plan.ts";
import { failuresIn } from "../../../runtime/client/wait/failures.ts";
import type { Goal } from "../../../runtime/client/wait/goal.ts";
import { scopeOf } from "../../../runtime/client/wait/scope.ts";
import { shortfallsOf } from "../../../runtime/client/wait/shortfalls.ts";
import { Snapshot, snapshotOf } from "../../../runtime/client/wait/snapshot.ts";
import { Verdict } from "../../../runtime/client/wait/verdict.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { maintenanceEdits, standbyEdits } from "../../../runtime/model/edits/cluster.ts";
import { holdEdits, releaseEdits } from "../../../runtime/model/edits/cluster-stop.ts";
import { metaEdits } from "../../../runtime/model/edits/meta.ts";
import { type EditResult, plan } from "../../../runtime/model/edits/plan.ts";
import { startEdits, stopEdits } from "../../../runtime/model/edits/resource.ts";
import { restartEdits } from "../../../runtime/model/edits/restart.ts";
import { statusWithProblems } from "../advice/examined.ts";
import { FaultyCluster, SETTLE_MS } from "../cli/simulated-node.ts";
import { EPOCH_MS } from "../services/cluster.ts";

const meta = (id: string, name: string, value: string) =>
  `<meta_attributes id="${id}-${name}s"><nvpair id="${id}-${name}" name="${name}" value="${value}"/></meta_attributes>`;
const service = (id: string, more = "", type = "dummy") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${more}<operations><op id="${id}-monitor" name="monitor" interval="2s"/></operations></primitive>`;
const stopped = (id: string) => meta(id, "target-role", "Stopped");
const promotable = (more = "") => `<clone id="dbs">${meta("dbs", "promotable", "true")}${more}${service("db")}</clone>`;
const ON_N1 = `<rsc_location id="web-n1" rsc="web" node="n1" score="10"/>`;
const SETTLED: Goal = { kind: "settled" };
const running = (...resources: string[]): Goal => ({ kind: "running", resources });
const RESOURCES = [{ name: "configuration" }, { name: "resources" }];
const add = (xml: string) => () => plan([{ edit: "put", parent: RESOURCES, element: parseXml(xml) }], "");

function change(cluster: FaultyCluster, make: (cib: Element) => EditResult) {
  const before = cluster.cib;
  const result = make(before);
  assert.ok("edits" in result);
  const edited = applyEdits(before, result.edits);
  assert.ok(edited.ok);
  const request = { id: `${cluster.nowMs}`, who: "test", why: "test", edits: result.edits };
  assert.equal(cluster.change(request).outcome, "done");
  return { before, after: edited.cib };
}

/**
 * Makes a change, and polls as a command does. Returns the final state, and all the text that the command would print.
 */
function wait(cluster: FaultyCluster, make: (cib: Element) => EditResult, goal: Goal) {
  const verdict = new Verdict(goal, change(cluster, make), EPOCH_MS + cluster.nowMs);
  const lines: string[] = [];
  for (let polls = 0; polls < 70; polls += 1, cluster.run(polls < 20 ? 250 : 2_000)) {
    const status = statusWithProblems(cluster.cib, undefined, { epochMs: EPOCH_MS + cluster.nowMs });
    const result = verdict.observe(new Snapshot(cluster.cib, status), cluster.nowMs);
    const own = result.state === "failed" ? [result.failure.message, ...result.failure.details] : [result.text];
    lines.push(...verdict.takeNotices(), ...own);
    if (result.state !== "waiting") return { state: result.state, text: [...new Set(lines)].join("\n") };
  }
  return assert.fail(`no verdict: ${[...new Set(lines)].join("\n")}`);
}

function expect({ state, text }: ReturnType<typeof wait>, wanted: "reached" | "failed", pattern = /./): void {
  assert.equal(state, wanted, text);
  assert.match(text, pattern);
}

/** Sets the node attribute `name` to 1 on both nodes after `delayMs`. */
function setLater(cluster: FaultyCluster, delayMs: number, name: string, dampeningMs = 0): void {
  for (const id of [1, 2])
    cluster.after(delayMs, () => cluster.input(id, { type: "attribute", name, value: "1", dampeningMs }));
}

test("a failure that the cluster recovers from is a warning", () => {
  const cluster = new FaultyCluster(service("web", stopped("web")), ON_N1);
  cluster.faults.add("start web n1");
  expect(
    wait(cluster, (cib) => startEdits(cib, "web"), running("web")),
    "reached",
    /start of web failed on n1.*on n2 now/s,
  );
});

test("a failed reload fails a change only until a later reload has succeeded", () => {
  const { cib } = new FaultyCluster(service("web"), ON_N1);
  const withFailedReload = (part: Element): Element =>
    part.attributes["operation"] === "start"
      ? { ...part, attributes: { ...part.attributes, "exit-reason": "its url fails" } }
      : { ...part, children: part.children.map(withFailedReload) };
  const snapshot = (of: Element) => new Snapshot(of, statusWithProblems(of, undefined, { epochMs: EPOCH_MS }));
  const [healthy, failed] = [snapshot(cib), snapshot(withFailedReload(cib))];

  const subject = { id: "web", isRequested: false, isEnabled: false, failures: failuresIn(failed) };
  const problems = (now: Snapshot) => shortfallsOf(subject, { before: healthy, after: healthy, now });
  assert.deepEqual([problems(failed).length, problems(healthy).length], [1, 0]);
});

test("a wait leaves out an unrelated resource whose retry has cleared its failures", () => {
  const cluster = new FaultyCluster(service("web", stopped("web")) + service("broken", stopped("broken")));
  const snapshot = (cib: Element) => snapshotOf(cib, EPOCH_MS + cluster.nowMs);
  change(cluster, (cib) => standbyEdits(cib, "n2"));
  cluster.faults.add("start broken");
  change(cluster, (cib) => startEdits(cib, "broken"));
  cluster.run(SETTLE_MS);
  // The first retry begins after 8 seconds, and is still starting when the change is made.
  cluster.agentMs.set("start broken", 15_000);
  cluster.run(8_000);

  const { before, after } = change(cluster, (cib) => startEdits(cib, "web"));
  const { failures, failedOperations } = snapshot(before).status;
  assert.deepEqual([failures.map(({ retry }) => retry?.state), failedOperations], [["running"], []]);
  const { watched, judged } = scopeOf(SETTLED, snapshot(before), snapshot(after));
  assert.deepEqual([watched, judged], [["web"], ["web"]]);
});

test("a stop succeeds although a start that was pending fails", () => {
  const cluster = new FaultyCluster(service("web", stopped("web")), ON_N1);
  const idle = cluster.cib;
  cluster.faults.add("start web");
  change(cluster, (cib) => startEdits(cib, "web"));
  // The start fails before the stop can cancel it.
  cluster.run(1_000);
  // The wait begins with a CIB that has no result of the start yet.
  const { before, after } = change(cluster, (cib) => stopEdits(cib, "web"));
  const pending = (cib: Element) => ({
    ...cib,
    children: cib.children.map((one, at) => (one.name === "status" ? (idle.children[at] ?? one) : one)),
  });
  const goal: Goal = { kind: "stopped", resources: ["web"] };
  const verdict = new Verdict(goal, { before: pending(before), after: pending(after) }, EPOCH_MS);
  cluster.run(SETTLE_MS);
  const now = new Snapshot(
    cluster.cib,
    statusWithProblems(cluster.cib, undefined, { epochMs: EPOCH_MS + cluster.nowMs }),
  );
  verdict.observe(now, 0);
  assert.equal(verdict.observe(now, 5_000).state, "reached");
  assert.match(verdict.takeNotices().join(), /start of web failed/);
});

test("a restart fails when one instance of a clone, or a dependent, does not come back", () => {
  const order = `<rsc_order id="order" first="webs" then="api"/>`;
  for (const [fault, pattern] of [
    ["start web n2", /Failed: start of web on n2/],
    ["start api", /Failed: start of api/],
  ] as const) {
    const cluster = new FaultyCluster(`<clone id="webs">${service("web")}</clone>${service("api")}`, order);
    cluster.faults.add(fault);
    const goal: Goal = { kind: "restarted", resources: ["webs"] };
    expect(
      wait(cluster, (cib) => restartEdits(cib, "webs", "noon"), goal),
      "failed",
      pattern,
    );
  }
});

for (const lifetimeMs of [8, 500]) {
  test(`a service that dies ${lifetimeMs} ms after each start has not started`, () => {
    const cluster = new FaultyCluster(service("web", stopped("web")).replace("2s", "700ms"), ON_N1);
    cluster.onAgentCall = (_node, { verb }) => {
      if (verb === "start") cluster.after(lifetimeMs, () => cluster.node(1).services.delete("web"));
      return undefined;
    };
    expect(
      wait(cluster, (cib) => startEdits(cib, "web"), running("web")),
      "failed",
      /Failed: monitor of web on n1/,
    );
  });
}

test("a promotable clone has started when it has a primary", () => {
  const start = (cluster: FaultyCluster) => wait(cluster, (cib) => startEdits(cib, "dbs"), running("dbs"));
  expect(start(new FaultyCluster(promotable(stopped("dbs")))), "failed", /db is not promoted.*no promotion score/s);
  expect(wait(new FaultyCluster(""), add(promotable()), SETTLED), "failed", /db is not promoted/);
  const slow = new FaultyCluster(promotable(stopped("dbs")));
  setLater(slow, 20_000, "master-db");
  expect(start(slow), "reached", /Waiting for the promotion/);
  assert.ok(slow.whenDone({ action: "promote" }));
});

test("a clone needs no primary if the configuration requires none, or it had none before", () => {
  for (const more of [meta("dbs", "target-role", "Unpromoted"), meta("dbs", "promoted-max", "0")])
    expect(wait(new FaultyCluster(""), add(promotable(more)), running("dbs")), "reached");
  expect(
    wait(new FaultyCluster(promotable()), (cib) => standbyEdits(cib, "n2"), SETTLED),
    "reached",
  );
  const ticket = `<rsc_ticket id="site" rsc="dbs" rsc-role="Promoted" ticket="paris" loss-policy="demote"/>`;
  expect(
    wait(new FaultyCluster(promotable(stopped("dbs")), ticket), (cib) => startEdits(cib, "dbs"), running("dbs")),
    "reached",
  );
});

test("an applied service has to run, unless it is disabled", () => {
  expect(wait(new FaultyCluster(""), add(service("web", stopped("web"))), SETTLED), "reached");
  const cluster = new FaultyCluster("");
  for (const node of ["n1", "n2"]) change(cluster, (cib) => standbyEdits(cib, node));
  expect(wait(cluster, add(service("web")), SETTLED), "failed", /web does not run/);
});

test("the failed stop of a resource that is no longer configured is reported", () => {
  const cluster = new FaultyCluster(service("web"));
  cluster.faults.add("stop");
  const remove = () => plan([{ edit: "delete", path: [...RESOURCES, { name: "primitive", id: "web" }] }], "");
  expect(wait(cluster, remove, SETTLED), "failed", /Failed: stop of web/);
});

test("a resource that failed before, and keeps failing, does not fail another change", () => {
  const cluster = new FaultyCluster(service("web") + service("mail", stopped("mail")), ON_N1);
  cluster.faults.add("monitor web");
  cluster.run(SETTLE_MS);
  cluster.agentMs.set("start mail", 15_000).set("stop mail", 15_000);
  expect(
    wait(cluster, (cib) => startEdits(cib, "mail"), SETTLED),
    "reached",
    /^(?!.*web)/s,
  );
  expect(
    wait(cluster, (cib) => stopEdits(cib, "mail"), { kind: "stopped", resources: ["mail"] }),
    "reached",
  );
});

test("a start fails if a prerequisite that was failing before keeps failing", () => {
  const onlyN1 = `<rsc_location id="web-n2" rsc="web" node="n2" score="-INFINITY"/>`;
  const order = `<rsc_order id="web-mail" first="web" then="mail"/>`;
  const cluster = new FaultyCluster(service("web") + service("mail", stopped("mail")), onlyN1 + order);
  const crash = () => {
    cluster.faults.add("monitor web");
    cluster.after(2_000, () => cluster.faults.clear());
    cluster.after(3_000, crash);
  };
  crash();
  cluster.run(10_000, () => statusWithProblems(cluster.cib).failures[0]?.count > 1);
  cluster.agentMs.set("start mail", 15_000);

  expect(
    wait(cluster, (cib) => startEdits(cib, "mail"), running("mail")),
    "failed",
    /web keeps failing/,
  );
});

test("a start warns of a service that has just failed repeatedly, but not after one failure or a quiet time", () => {
  const cluster = new FaultyCluster(service("web"), ON_N1);
  const failCount = () => statusWithProblems(cluster.cib).failures[0]?.count ?? 0;
  const warnsAfter = (failures: number, quietMs: number) => {
    cluster.faults.add("monitor web");
    cluster.run(60_000, () => failCount() >= failures);
    cluster.faults.clear();
    cluster.run(quietMs);

    const result = wait(cluster, (cib) => metaEdits(cib, "web", [["priority", `${cluster.nowMs}`]]), running("web"));
    expect(result, "reached");
    return /^Warning: web .* n1/m.test(result.text);
  };

  assert.deepEqual([warnsAfter(1, 5_000), warnsAfter(2, 5_000), warnsAfter(2, 70_000)], [false, true, false]);
});

test("standby fails while an unmanaged service stays on the node", () => {
  const cluster = new FaultyCluster(service("web"), ON_N1);
  change(cluster, (cib) => maintenanceEdits(cib, true));
  const goal: Goal = { kind: "vacated", node: "n1" };
  expect(
    wait(cluster, (cib) => standbyEdits(cib, "n1"), goal),
    "failed",
    /web has not stopped on n1/,
  );
});

test("a blocked service fails the stop of its node, except in maintenance", () => {
  const cluster = new FaultyCluster(promotable());
  cluster.faults.add("stop db n1");
  change(cluster, (cib) => metaEdits(cib, "dbs", [["target-role", "Stopped"]]));
  cluster.run(SETTLE_MS);

  const stateOfStop = () => {
    const { cib, nowMs } = cluster;
    const verdict = new Verdict({ kind: "shut-down", node: "n1" }, { before: cib, after: cib }, EPOCH_MS + nowMs);
    return verdict.observe(new Snapshot(cib, statusWithProblems(cib)), nowMs).state;
  };
  assert.equal(stateOfStop(), "failed");

  change(cluster, (cib) => maintenanceEdits(cib, true));
  assert.equal(stateOfStop(), "waiting");
});

test("after a failed stop, a repeated stop advises a cleanup, and not how to promote the resource", () => {
  const cluster = new FaultyCluster(promotable());
  cluster.faults.add("stop db n1");
  const goal: Goal = { kind: "stopped", resources: ["dbs"] };
  wait(cluster, (cib) => stopEdits(cib, "dbs"), goal);

  const repeated = wait(cluster, (cib) => metaEdits(cib, "dbs", [["priority", "1"]]), goal);
  expect(repeated, "failed", /systole resource cleanup db/);
  assert.doesNotMatch(repeated.text, /--promoted/);
});

test("a node that has not committed the change yet gives no verdict", () => {
  const cluster = new FaultyCluster(service("web"));
  const result = change(cluster, (cib) => stopEdits(cib, "web"));
  const stale = new Snapshot(result.before, statusWithProblems(result.before));
  assert.equal(new Verdict(SETTLED, result, EPOCH_MS).observe(stale, 0).state, "waiting");
});

for (const type of ["ping", "dummy"]) {
  test(`cluster start waits for the first attribute of a ${type} resource, but not for ever`, () => {
    const rule = `<rsc_location id="connected" rsc="web"><rule id="rule" score="-INFINITY"><expression id="none" attribute="pingd" operation="not_defined"/></rule></rsc_location>`;
    const cluster = new FaultyCluster(`<clone id="pings">${service("ping", "", type)}</clone>${service("web")}`, rule);
    const restart = (isAnswered: boolean) => {
      change(cluster, (cib) => holdEdits(cib, false));
      cluster.run(60_000);
      if (isAnswered) setLater(cluster, 100, "pingd", 5_000);
      return wait(cluster, releaseEdits, running("pings", "web"));
    };
    expect(restart(false), "failed", /web does not run/);
    expect(restart(true), "reached", /Waiting for .*pingd/);
  });
}

test("the restart of a primary warns of a new election, and its result names another primary", () => {
  const cluster = new FaultyCluster(promotable());
  const score = (id: number, value: string) => cluster.input(id, { type: "attribute", name: "master-db", value });
  score(1, "10");
  score(2, "5");
  cluster.run(SETTLE_MS);
  const restart = (cib: Element) => restartEdits(cib, "dbs", `${cluster.nowMs}`);
  const goal: Goal = { kind: "restarted", resources: ["dbs"] };
  const { before, after } = change(cluster, restart);
  assert.equal(reelectionWarnings(planChange(before, after).actions).length, 1);
  cluster.run(SETTLE_MS);
  assert.doesNotMatch(wait(cluster, restart, goal).text, /no longer/);
  cluster.after(1, () => score(2, "20"));
  expect(wait(cluster, restart, goal), "reached", /db is promoted on n2, no longer on n1/);
});

test("the caller may choose the sentence of a goal that has none", () => {
  const cluster = new FaultyCluster(service("web"));
  expect(wait(cluster, add(service("mail")), { ...SETTLED, doneText: "Added." }), "reached", /^Added\.$/m);
});
