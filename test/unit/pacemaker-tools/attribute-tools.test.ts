// Tests Pacemaker's tools for attributes, nodes and tickets against a fake node, and where they differ from Pacemaker's
// on purpose. A call's `placement` says whether it runs inside the node or in a separate process.

import assert from "node:assert/strict";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { formatXml, parseXml } from "../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";
import type { CibEdit } from "../../../runtime/kernel/messages.ts";
import { HOLD } from "../../../runtime/model/records/cluster-stop.ts";
import { orThrow } from "../../../runtime/os/errors.ts";
import type { ToolContext } from "../../../runtime/pacemaker-tools/context.ts";
import { loadTool } from "../../../runtime/pacemaker-tools/tools.ts";
import { attributeEdit } from "../../../runtime/services/attributes/edits.ts";
import { runs } from "../../runs.ts";
import { ATTRIBUTES_CIB } from "./attributes-cib.ts";
import { callTool } from "./call-tool.ts";

const unused = () => assert.fail("A quick call does not need this.");

/**
 * The node n1. `agent` runs a command line as the agent of db:0, and `operator` as a user. `sent` has the transient
 * updates as [node, name, value, dampening]. Unless it is dampened, an update reaches the CIB at the second read after
 * it.
 */
function runningNode(xml = ATTRIBUTES_CIB) {
  let cib = parseXml(xml);
  const sent: unknown[][] = [];
  const skippedVetoes: boolean[] = [];
  const underWay: (CibEdit | undefined)[] = [];
  const apply = (edits: readonly CibEdit[]) => {
    const edited = applyEdits(cib, edits);
    assert.ok(edited.ok);
    cib = edited.cib;
    return cib;
  };
  const store: ToolContext["cib"] = {
    isLive: true,
    read: async () => apply(underWay.splice(0, 1).flatMap((edit) => edit ?? [])),
    change: async (edit, overrides) => {
      skippedVetoes.push(overrides?.forceSwitchover === true);
      return apply(orThrow(edit(cib)).edits);
    },
  };
  const localNode: ToolContext["localNode"] = async () => ({
    name: "n1",
    nodes: [1, 2, 3].map((id) => ({ id, name: `n${id}`, member: id < 3 })),
    quorate: true,
    report: unused,
    pendingAttribute: (name) => (name === "new" ? "soon" : name === "old" ? null : undefined),
    setAttribute: async (node, name, value, dampeningMs) => {
      sent.push([node, name, value, dampeningMs]);
      if (dampeningMs === 0) underWay.push(undefined, attributeEdit(cib, node.slice(1), name, value));
    },
  });
  const caller = (resource: string | undefined) => async (line: string) => {
    const [name = "", ...args] = [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, word]) => quoted ?? word ?? "");
    const call = (await loadTool(name))?.(name, args);
    assert.ok(call, line);
    let out = "";
    const print = (text: string) => (out += text);
    const code = await call.run({ resource, cib: store, print, printError: () => {}, localNode, process: unused });
    return { code, out, placement: call.placement };
  };
  return { agent: caller("db:0"), operator: caller(undefined), sent, skippedVetoes, xml: () => formatXml(cib) };
}

test("an agent's queries are answered in the node, pending values included", async () => {
  const { agent } = runningNode();
  for (const [line, out, code = 0] of [
    ["crm_attribute -N n1 -l forever -n place -G", "scope=nodes  name=place value=left\n"],
    ["crm_attribute --quiet -t nodes --node n1 -z -n cpu", "4\n"],
    ["crm_attribute --type=crm_config --name=none --query --quiet --default=true", "true\n"],
    ["crm_attribute -n twice -Gq", "a\n"],
    ["crm_attribute -n fencing-enabled -Gq", "false\n"],
    ["crm_attribute '' '' -G -q --promotion", "10\n"],
    ["crm_attribute --promotion=db -G", "scope=status  name=master-db value=10\n"],
    ["crm_attribute -l reboot -n new -Gq", "soon\n"],
    ["crm_attribute -l reboot -n new -Gq -N n2", "", 105],
    ["crm_attribute -l reboot -n old -G", "", 105],
    ["crm_master -Q -G -r db", "10\n"],
    ["attrd_updater -p -n master-db -Q", 'name="master-db" host="n1" value="10"\n'],
    ["attrd_updater -n new -Q -N n2", 'name="new" host="n2" value=""\n'],
    ["attrd_updater -n new -QA", 'name="new" host="n1" value="soon"\n'],
    ["attrd_updater -n none -Q", "", 78],
    ["crm_node -n", "n1\n"],
    ["crm_node -i", "1\n"],
    ["crm_node -l", "1 n1 member\n2 n2 member\n3 n3 lost\n"],
    ["crm_node -l -p", "n1 n2 \n"],
    ["crm_node --quorum -VVV", "1\n"],
    ["crm_node -N 3", "n3\n"],
    ["crm_node -N 4", "", 68],
  ] as const)
    assert.deepEqual(await agent(line), { code, out, placement: "node" }, line);
});

