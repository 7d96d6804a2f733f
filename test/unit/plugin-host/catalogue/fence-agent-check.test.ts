// Tests how `cib verify` and `fence-device create` check a device that uses a fence agent. Only the invented agent
// fence_strip is installed. `codes` gives the problems of one device with the given parameters.

import assert from "node:assert/strict";
import { test } from "node:test";
import { readAgentMetadata } from "../../../../runtime/formats/agent-metadata.ts";
import { parseXml } from "../../../../runtime/formats/xml.ts";
import { addedRefusedAgent, staysOff } from "../../../../runtime/model/fence-agents.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";
import { describeFenceAgent } from "../../../../runtime/plugin-host/catalogue/describe-installed.ts";
import type { FenceAgentLookup } from "../../../../runtime/plugin-host/catalogue/fence-agent-check.ts";
import { checkUse } from "../../../../runtime/plugin-host/catalogue/use-check.ts";

const metadata = readAgentMetadata(`<resource-agent name="fence_strip" shortdesc="A power strip"><parameters>
<parameter name="action" required="1"/><parameter name="ip" required="1" obsoletes="ipaddr"/><parameter name="ipaddr" required="1" deprecated="1"/>
<parameter name="plug" required="1" obsoletes="port"/><parameter name="port" required="1" deprecated="1"/><parameter name="password"/>
<parameter name="power_wait"><content type="second" default="0"/></parameter>
<parameter name="level"><content type="select"><option value="user"/><option value="operator"/></content></parameter>
</parameters><actions><action name="off"/><action name="reboot"/><action name="status"/><action name="metadata"/></actions></resource-agent>`);

const lookup: FenceAgentLookup = async (type) =>
  type === "fence_strip" && metadata !== undefined ? { type, path: `/usr/sbin/${type}`, metadata } : "not installed";

const NODES = `<nodes><node id="1" uname="n1"/><node id="2" uname="n2"/></nodes>`;

function configuration(parameters: Readonly<Record<string, string>>, type = "fence_strip", rest = NODES) {
  const pairs = Object.entries(parameters).map(
    ([name, value], at) => `<nvpair id="p${at}" name="${name}" value="${value}"/>`,
  );
  const device = `<primitive id="strip" class="stonith" type="${type}"><instance_attributes id="p">${pairs.join("")}</instance_attributes></primitive>`;
  return parseXml(`<configuration><resources>${device}</resources>${rest}</configuration>`);
}

async function codes(...what: Parameters<typeof configuration>): Promise<string[]> {
  const problems = await checkUse(configuration(...what), async () => "no plugin", undefined, lookup);
  return problems.map(({ severity, code }) => `${severity} ${code}`);
}

test("valid parameters pass: old names, hyphens, any case of a choice, and the settings of the cluster", async () => {
  const ours = { pcmk_host_map: "n1:1;n2:2", priority: "1", action: "off", "stonith-timeout": "90s" };
  assert.deepEqual(await codes({ ipaddr: "pdu", "power-wait": "5", level: "OPERATOR", ...ours }), []);
  assert.deepEqual(await codes({ ip: "pdu", power_wait: "secret:env:WAIT", port: "dynamic" }), []);
  assert.deepEqual(await codes({ anything: "1" }, "fence_elsewhere"), []);
});

test("a mistyped, missing or invalid parameter is named", async () => {
  assert.deepEqual(await codes({ ip: "pdu", pasword: "x" }), ["warning unknown-parameter"]);
  assert.deepEqual(await codes({ password: "x" }), ["warning missing-parameter"]);
  for (const wrong of [{ power_wait: "5s" }, { level: "root" }])
    assert.deepEqual(await codes({ ip: "pdu", ...wrong }), ["warning invalid-parameter"]);
});

/** A topology in which the device "strip" fences n1, and `second` fences n2. */
const levels = (second: string) =>
  `${NODES}<fencing-topology><fencing-level id="a" target="n1" index="1" devices="strip"/><fencing-level id="b" target="n2" index="1" devices="${second}"/></fencing-topology>`;
