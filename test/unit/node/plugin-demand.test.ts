// Which changes of the cluster make a node start its idle agents.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { PluginDemand } from "../../../runtime/node/plugin-demand.ts";
import { KEEP_MS } from "../../../runtime/plugin-host/sandbox/idle-exit.ts";

const CONFIGURATION = `<configuration><resources><primitive id="web" class="ocf" provider="systole" type="nginx"/></resources></configuration>`;

const SELF = { id: 2, name: "n2" };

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
  const demand = new PluginDemand(
    {
      keepReady: () => undefined,
      expectResources: async () => void count++,
      preflight: assert.fail,
    },
    SELF,
  );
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

const primitive = (id, type, inner = "") =>
  `<primitive id="${id}" class="ocf" provider="systole" type="${type}">${inner}</primitive>`;

/** The calls with which n2 prepares a move at each of these times. */
async function preparations({ resources, constraints = "", history = "" }, times = [0]) {
  const calls: string[] = [];
  const plugins = {
    expectResources: async () => void calls.push("wake"),
    preflight: async ({ resource }) => calls.push(`preflight ${resource.id}`),
    findStray: async ({ resource }) => calls.push(`stray ${resource.id}`),
  };
  const cib = parseXml(`<cib><configuration><nodes><node id="2" uname="n2"/></nodes><resources>${resources}</resources>
    <constraints>${constraints}</constraints></configuration>
    <status><node_state id="2" uname="n2"><lrm><lrm_resources>${history}</lrm_resources></lrm></node_state></status></cib>`);
  const demand = new PluginDemand(plugins, SELF);
  for (const nowMs of times) await demand.prepare(cib, nowMs);
  return calls;
}

test("a move is prepared by one call of each agent in the group of one virtual IP, once while they stay", async () => {
  const members = [primitive("a", "ip-address"), primitive("a2", "ip-address"), primitive("web", "nginx")];
  const resources = `<group id="site">${members.join("")}</group>${primitive("b", "ip-address")}${primitive("db", "redis")}`;
  const warming = ["wake", "preflight a", "stray web"];
  assert.deepEqual(await preparations({ resources }, [0, KEEP_MS - 1, KEEP_MS]), [...warming, "wake", ...warming]);
});

test("no agent is called for a resource that runs here, is in maintenance, or must not be probed here", async () => {
  const paused = '<meta_attributes id="m"><nvpair id="m-m" name="maintenance" value="true"/></meta_attributes>';
  const calls = await preparations({
    resources: ["running", "paused", "unprobed", "free"]
      .map((id) => primitive(id, "ip-address", id === "paused" ? paused : ""))
      .join(""),
    constraints: '<rsc_location id="l" rsc="unprobed" node="n2" score="-INFINITY" resource-discovery="never"/>',
    history: `<lrm_resource id="running" class="ocf" provider="systole" type="ip-address">
      <lrm_rsc_op id="running_last_0" operation="start" call-id="1" rc-code="0" op-status="0" interval="0"/></lrm_resource>`,
  });
  assert.deepEqual(calls, ["wake", "preflight free"]);
});
