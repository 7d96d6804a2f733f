// Makes the calls of SAP HANA's agents and hooks on a running cluster, and parses the answers as they do. Also covers
// crmadmin and crm_node --remove. Source of the calls: SUSE's SAPHanaSR, in the classic version (SAPHana,
// SAPHanaTopology) and the current one (SAPHanaController).

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { eventually } from "../eventually.ts";
import { Cluster, configuration, dummy, PROGRAM, pairs, WAIT_MS } from "../lab/cluster.ts";
import { promotable, promoted } from "./ocf-cluster.ts";

const PATH = `${join(dirname(PROGRAM), "cluster-tools")}:${process.env["PATH"]}`;

/**
 * Runs shell commands on a node, for the agent of `resource` or for an operator. A failure is appended to the output.
 */
function shellOf(cluster: Cluster, node: string, resource?: string): (script: string) => Promise<string> {
  const env = { PATH, SYSTOLE_SOCKET: cluster.node(node).socketPath, OCF_RESOURCE_INSTANCE: resource };
  return (script) =>
    new Promise((resolve) => {
      execFile("bash", ["-ec", script], { env, timeout: WAIT_MS }, (error, out) =>
        resolve(error === null ? out : `${out}exit ${error.code}`),
      );
    });
}

test("the cluster tools on a running cluster", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 3 });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);
  const slow = `<instance_attributes id="slow">${pairs("slow", { delay: "1s" })}</instance_attributes>`;
  const resources = promotable("hana", "systole:stateful", {}) + dummy("app", "1s", slow);
  const constraints = '<rsc_ticket id="site" rsc="app" ticket="main" loss-policy="stop"/>';
  await cluster.give(cluster.node("n1"), configuration(cluster, { resources, constraints }));
  const primary = await promoted(cluster, cluster.node("n2"), "hana");
  await t.test("the agents' queries", () => agentQueries(cluster, primary));
  await t.test("the attributes of the agents and hooks", () => attributes(cluster));
  await t.test("crmadmin reports S_IDLE only after the work", () => idleAfterWork(cluster));
  await t.test("a node that does not respond, and its removal", () => silentNode(cluster));
});

async function agentQueries(cluster: Cluster, primary: string): Promise<void> {
  const agent = shellOf(cluster, "n2", "hana");
  for (const [call, expected] of [
    ["crm_node -n", /^n2\n$/],
    ["crm_node --list", /^1 n1 member\n2 n2 member\n3 n3 member\n$/],
    ["crm_attribute --type crm_config --name cluster-infrastructure -q", /corosync/],
    ["crm_attribute -N n1 -n standby -G -l forever -q -d off", /^off\n$/],
    ["crm_attribute -N n1 -G -n hana_ha1_roles -l reboot -q -d ''", /^\n$/],
    [`crm_attribute -N ${primary} -Gq --promotion`, /^\d+\n$/],
    ["crm_resource -W -r hana", new RegExp(`is running on: ${primary} (Promoted|Master)`)],
    ["crm_mon -1 --include none,nodes --node n1", /Online:.*n1/],
    ["cibadmin -Q", /^<cib /],
    ["attrd_updater -R", /^$/],
    // As redis, galera and rabbitmq-cluster ask.
    ["CIB_file=<(cibadmin -Q) crm_mon -1X", /resource.*id="hana".* role="Promoted".* active="true".* failed="false"/],
    [`cibadmin -Q --xpath "//node_state[@crmd='online']//nvpair[@name='master-hana']"`, /value="\d+"/],
  ] as const)
    assert.match(await agent(call), expected, call);
}

async function attributes(cluster: Cluster): Promise<void> {
  const [agent, hook] = [shellOf(cluster, "n2", "other"), shellOf(cluster, "n2")];
  const check = async (write: Promise<string>, query: string, value: string) => {
    assert.equal(await write, "", query);
    await eventually(async () => (await agent(query)) === `${value}\n`, query);
  };
  await check(
    agent("crm_attribute '' '' -v -INFINITY --promotion"),
    "crm_attribute '' '' -G -q --promotion",
    "-INFINITY",
  );
  await check(agent("crm_master -v 150 -l reboot"), "crm_master -G -q -l reboot", "150");
  await check(agent("crm_attribute -N n3 -v 100 --promotion"), "crm_attribute -N n3 -G -q --promotion", "100");
  for (const lifetime of ["reboot", "forever"]) {
    const name = `-N n1 -n hana_ha1_${lifetime} -l ${lifetime}`;
    await check(agent(`crm_attribute ${name} -v 4:P:master1`), `crm_attribute ${name} -G -q -d ''`, "4:P:master1");
  }
  for (const [caller, name, value] of [
    [hook, "hana_ha1_site_srHook_B", "SFAIL"],
    [agent, "hana_ha1_site_srHook_B", "SOK"],
    [hook, "hana_ha1_site_srHook_B", "SFAIL"],
    [hook, "hana_ha1_glob_srHook", "SOK"],
  ] as const) {
    const write = caller(`crm_attribute -n ${name} -v ${value} -t crm_config -s SAPHanaSR`);
    await check(write, `crm_attribute -G -n ${name} -t crm_config -q -d ''`, value);
  }
  const own = "crm_attribute -n hana_ha1_gsh -v 2.2 -l reboot; crm_attribute -n hana_ha1_gsh -G -t reboot -q";
  assert.equal(await hook(own), "2.2\n");
}

async function idleAfterWork(cluster: Cluster): Promise<void> {
  const operator = shellOf(cluster, "n2");
  const wait = 'until crmadmin -S "$(crmadmin -Dq)" | grep -q "S_IDLE.*ok"; do sleep 0.1; done';
  const locate = "crm_resource -W -r app";
  assert.match(await operator(`crm_ticket -t main -g --force; ${wait}; ${locate}`), /running on/);
  assert.doesNotMatch(await operator(`crm_ticket -t main -r --force; ${wait}; ${locate}`), /running on|exit/);
  assert.match(await operator("crm_simulate -sUL"), /^hana:\d promotion score on n1: /m);
}

async function silentNode(cluster: Cluster): Promise<void> {
  const coordinator = (await shellOf(cluster, "n1")("crmadmin -Dq")).trim();
  const [victim, other] = cluster.nodes.filter(({ name }) => name !== coordinator);
  assert.ok(victim && other);
  const operator = shellOf(cluster, other.name);
  assert.equal(await operator(`crmadmin -q -S ${victim.name}`), "S_NOT_DC\n");
  // The exit code 107 means "unsafe", and 124 "timeout".
  assert.equal(await operator(`crm_node --force -R ${victim.name}`), "exit 107");
  await cluster.freeze(victim);
  assert.equal(await operator(`crmadmin -t 500ms -S ${victim.name}`), "exit 124");
  cluster.signal(victim, "SIGCONT");
  cluster.signal(victim, "SIGTERM");
  await cluster.ended(victim);
  await cluster.together(cluster.node(coordinator), other);
  assert.equal(await operator(`crmadmin -S ${victim.name}`), "exit 124");
  assert.equal(await operator(`crm_node --force -R ${victim.name}`), "");
  assert.doesNotMatch(await operator("crm_node -l"), new RegExp(`${victim.name}|exit`));
}