const SHARED = ["warning shared-plug"];

for (const [situation, settings, rest, expected] of [
  ["two nodes and no host list", { plug: "3" }, NODES, SHARED],
  ["no nodes and no host list", { plug: "3" }, "", SHARED],
  ["two nodes in the host list", { port: "3", pcmk_host_list: "n1 n2" }, "", SHARED],
  ["two nodes in the host map", { plug: "3", pcmk_host_map: "n1:3;n2:4" }, NODES, SHARED],
  ["a host list that is not checked", { plug: "3", pcmk_host_list: "n2", pcmk_host_check: "none" }, NODES, SHARED],
  ["levels of two nodes", { plug: "3" }, levels("strip"), SHARED],
  ["a level of one node", { plug: "3" }, levels("other"), []],
  ["levels of two nodes, but one in the host list", { plug: "3", pcmk_host_list: "n2" }, levels("strip"), []],
  ["one node in the host list, in upper case", { plug: "3", pcmk_host_list: "N2" }, NODES, []],
  ["one node in the host map", { plug: "3", pcmk_host_map: "n2:3" }, "", []],
] as const) {
  test(`a fixed plug with ${situation}: ${expected[0] ?? "no problem"}, whether or not the agent is installed`, async () => {
    for (const type of ["fence_strip", "fence_elsewhere"])
      assert.deepEqual(await codes({ ip: "pdu", ...settings }, type, rest), expected, type);
  });
}

test("fence_sbd is refused by the check, but a stored configuration that has it stays valid", async () => {
  assert.deepEqual(await codes({ devices: "/dev/sdb" }, "fence_sbd"), ["error fence-agent-refused"]);
  const cib = { name: "cib", attributes: {}, children: [configuration({ devices: "/dev/sdb" }, "fence_sbd")] };
  assert.deepEqual(
    validateCib(cib).filter(({ id }) => id === "strip"),
    [],
  );
});

test("a change may not add fence_sbd, but an existing one blocks no change", () => {
  const cibWith = (...what: Parameters<typeof configuration>) => ({
    name: "cib",
    attributes: {},
    children: [configuration(...what)],
  });
  const [without, before, after] = [
    cibWith({}),
    cibWith({}, "fence_sbd"),
    cibWith({ devices: "/dev/sdb" }, "fence_sbd"),
  ];
  assert.match(addedRefusedAgent(after, without) ?? "", /watchdog --param disk=/);
  assert.deepEqual([addedRefusedAgent(after, before), addedRefusedAgent(without, before)], [undefined, undefined]);
});

test("the settle time and the minimum off time are durations", () => {
  const problems = (value: string) => {
    const children = [configuration({ pcmk_settle_time: value, pcmk_min_off_time: value })];
    return validateCib({ name: "cib", attributes: {}, children }).flatMap(({ element, code }) =>
      element === "nvpair" ? [code] : [],
    );
  };
  for (const value of ["0", "500ms", "5s", "PT5S"]) assert.deepEqual(problems(value), [], value);
  for (const value of ["", "soon", "-1s", "5 lightyears"])
    assert.deepEqual(problems(value), ["invalid-value", "invalid-value"], value);
});

test("an agent is described by its current names, and the plug is never required", async () => {
  const [described] = await describeFenceAgent("stonith:fence_strip", lookup);
  assert.deepEqual([described?.summary, described?.verbs], ["A power strip", ["off", "reboot", "status"]]);
  assert.deepEqual(
    described?.parameters.map(({ name, required }) => `${name}${required ? "!" : ""}`),
    ["ip!", "plug", "password", "power_wait", "level"],
  );
});

test('agents that only cut the network get no "on" action after a fence', () => {
  assert.ok(staysOff("fence_aws_vpc_net", {}));
  for (const name of ["network-fencing", "network_fencing"])
    assert.ok(staysOff("fence_azure_arm", { [name]: "false" }));
  assert.ok(!staysOff("fence_azure_arm", {}) && !staysOff("fence_aws", {}));
});