test("transient attributes are sent with their dampening, and an agent's repetitions are skipped", async () => {
  for (const [line, expected] of [
    ["crm_master -l reboot -v 7", ["n1", "master-db", "7", 0]],
    ["crm_master -l reboot -v 10", undefined],
    ["crm_attribute -p -v -INFINITY", ["n1", "master-db", "-INFINITY", 0]],
    ["crm_attribute -p -D", ["n1", "master-db", null, 0]],
    ["crm_attribute -p -v value+=5", ["n1", "master-db", "15", 0]],
    ["crm_attribute --lifetime=reboot --name=pending --node=n1 --update=", ["n1", "pending", "", 0]],
    ["attrd_updater -n pingd -N n2 -B 100 -d 5s -VV", ["n2", "pingd", "100", 5000]],
    ["attrd_updater -d 0s -S status -n os -v Debian 12", ["n1", "os", "Debian", 0]],
  ] as const) {
    const { agent, sent } = runningNode();
    assert.deepEqual(await agent(line), { code: 0, out: "", placement: "node" }, line);
    assert.deepEqual(sent, expected === undefined ? [] : [expected], line);
  }
});

test("an operator's transient attribute is in the CIB when the tool ends, and is always sent", async () => {
  const { operator, sent, xml } = runningNode();
  await operator("crm_attribute -t status -N n2 -n turn -v 1");
  assert.match(xml(), /name="turn" value="1"/);
  await operator("attrd_updater -N n2 -n turn -U 2 -d 1m");
  await operator("attrd_updater -N n2 -n turn -U 1 -d 1m");
  assert.deepEqual(sent.at(-1), ["n2", "turn", "1", 60_000]);
  await operator("crm_attribute -t status -P ^master- -D");
  assert.doesNotMatch(xml(), /master-db/);
});

