// A failed start is tried again, with a growing delay, and never at the cost of a service that runs.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views.

import assert from "node:assert/strict";
import { test } from "node:test";
import { resourceProblems } from "../../../runtime/advice/checks/resources.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { configurationAt } from "../../../runtime/model/cib/configuration.ts";
import { momentAt } from "../../../runtime/model/cib/moment.ts";
import { OCF } from "../../../runtime/model/cib/ocf-codes.ts";
import {
  definitionOn,
  PREFLIGHT_ATTRIBUTE,
  type Preflight,
  preflightText,
  primitivesById,
} from "../../../runtime/model/records/preflight.ts";
import { clusterStatus } from "../../../runtime/model/status.ts";
import { Cluster, EPOCH_MS } from "./cluster.ts";

const MINUTE_MS = 60_000;
const MISSING: Preflight = { state: "not-ready", reason: "/dev/sdb does not exist." };
const READY: Preflight = { state: "ready" };

const pairs = (set: string, id: string, values: Record<string, string>) =>
  `<${set} id="${id}">${Object.entries(values)
    .map(([name, value]) => `<nvpair id="${id}-${name}" name="${name}" value="${value}"/>`)
    .join("")}</${set}>`;

function primitive(id: string, { type = "Dummy", meta = {}, start = "" } = {}): string {
  return `<primitive id="${id}" class="ocf" provider="heartbeat" type="${type}">${pairs("meta_attributes", `${id}-m`, meta)}
    <operations><op id="${id}-start" name="start" interval="0" timeout="1h" ${start}/>
    <op id="${id}-monitor" name="monitor" interval="30s"/></operations></primitive>`;
}

const prefers = (id: string, node: string) => `<rsc_location id="${id}-at" rsc="${id}" node="${node}" score="100"/>`;

interface Setup {
  readonly count?: number;
  readonly resources?: string;
  readonly constraints?: string;
  readonly properties?: Record<string, string>;
  /** The calls that fail, as "start app n1". */
  readonly failing?: RegExp;
  readonly code?: number;
  readonly planMs?: number;
}

class Site extends Cluster {
  failing: RegExp | undefined;
  readonly failedCalls: { readonly call: string; readonly atMs: number }[] = [];
  readonly alerts: string[] = [];

  constructor(setup: Setup = {}) {
    const { count = 2, resources = primitive("app"), constraints = "", properties, code = OCF.genericError } = setup;
    const ids = Array.from({ length: count }, (_, at) => at + 1);
    super(
      count,
      `<crm_config>${pairs("cluster_property_set", "p", { "stonith-enabled": "false", ...properties })}</crm_config>
      <nodes>${ids.map((id) => `<node id="${id}" uname="n${id}"/>`).join("")}</nodes>
      <resources>${resources}</resources><constraints>${constraints}</constraints>
      <rsc_defaults>${pairs("meta_attributes", "d", { "resource-stickiness": "1" })}</rsc_defaults>
      <alerts><alert id="log" path="/bin/log"/></alerts>`,
    );
    this.planMs = setup.planMs;
    this.failing = setup.failing ?? /^start app/;
    this.onAgentCall = (node, { verb, resource }) => {
      const call = `${verb} ${resource.id} ${node}`;
      if (!this.failing?.test(call)) return undefined;
      this.failedCalls.push({ call, atMs: this.nowMs });
      return { outcome: "exit", code, reason: "" };
    };
    this.onAlertCall = (_, { alert }) => {
      if (alert?.kind === "resource") this.alerts.push(`${alert.operation} ${alert.node} ${alert.ok}`);
      return undefined;
    };
    this.start(...ids);
    this.view(ids);
    this.run(5_000);
  }

