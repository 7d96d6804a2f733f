// What replicated agents need of the plugin host, through the sandbox: reports, the record, rechecks, vetoes, actions
// and exclusivity.
//
// The agent's monitor returns the JSON in its parameter `says`. The record is a value that all instances of a resource
// share; the fake cluster has no quorum for the resource "minority".

import assert from "node:assert/strict";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { reportAttribute } from "../../../../runtime/model/records/resource-report.ts";
import { createPluginHost } from "../../../../runtime/plugin-host/host.ts";
import type { PluginEvent } from "../../../../runtime/plugin-host/types.ts";
import type { AgentCall, AgentOutcome, AgentVerb } from "../../../../runtime/services/calls.ts";

const AGENT = `import { defineResourceAgent, Secret, Type } from "systole/sdk";
export default defineResourceAgent({
  name: "replica", summary: "Answers as it is told", permissions: { record: true, schedule: true },
  parameters: Type.Object({
    says: Type.String({ default: '"running"' }), disk: Type.String({ default: "local" }), password: Secret("A secret", { default: "hush-hush" }),
  }),
  cloneMeta: { notify: "true" },
  exclusive: { reason: "Its disk is local.", unless: { disk: ["shared"] } },
  async monitor({ params, schedule }) {
    if (params.says === "hang") await new Promise(() => {});
    if ((await schedule.intervalMs()) === 7_000) await schedule.recheck(1);
    return JSON.parse(params.says);
  },
  async start() {},
  async stop() {},
  promotion: {
    async promote() {},
    async demote() {},
    veto: async ({ params }, { target }) => (target === "n2" ? undefined : target + " refuses " + params.password),
  },
  actions: {
    claim: {
      summary: "Writes the record", warning: "For good.",
      run: async ({ params, record }) => [await record.replace(undefined, params.says), await record.get()].join(" "),
    },
  },
});`;

const directory = mkdtempSync(join(tmpdir(), "systole-replicated-"));
writeFileSync(join(directory, "replica.ts"), AGENT);
const attributes = new Map<string, string | null>();
const records = new Map<string, string>();
const rechecks: [string, number][] = [];
const events: PluginEvent[] = [];
const host = createPluginHost({
  nodeName: "n1",
  stateDirectory: join(directory, "state"),
  plugins: ["./replica.ts"],
  pluginsBase: directory,
  childEnvironment: {},
  sandbox: { requireSandbox: true },
  log: () => undefined,
  onEvent: (event) => events.push(event),
  onAttribute: (name, value) => attributes.set(name, value),
  cluster: {
    nodes: () => [],
    instances: () => [],
    attribute: (_, name) => attributes.get(name) ?? undefined,
    record: (resource) => records.get(resource),
  },
  async replaceRecord(resource, expected, value) {
    if (resource === "minority") throw new Error("No quorum.");
    if (records.get(resource) !== expected) return false;
    records.set(resource, value);
    return true;
  },
  onRecheck: (resource, afterMs) => rechecks.push([resource, afterMs]),
});
after(async () => {
  await host.close();
  rmSync(directory, { recursive: true, force: true });
});

let calls = 0;

function call(verb: AgentVerb, id: string, more: Partial<AgentCall> = {}): Promise<AgentOutcome> {
  calls += 1;
  const resource = { id, class: "ocf", provider: "systole", type: "replica" };
  const usual = { id: calls, resource, verb, parameters: {}, meta: {}, timeoutMs: 120_000, intervalMs: 10_000 };
  return host.call("resource-agent", { ...usual, ...more });
}

const monitor = (id: string, answer: unknown) => call("monitor", id, { parameters: { says: JSON.stringify(answer) } });
const reportOf = (id: string) => JSON.parse(attributes.get(reportAttribute(id)) ?? "null");
const codeOf = (outcome: AgentOutcome) => (outcome.outcome === "error" ? outcome.code : outcome.outcome);
const RUNNING = { outcome: "state", state: "running" };

test("a report becomes an attribute: one bounded line, without secrets", async () => {
  const report = { degraded: "no login\nwith hush-hush", detail: `${"x".repeat(95)}hush-hush`, figures: { lagMs: 5 } };
  assert.deepEqual(await monitor("shown:0", { state: "running", ...report }), RUNNING);
  const { degraded, detail, figures } = reportOf("shown");
  assert.match(degraded, /^no login with /);
  assert.doesNotMatch(degraded + detail, /hush/);
  assert.ok(detail.length <= 101);
  assert.deepEqual(figures, { lagMs: 5 });
});

