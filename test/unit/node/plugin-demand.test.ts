// Which changes of the cluster make a node start its idle agents.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { PluginDemand } from "../../../runtime/node/plugin-demand.ts";
import { KEEP_MS } from "../../../runtime/plugin-host/sandbox/idle-exit.ts";

const CONFIGURATION = `<configuration><resources><primitive id="web" class="ocf" provider="systole" type="nginx"/></resources></configuration>`;

function cibOf(configuration: Element, attributes: Readonly<Record<string, string>>): Element {
  const pairs = Object.entries(attributes).map(
    ([name, value]) => `<nvpair id="${name}" name="${name}" value="${value}"/>`,
  );
  const status = parseXml(`<status><node_state id="2"><transient_attributes id="2">
    <instance_attributes id="s">${pairs.join("")}</instance_attributes></transient_attributes></node_state></status>`);
  return { ...parseXml("<cib/>"), children: [configuration, status] };
}

test("a lost carrier announces resources; a new configuration, reports and scores do not", () => {
  let count = 0;
  const demand = new PluginDemand({
    keepReady: () => undefined,
    expectResources: async () => void count++,
    preflight: assert.fail,
  });
  // Whether this CIB makes the node expect resources, and so start its idle agents.
  const announces = (cib: Element): boolean => {
    const before = count;
    demand.changed(cib, undefined);
    return count > before;
  };
  const configuration = parseXml(CONFIGURATION);
  announces(cibOf(configuration, {}));

  assert.equal(announces(cibOf(configuration, { "master-db": "100", "systole-report-db": "{}" })), false);
  assert.equal(announces(cibOf(configuration, { "systole-carrier-ip": "unsteady" })), true);
  assert.equal(announces(cibOf(configuration, { "systole-carrier-ip": "unsteady", "master-db": "5" })), false);
  assert.equal(announces(cibOf(configuration, {})), true);
  assert.equal(announces(cibOf(parseXml(CONFIGURATION), {})), false);
});

test("a move is prepared by the preflight of one virtual IP, once for as long as its agent stays", async () => {
  const calls: string[] = [];
  const demand = new PluginDemand({
    keepReady: () => undefined,
    expectResources: async () => void calls.push("wake"),
    preflight: async ({ resource, parameters }) => calls.push(`${resource.type} ${parameters.address}`),
  });
  const address = (id, value) =>
    `<primitive id="${id}" class="ocf" provider="systole" type="ip-address"><instance_attributes id="${id}-i"><nvpair id="${id}-a" name="address" value="${value}"/></instance_attributes></primitive>`;
  const resources = `${address("a", "192.0.2.10")}${address("b", "192.0.2.11")}</resources>`;
  const cib = cibOf(parseXml(CONFIGURATION.replace("</resources>", resources)), {});

  for (const nowMs of [0, KEEP_MS - 1, KEEP_MS]) await demand.prepare(cib, nowMs);
  assert.deepEqual(calls, ["wake", "ip-address 192.0.2.10", "wake", "wake", "ip-address 192.0.2.10"]);
});