  /** Publishes the result of a node's preflight check of `app`. */
  publish(id: number, result: Preflight): void {
    const { cib } = this.node(id).machine;
    const moment = momentAt(EPOCH_MS, 0);
    const app = primitivesById(configurationAt(cib, moment)).get("app") ?? assert.fail();
    const value = preflightText([[definitionOn(cib, app, `n${id}`, moment), result]], new Set());
    this.input(id, { type: "attribute", name: PREFLIGHT_ATTRIBUTE, value });
    this.run(1_000);
  }

  /** The status on the last node, which is not the first coordinator. */
  get status() {
    return clusterStatus(this.node(this.nodes.length).machine.cib, undefined, { epochMs: EPOCH_MS + this.nowMs });
  }

  get problems(): string[] {
    return resourceProblems(this.status).map(({ code, level }) => `${code} ${level}`);
  }

  /** The seconds between the failures of a call. */
  delaysOf(call: string): number[] {
    const times = this.failedCalls.filter((one) => one.call === call).map(({ atMs }) => atMs);
    return times.slice(1).map((atMs, at) => Math.floor((atMs - (times[at] ?? 0)) / 1_000));
  }

  repair(forMs: number): void {
    this.failing = undefined;
    this.run(forMs);
  }
}

for (const [name, setup] of Object.entries<Setup>({
  "the only node": { count: 1 },
  "two nodes": {},
  "a scheduler in the background": { planMs: 20 },
  "an error that bans the node": { code: OCF.invalidParameter },
}))
  test(`the delay grows to five minutes, and the service comes back: ${name}`, () => {
    const site = new Site(setup);
    site.run(20 * MINUTE_MS);
    assert.deepEqual(site.delaysOf("start app n1"), [8, 16, 32, 64, 128, 256, 300, 300]);

    site.repair(5 * MINUTE_MS);
    assert.equal(site.where("app").length, 1);
    site.run(5 * MINUTE_MS);
    assert.deepEqual([site.status.failures, site.problems], [[], []]);
    assert.doesNotMatch(site.xml(1), /systole-retry/);
  });

test("the status tells when, and a new coordinator keeps that time", () => {
  const site = new Site({ count: 3 });
  site.run(10 * MINUTE_MS);
  const { nextEpochMs = 0 } = site.status.failures.find(({ node }) => node === "n2")?.retry ?? {};
  site.kill(1);
  site.view([2, 3]);
  site.repair(5 * MINUTE_MS);

  const startMs = site.whenDone({ action: "start", node: "n2" }) ?? 0;
  assert.equal(Math.round((EPOCH_MS + startMs - nextEpochMs) / 1_000), 0);
});

test("failed retries add no alert and no event, and change no configuration", () => {
  const site = new Site();
  site.run(10_000);
  const counts = () => [site.alerts.length, site.events.length, site.status.version.epoch];
  const before = counts();
  site.run(20 * MINUTE_MS);
  assert.deepEqual(counts(), before);
  assert.deepEqual(site.alerts.toSorted(), ["start n1 false", "start n2 false", "stop n1 true", "stop n2 true"]);

  site.repair(5 * MINUTE_MS);
  assert.deepEqual(site.alerts.slice(4, 5), [`start ${site.where("app")} true`]);
});

test("the outage lasts while a retry is starting, and no other retry cancels that start", () => {
  const site = new Site();
  site.agentMs.set("start app", 20 * MINUTE_MS);
  site.repair(15 * MINUTE_MS);
  assert.deepEqual(site.problems, ["resource-failed 2"]);
  site.run(10 * MINUTE_MS);
  assert.equal(site.actions.filter(({ action, atMs }) => atMs > 5_000 && action !== "start").length, 0);
  assert.deepEqual(site.where("app"), ["n1"]);
});

test("a slow start of another resource delays no retry", () => {
  const site = new Site({ resources: primitive("app") + primitive("db"), failing: /^start/ });
  site.agentMs.set("start db", 20 * MINUTE_MS);
  site.failing = /^start app/;
  site.run(10_000);
  site.repair(20_000);
  assert.equal(site.where("app").length, 1);
});