test("permanent values are marked if an agent has written them, unless they are cluster options", async () => {
  const { agent, operator, xml } = runningNode();
  assert.equal((await operator("crm_attribute -N n2 -n rack -v 1")).placement, "node-for-agents");
  await agent("crm_attribute -n stonith-enabled -v true");
  assert.doesNotMatch(xml(), /systole-agent-/);
  await agent("crm_attribute --type crm_config --name db_REPL_INFO -s replication -v n1|5");
  assert.match(xml(), /<cluster_property_set id="replication"><nvpair id="systole-agent-[^>]*value="n1\|5"/);
  for (const value of ["right", "up"]) await agent(`crm_attribute -l forever -i a1 -n place -v ${value}`);
  assert.deepEqual(xml().match(/<[^<]*"place"[^>]*>/g), ['<nvpair id="systole-agent-a1" name="place" value="up"/>']);
});

test("the value of an agent or its hook is never duplicated in another set", async () => {
  const { agent, operator, xml } = runningNode();
  await agent("crm_attribute -n count -s other -v 6");
  assert.equal(xml().match(/name="count"/g)?.length, 1);
  await operator("crm_attribute -n hana_ha1_site_srHook_B -v SOK");
  await operator("crm_attribute -n hana_ha1_site_srHook_B -v SFAIL -t crm_config -s SAPHanaSR");
  assert.equal((await operator("crm_attribute -n hana_ha1_site_srHook_B -Gq")).out, "SFAIL\n");
});

test("a property is changed under its alias, and never in the record of a stopped cluster", async () => {
  const hold = `<cluster_property_set id="${HOLD}"><nvpair id="h" name="stop-all-resources" value="true"/></cluster_property_set>`;
  const { operator, xml } = runningNode(ATTRIBUTES_CIB.replace("</crm_config>", `${hold}$&`));
  await operator("crm_attribute -n stop-all-resources -v false");
  await operator("crm_attribute -n fencing-enabled -v true");
  assert.ok(xml().includes(hold));
  assert.match(xml(), /name="stonith-enabled" value="true".*name="stop-all-resources" value="false"/);
});

test("crm_standby finds and deletes both kinds of standby", async () => {
  const { operator, xml } = runningNode();
  await operator("crm_standby -v on -l reboot");
  assert.equal((await operator("crm_standby")).out, "scope=status  name=standby value=on\n");
  await operator("crm_standby -v yes");
  assert.equal((await operator("crm_standby -q")).out, "yes\n");
  await operator("crm_standby -D");
  assert.doesNotMatch(xml(), /name="standby"/);
});

test("booth grants a ticket with its attributes in one change", async () => {
  const { agent, xml } = runningNode();
  assert.equal((await agent("crm_ticket -t tC -g --force -S owner -v1 -S expires -v5 -S term -v2")).code, 0);
  assert.match(xml(), /<ticket_state id="tC" granted="true" owner="1" expires="5" term="2" last-granted="\d+"/);
  await agent("crm_ticket -t tC -r --force -S owner -v-1");
  assert.match((await agent("crm_ticket -t tC -q")).out, /granted="false" owner="-1"/);
});

test("no agent can veto the loss of a ticket, but it can veto a standby", async () => {
  const { operator, skippedVetoes } = runningNode();
  for (const option of ["-s", "-g", "-r", "-D granted", "-C"]) await operator(`crm_ticket -t tA -f ${option}`);
  assert.deepEqual(skippedVetoes, [false, false, true, true, true]);
});

test("what cannot be done as it is asked fails, and changes nothing", async () => {
  const { operator, xml, sent } = runningNode();
  const before = xml();
  for (const [line, code] of [
    ["crm_attribute -n twice -v c", 109],
    ["crm_attribute -n twice -D", 109],
    ["crm_attribute -n a -v two words", 64],
    ["crm_attribute -n stonith-enabled -v flase", 78],
    ["crm_attribute -z -n cpu -v many", 78],
    ["crm_attribute -n a -v 1 -s r", 78],
    ["crm_attribute -n a -v 1 -i o1", 78],
    ["crm_attribute -n a -v 1 -t resources", 76],
    ["crm_attribute -v 1", 64],
    ["crm_attribute -t status -P ( -D", 64],
    ["attrd_updater -n a -U 1 -N nobody", 105],
    ["attrd_updater -n a -U 1 -d soon", 64],
    ["attrd_updater -n a -Y -d 5", 64],
    ["crm_ticket -t tB -g -l -f", 64],
    ["crm_ticket -t tB -S id -v tA", 64],
    ["crm_ticket -t tB -S granted -v YES", 4],
    ["crm_node -R n3", 64],
    ["crm_node -R N2 --force", 107],
  ] as const)
    assert.equal((await operator(line)).code, code, line);
  assert.deepEqual([xml(), sent], [before, []]);
});

test("tools that would act on the running cluster refuse a file", async () => {
  const env = { CIB_file: "/nonexistent/cib.xml" };
  assert.equal((await callTool("crm_node", ["--force", "-R", "n2"], { env })).code, 64);
  assert.equal((await callTool("attrd_updater", ["-n", "a", "-U", "1"], { env })).code, 64);
});

test("crm_simulate prints promotion scores and capacities without bullets", async () => {
  const input = `<cib validate-with="pacemaker-3.9" have-quorum="1"><configuration>
    <crm_config><cluster_property_set id="options">
      <nvpair id="fencing" name="stonith-enabled" value="false"/>
    </cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/></nodes>
    <resources><clone id="db-clone">
      <meta_attributes id="meta"><nvpair id="roles" name="promotable" value="true"/></meta_attributes>
      <primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/>
    </clone></resources><constraints/></configuration>
    <status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member"/></status></cib>`;

  const { out } = await callTool("crm_simulate", ["--xml-pipe", "--show-scores", "--show-utilization"], { input });

  assert.match(out, /^db:0 promotion score on n1: \S+$/m);
  assert.match(out, /^Original: n1 capacity:$/m);
  assert.match(out, /^Remaining: n1 capacity:$/m);
});

test("pcs reads the results of crm_simulate through the descriptors that it holds", async (t) => {
  const directory = mkdtempSync(join(tmpdir(), "systole-simulate-"));
  t.after(() => rmSync(directory, { recursive: true }));
  const [cib, graph] = [join(directory, "cib"), join(directory, "graph")];
  const descriptors = [cib, graph].map((path) => openSync(path, "w+"));
  const args = ["--simulate", "--save-output", cib, "--save-graph", graph, "--xml-pipe"];
  assert.equal((await callTool("crm_simulate", args, { input: ATTRIBUTES_CIB })).code, 0);
  const roots = descriptors.map((descriptor) => parseXml(readFileSync(descriptor, "utf8")).name);
  for (const descriptor of descriptors) closeSync(descriptor);
  assert.deepEqual(roots, ["cib", "transition_graph"]);
});

test("no command line crashes a tool, and one that fails changes nothing", async () => {
  const words =
    `-n -v -D -G -N -t -l -p -z -s -i -d -U -S -g -f -C -q n1 n2 far status nodes tickets op_defaults twice count tA o3 r
    granted value++ value+=x __proto__ constructor 1e999 <&" é '' ( --output-as=xml`.split(/\s+/);
  const tools = fc.constantFrom("crm_attribute", "crm_master", "attrd_updater", "crm_ticket");
  const property = fc.asyncProperty(
    tools,
    fc.array(fc.constantFrom(...words), { maxLength: 8 }),
    async (name, args) => {
      const { agent, xml, sent } = runningNode();
      const before = xml();
      if ((await agent([name, ...args].join(" "))).code !== 0) assert.deepEqual([xml(), sent], [before, []]);
    },
  );
  await fc.assert(property, { seed: 33, numRuns: runs(2000) });
});
