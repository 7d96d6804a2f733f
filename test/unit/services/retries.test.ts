// Tests that repeated failures are retried with backoff, and that the first recovery is immediate.
//
// `Cluster` (cluster.ts) runs whole nodes in virtual time, and the test supplies their views. After `silence`, a node's
// process is dead or hung, but its services keep running.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { AgentCall, AgentOutcome } from "../../../runtime/services/calls.ts";
import { Cluster } from "./cluster.ts";

const OPTIONS = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="false"/><nvpair id="o-s" name="start-failure-is-fatal" value="false"/></cluster_property_set></crm_config><nodes/>`;

function web(monitor: string): string {
  return `<resources><primitive id="web" class="ocf" provider="systole" type="dummy"><operations><op id="web-m" name="monitor" interval="1s" timeout="5s" ${monitor}/></operations></primitive></resources><constraints/>`;
}

/**
 * Runs one node for a minute, with `agent` overriding the agent's answers. Returns the times of the calls of `verb`,
 * without probes.
 */
function callsOf(configuration: string, verb: string, agent: (call: AgentCall) => AgentOutcome | undefined): number[] {
  const cluster = new Cluster(1, OPTIONS + configuration);
  const calls: number[] = [];
  cluster.onAgentCall = (_node, call) => {
    if (call.verb === verb && (verb !== "monitor" || call.intervalMs > 0)) calls.push(cluster.nowMs);
    return agent(call);
  };
  cluster.start(1);
  cluster.view([1]);
  cluster.run(60_000);
  return calls;
}

const BROKEN: AgentOutcome = { outcome: "error", code: "generic", reason: "address in use" };

test("a failing start is retried with backoff", () => {
  const starts = callsOf(web(""), "start", ({ verb }) => (verb === "start" ? BROKEN : undefined));
  assert.ok(starts.length > 4 && starts.length < 15, `${starts.length} starts`);
  assert.ok((starts[1] ?? 0) - (starts[0] ?? 0) < 200, "the first recovery does not wait");
});

test("a service that fails right after its start is restarted with backoff", () => {
  const failed: AgentOutcome = { outcome: "state", state: "failed" };
  const starts = callsOf(web(""), "start", ({ intervalMs }) => (intervalMs > 0 ? failed : undefined));
  assert.ok(starts.length > 4 && starts.length < 15, `${starts.length} starts`);
});

test("a monitor whose failures are ignored is not restarted continuously", () => {
  const failed: AgentOutcome = { outcome: "state", state: "failed" };
  const monitors = callsOf(web(`on-fail="ignore"`), "monitor", ({ intervalMs }) =>
    intervalMs > 0 ? failed : undefined,
  );
  assert.ok(monitors.length > 4 && monitors.length < 80, `${monitors.length} looks`);
});

test("a fence that always fails keeps no node from leaving, not even the coordinator", () => {
  const options = `<crm_config><cluster_property_set id="o"><nvpair id="o-f" name="stonith-enabled" value="true"/></cluster_property_set></crm_config><nodes/>`;
  const power = `<primitive id="power" class="stonith" type="systole:dummy"/>`;
  const cluster = new Cluster(3, `${options}${web("").replace("<resources>", `<resources>${power}`)}`);
  cluster.devices.set("power", "fails");
  cluster.start(1, 2, 3);
  cluster.view([1, 2, 3]);
  cluster.run(5000);
  cluster.silence(3);
  cluster.view([1, 2]);
  cluster.run(20_000);
  cluster.input(1, { type: "shutdown" });
  cluster.run(10_000);
  assert.equal(cluster.node(1).exit?.code, 0);
});