for (const [name, setup] of Object.entries<Setup>({
  "on-fail": { resources: primitive("app", { start: 'on-fail="stop"' }) },
  "migration-threshold": { resources: primitive("app", { meta: { "migration-threshold": "3" } }) },
  "failure-timeout": { resources: primitive("app", { meta: { "failure-timeout": "24h" } }) },
  "start-failure-is-fatal": { properties: { "start-failure-is-fatal": "true" } },
  "an invalid configuration": { code: OCF.notConfigured },
  "a fence that it has caused": {
    count: 1,
    properties: {
      "systole-fenced-for": '[{"resource":"app","node":"n1","incarnations":[1,2]}]'.replaceAll('"', "&quot;"),
    },
  },
}))
  test(`no retry after ${name}`, () => {
    const site = new Site(setup);
    site.repair(20 * MINUTE_MS);
    assert.deepEqual(site.where("app"), []);
    assert.ok(site.status.failures.every(({ retry, isPast }) => retry === undefined && !isPast));
  });

test("a node in maintenance keeps its failure until the maintenance ends", () => {
  const site = new Site({ count: 1 });
  site.input(1, { type: "attribute", name: "maintenance", value: "true" });
  site.repair(10 * MINUTE_MS);
  assert.deepEqual(
    site.status.failures.map(({ retry }) => retry),
    [undefined],
  );
  site.input(1, { type: "attribute", name: "maintenance", value: null });
  site.run(5_000);
  assert.deepEqual(site.where("app"), ["n1"]);
});

test("a preflight that begins to pass ends the delay", () => {
  const site = new Site();
  site.publish(2, MISSING);
  site.run(20 * MINUTE_MS);
  site.failing = undefined;
  site.publish(2, READY);
  assert.deepEqual(site.where("app"), ["n2"]);
});

for (const [minutes, where] of [
  [14, ["n1"]],
  [16, []],
] as const)
  test(`a disk that appears after ${minutes} minutes is ${where.length === 0 ? "not " : ""}mounted`, () => {
    const site = new Site({ count: 1, resources: primitive("app", { type: "Filesystem" }) });
    site.publish(1, MISSING);
    site.run(minutes * MINUTE_MS);
    site.failing = undefined;
    site.publish(1, READY);
    site.run(10 * MINUTE_MS);
    assert.deepEqual(site.where("app"), where);
  });

test("a probe that missed the software is repeated when the preflight passes", () => {
  const site = new Site({ count: 1, failing: /^monitor app/, code: OCF.notInstalled });
  site.repair(10 * MINUTE_MS);
  assert.deepEqual(site.where("app"), []);
  site.publish(1, READY);
  site.run(10_000);
  assert.deepEqual(site.where("app"), ["n1"]);
});

test("a standby is back after five minutes, unless its preflight fails", () => {
  const site = new Site({ count: 3, failing: /^start app n[12]/ });
  site.publish(2, MISSING);
  site.run(5 * MINUTE_MS);
  assert.deepEqual(
    site.status.failures.map(({ node }) => node),
    ["n2"],
  );
  assert.deepEqual([site.where("app"), site.failedCalls.length], [["n3"], 2]);
});

test("a ban that keeps a service from moving back stays, and does not delay a failover", () => {
  const site = new Site({ constraints: prefers("app", "n1"), failing: /^start app n1/ });
  site.repair(9 * MINUTE_MS);
  assert.deepEqual(site.problems, ["resource-failures 1"]);
  site.run(20 * MINUTE_MS);
  assert.deepEqual([site.where("app"), site.problems], [["n2"], []]);
  assert.equal(site.whenDone({ action: "stop", node: "n2" }), undefined);

  site.agentMs.set("stop app", 3_000);
  site.input(2, { type: "attribute", name: "standby", value: "true" });
  site.run(3_500);
  assert.deepEqual(site.where("app"), ["n1"]);
});