test("an invalid report fails no monitor, keeps its valid parts, and causes one event", async () => {
  const answer = { state: "running", degraded: "behind", detail: 7, figures: { "lag ms": 1, gap: "2", lagBytes: 3 } };
  for (let count = 0; count < 2; count += 1) assert.deepEqual(await monitor("flawed", answer), RUNNING);
  assert.deepEqual(reportOf("flawed"), { degraded: "behind", figures: { lagBytes: 3 } });
  assert.equal(events.filter(({ code }) => code === "plugin-report").length, 1);
});

test("reports that keep changing exceed no limit", async () => {
  for (let lagMs = 0; lagMs < 50; lagMs += 1)
    assert.deepEqual(await monitor("busy", { state: "running", figures: { lagMs } }), RUNNING);
});

test("a report is cleared by a stop, and by any monitor that returns none", async () => {
  const endings: Record<string, (id: string) => Promise<unknown>> = {
    stop: (id) => call("stop", id),
    plain: (id) => monitor(id, "running"),
    stopped: (id) => monitor(id, "stopped"),
    failed: (id) => monitor(id, { failed: "gone" }),
    nonsense: (id) => monitor(id, { state: "stopped", degraded: "?" }),
    late: (id) => call("monitor", id, { parameters: { says: "hang" }, timeoutMs: 50 }),
  };
  for (const [id, end] of Object.entries(endings)) {
    await monitor(id, { state: "promoted", degraded: "alone" });
    await call("veto", id);
    assert.deepEqual(reportOf(id), { degraded: "alone" }, id);
    await end(id);
    assert.equal(reportOf(id), null, id);
  }
});

test("a monitor knows its interval, and asks for a recheck no sooner than allowed", async () => {
  await call("monitor", "copying:1", { intervalMs: 7_000 });
  assert.deepEqual(rechecks, [["copying:1", 100]]);
});

test("an action returns its message, and the record is compared and swapped", async () => {
  const claim = (id: string, says: string) => call("action", id, { parameters: { says }, meta: { action: "claim" } });
  assert.deepEqual(await claim("db", "first"), { outcome: "done", reason: "true first" });
  assert.deepEqual(await claim("db", "second"), { outcome: "done", reason: "false first" });
  assert.deepEqual(await claim("minority", "first"), { outcome: "error", code: "generic", reason: "No quorum." });
  for (const value of ["é".repeat(8_193), "two\nlines"]) assert.equal(codeOf(await claim("unfit", value)), "generic");
  assert.deepEqual([...records.keys()], ["db"]);
  assert.equal(codeOf(await call("action", "db", { meta: { action: "other" } })), "unimplemented");
});

test("a veto allows or refuses; an agent without one, and a script, allow", async () => {
  assert.deepEqual(await call("veto", "db", { meta: { target: "n2" } }), { outcome: "done" });
  const refusal = await call("veto", "db");
  assert.equal(refusal.outcome, "error");
  assert.match(refusal.reason ?? "", /^undefined refuses (?!hush)/);
  const script = { id: "unit", class: "lsb", type: "absent" };
  for (const resource of [script, { id: "plain", class: "ocf", provider: "systole", type: "stateful" }]) {
    assert.equal(codeOf(await call("veto", resource.id, { resource })), "done");
    assert.equal(codeOf(await call("action", resource.id, { resource, meta: { action: "claim" } })), "unimplemented");
  }
});

test("an exclusive agent is not started as one of several instances, unless a parameter allows it", async () => {
  const meta = { clone_max: "2", clone_node_max: "1" };
  assert.equal(codeOf(await call("start", "disk:0", { meta })), "not-configured");
  assert.equal(codeOf(await call("stop", "disk:0", { meta })), "done");
  assert.equal(codeOf(await call("start", "disk:0", { meta, parameters: { disk: "shared" } })), "done");
  assert.equal(codeOf(await call("start", "single:0", { meta: { clone_max: "1" } })), "done");
});

test("declarations are described", async () => {
  const [described] = await host.describe("ocf:systole:replica");
  assert.deepEqual(described?.cloneMeta, { notify: "true" });
  assert.deepEqual(described?.exclusive, { reason: "Its disk is local.", unless: { disk: ["shared"] } });
  assert.deepEqual(described?.actions, [{ name: "claim", summary: "Writes the record", warning: "For good." }]);
  assert.ok(described?.verbs.includes("veto"));
  const used = host.status().used.find(({ plugin }) => plugin === "ocf:systole:replica");
  assert.deepEqual({ ...used }, { plugin: "ocf:systole:replica", state: "running", cloneMeta: { notify: "true" } });
});