test("the retries of a group member leave the running members where they are", () => {
  const site = new Site({ resources: `<group id="g">${primitive("fs")}${primitive("app")}${primitive("ip")}</group>` });
  const [where, sinceMs] = [site.where("fs"), site.nowMs];
  site.run(20 * MINUTE_MS);
  site.repair(11 * MINUTE_MS);
  assert.deepEqual([site.where("ip"), site.status.failures], [where, []]);
  assert.equal(site.whenDone({ action: "stop", resource: "fs" }, sinceMs), undefined);
});

test("two resources that have failed together come back together", () => {
  const site = new Site({
    resources: primitive("app") + primitive("db"),
    constraints: '<rsc_colocation id="c" rsc="app" with-rsc="db" score="INFINITY"/>',
  });
  site.failing = /^start/;
  for (const node of site.nodes) node.services.delete("db");
  site.run(3 * MINUTE_MS);
  site.repair(5 * MINUTE_MS);
  assert.equal(site.where("app").length, 1);
  assert.deepEqual(site.where("app"), site.where("db"));
});

const CLONE = { resources: `<clone id="c">${primitive("app")}</clone>${primitive("ip")}`, failing: /^start app n1/ };
const IP_WITH_CLONE = '<rsc_colocation id="with" rsc="ip" with-rsc="c" score="INFINITY"/>';

test("a clone gets its missing instance back, and its dependent notices no attempt", () => {
  const site = new Site({ ...CLONE, constraints: `${IP_WITH_CLONE}<rsc_order id="o" first="c" then="ip"/>` });
  site.run(15 * MINUTE_MS);
  assert.deepEqual(site.problems, ["resource-failures 1"]);
  site.repair(5 * MINUTE_MS);
  assert.deepEqual(site.where("app"), ["n1", "n2"]);
  assert.equal(site.whenDone({ action: "stop", resource: "ip" }, 5_000), undefined);
});

test("an instance is not retried while its start would move a service", () => {
  const site = new Site({ ...CLONE, constraints: IP_WITH_CLONE + prefers("ip", "n1") });
  site.repair(15 * MINUTE_MS);
  assert.deepEqual([site.where("app"), site.where("ip")], [["n2"], ["n2"]]);
  assert.equal(site.status.failures[0]?.retry?.state, "held");
});

test("a clone gets its primary after promotions that have banned every node", () => {
  const site = new Site({
    resources: `<clone id="c">${pairs("meta_attributes", "c-m", { promotable: "true" })}${primitive("app")}</clone>`,
    failing: /^promote/,
    code: OCF.invalidParameter,
  });
  for (const id of [1, 2]) site.input(id, { type: "attribute", name: "master-app", value: "10" });
  site.run(3 * MINUTE_MS);
  site.repair(5 * MINUTE_MS);
  assert.deepEqual(site.nodes.map(({ services }) => services.get("app")).sort(), ["promoted", "running"]);
});

test("a retry does not depend on the scheduler thread", () => {
  const site = new Site({ planMs: 20 });
  site.failsPlans = true;
  site.repair(MINUTE_MS);
  assert.equal(site.where("app").length, 1);
});

test("a promotion that keeps failing without a ban sends one alert", () => {
  const site = new Site({
    count: 1,
    resources: `<clone id="c">${pairs("meta_attributes", "c-m", { promotable: "true" })}${primitive("app")}</clone>`,
    failing: /^promote/,
  });
  site.input(1, { type: "attribute", name: "master-app", value: "10" });
  site.run(3 * MINUTE_MS);
  assert.ok(site.failedCalls.length > 5);
  assert.deepEqual(
    site.alerts.filter((alert) => alert.startsWith("promote")),
    ["promote n1 false"],
  );
});

function failingPromotion(code: number): Site {
  const resources = `<clone id="c">${pairs("meta_attributes", "c-m", { promotable: "true" })}${primitive("app")}</clone>`;
  const site = new Site({ count: 1, resources, failing: /^promote/, code });
  site.input(1, { type: "attribute", name: "master-app", value: "10" });
  site.run(5_000);
  return site;
}

for (const [name, code, logged] of [
  ["without a ban", OCF.genericError, []],
  ["with a ban", OCF.invalidParameter, ["start-done"]],
] as const)
  test(`the history has the first failure and the success of a retried promotion: ${name}`, () => {
    const site = failingPromotion(code);
    const countOf = (wanted: string) => site.events.filter((event) => event.code === wanted).length;
    site.run(10_000);
    const known = site.events.length;
    site.run(20 * MINUTE_MS);
    assert.ok(site.failedCalls.length > 5);
    assert.deepEqual([...new Set(site.events.slice(known).map((event) => event.code))], logged);

    site.repair(6 * MINUTE_MS);
    assert.deepEqual([countOf("promote-failed"), countOf("promote-done")], [1, 1]);
  });

test("the history has a failed promotion that follows earlier ones after a healthy time", () => {
  const site = failingPromotion(OCF.genericError);
  site.repair(10 * MINUTE_MS);
  site.input(1, { type: "attribute", name: "standby", value: "true" });
  site.run(5_000);
  site.failing = /^promote/;
  site.input(1, { type: "attribute", name: "standby", value: null });
  site.run(MINUTE_MS);
  assert.equal(site.events.filter(({ code }) => code === "promote-failed").length, 2);
});

test("a crash stops being a problem after ten minutes, and its fail count stays", () => {
  const site = new Site({ count: 1, failing: /^$/ });
  site.node(1).services.delete("app");
  site.run(10 * MINUTE_MS);
  assert.deepEqual(site.problems, ["resource-failures 1"]);
  site.run(MINUTE_MS);
  assert.deepEqual([site.problems, site.status.failures.map(({ count }) => count)], [[], [1]]);
});

for (const cause of ["standby", "slow start"])
  test(`the ten minutes count from the recovery, also after nine minutes of a ${cause}`, () => {
    const site = new Site({ count: 1, failing: /^$/ });
    if (cause === "slow start") site.agentMs.set("start app", 9 * MINUTE_MS);
    site.node(1).services.delete("app");
    site.run(MINUTE_MS, () => site.status.failures.length > 0);
    if (cause === "standby") site.input(1, { type: "attribute", name: "standby", value: "true" });
    site.run(9 * MINUTE_MS);
    site.input(1, { type: "attribute", name: "standby", value: null });

    site.run(9.5 * MINUTE_MS);
    assert.deepEqual(site.problems, ["resource-failures 1"]);
    site.run(MINUTE_MS);
    assert.deepEqual(site.problems, []);
  });

test("a later move does not bring back the warning for a past failure", () => {
  const site = new Site({ failing: /^$/ });
  site.node(1).services.delete("app");
  site.run(11 * MINUTE_MS);
  site.input(1, { type: "attribute", name: "standby", value: "true" });
  site.run(5_000);
  assert.deepEqual([site.where("app"), site.status.failures.length, site.problems], [["n2"], 1, []]);
});

test("many retries come together, and none waits longer for that", () => {
  const ids = Array.from({ length: 20 }, (_, at) => `app${at}`);
  const site = new Site({ count: 1, resources: "" });
  // Each fails at a time of its own.
  for (const id of ids) {
    const parent = [{ name: "configuration" }, { name: "resources" }];
    const edits = [{ edit: "put", parent, element: parseXml(primitive(id)) }] as const;
    site.input(1, { type: "change", request: { id, who: "test", why: "test", edits } });
    site.run(3_700);
  }
  site.run(30 * MINUTE_MS);
  const late = site.failedCalls.filter(({ atMs }) => atMs > site.nowMs - 10 * MINUTE_MS);
  const rounds = new Set(late.map(({ atMs }) => Math.floor(atMs / 2_000)));
  assert.ok(late.length >= 2 * ids.length && rounds.size <= 8, `${late.length} attempts in ${rounds.size} rounds`);
});
