// Pacemaker's tools as agents call them. The outputs are those of Pacemaker 2.1.5, as far as agents read them.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { ToolFacts, ToolResult } from "../../../runtime/compat/tools/tool.ts";
import { runTool } from "../../../runtime/compat/tools/tools.ts";
import { parseXml } from "../../../runtime/compat/xml.ts";
import { applyEdits } from "../../../runtime/kernel/cib/edits.ts";

const CIB = `<cib epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="options"><nvpair id="o1" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="nodes-1"><nvpair id="a1" name="place" value="left"/></instance_attributes></node><node id="2" uname="n2"/></nodes>
<resources><clone id="dbs"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/></meta_attributes><primitive id="db" class="ocf" provider="lab" type="db"><instance_attributes id="i"><nvpair id="i1" name="port" value="5432"/></instance_attributes></primitive></clone></resources><constraints/></configuration>
<status>${[1, 2]
  .map(
    (
      id,
    ) => `<node_state id="${id}" uname="n${id}" crmd="online" in_ccm="true" join="member" expected="member"><lrm id="${id}"><lrm_resources><lrm_resource id="db" class="ocf" provider="lab" type="db">
<lrm_rsc_op id="db_last_0" operation="${id === 1 ? "promote" : "start"}" call-id="1" rc-code="0" op-status="0" interval="0" transition-key="1:1:0:x"/></lrm_resource></lrm_resources></lrm>
<transient_attributes id="${id}"><instance_attributes id="status-${id}"><nvpair id="t${id}" name="master-db" value="${id * 10}"/></instance_attributes></transient_attributes></node_state>`,
  )
  .join("")}</status></cib>`;

const facts: ToolFacts = {
  cib: parseXml(CIB),
  self: "n1",
  nodes: [
    { id: 1, name: "n1", member: true },
    { id: 2, name: "n2", member: true },
    { id: 3, name: "n3", member: false },
  ],
  quorate: true,
  epochMs: 0,
  pending: (name) => (name === "new" ? "soon" : name === "old" ? null : undefined),
};

/** Splits the line as a shell would, and runs it. */
function run(line: string, more: Partial<ToolFacts> = {}): ToolResult {
  const [name = "", ...words] = [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, word]) => quoted ?? word ?? "");
  return runTool({ name, words, resource: "db:0" }, { ...facts, ...more });
}

const out = (line: string): string | undefined => run(line).out;

test("attributes are read from where they are stored, including pending values", () => {
  for (const [line, expected] of [
    ["crm_attribute -N n1 -l forever -n place -G", "scope=nodes  name=place value=left\n"],
    ["crm_attribute -N n1 -l forever --name place --query -q", "left\n"],
    ["crm_attribute --type crm_config --name stonith-enabled --query --quiet", "false\n"],
    ["crm_attribute --type=crm_config --name=none --query --quiet --default=true", "true\n"],
    ["crm_attribute --promotion -G -q", "10\n"],
    ["crm_attribute --promotion=db -N n2 -G", "scope=status  name=master-db value=20\n"],
    ["crm_attribute -l reboot -n new -Gq", "soon\n"],
    ["crm_master -Q -G -r db", "10\n"],
    ["attrd_updater -n master-db -Q", 'name="master-db" host="n1" value="10"\n'],
    ["attrd_updater -n new -Q -N n2", 'name="new" host="n2" value=""\n'],
    [
      "attrd_updater -n master-db -QA",
      'name="master-db" host="n1" value="10"\nname="master-db" host="n2" value="20"\n',
    ],
  ] as const)
    assert.equal(out(line), expected, line);
  for (const line of ["crm_attribute -l reboot -n old -G", "crm_attribute -n none -G", "attrd_updater -n none -Q"])
    assert.equal(run(line).code, 105, line);
});

test("transient attributes are set with their dampening, and redundant writes are skipped", () => {
  const attribute = { kind: "attribute", node: "n1", name: "master-db", dampeningMs: 0 };
  assert.deepEqual(run("crm_master -l reboot -v 7").effect, { ...attribute, value: "7" });
  assert.deepEqual(run("crm_attribute --promotion -D").effect, { ...attribute, value: null });
  assert.deepEqual(run("crm_master -l reboot -v 10"), { code: 0 });
  const ping = { ...attribute, node: "n2", name: "pingd", value: "100", dampeningMs: 5000 };
  assert.deepEqual(run("attrd_updater -n pingd -N n2 -B 100 -d 5s").effect, ping);
});

test("permanent changes go into the configuration, in the agent's own set if it has one", () => {
  const after = (line: string) => {
    const { effect } = run(line);
    assert.ok(effect?.kind === "change", line);
    const changed = applyEdits(facts.cib, effect.edits);
    assert.ok(changed.ok, line);
    return { ...facts, cib: changed.cib };
  };
  const replicated = after("crm_attribute --type crm_config --name db_REPL_INFO -s replication -v 'n1|5'");
  assert.equal(run("crm_attribute --type crm_config -n db_REPL_INFO -Gq", replicated).out, "n1|5\n");
  assert.match(
    run("cibadmin -Q -o crm_config", replicated).out ?? "",
    /<cluster_property_set id="replication">\s*<nvpair/,
  );
  const placed = after("crm_attribute -N n2 -l forever -n place -v right");
  assert.equal(run("crm_attribute -N n2 -n place -Gq", placed).out, "right\n");
  const sized = after("crm_resource -r db -z -p cpu -v 4");
  assert.equal(run("crm_resource -Q -r db -z -g cpu", sized).out, "4\n");
  after("crm_resource -B -r db -N n1 -Q");
});

test("nodes are listed in the form that agents count and compare", () => {
  for (const [line, expected] of [
    ["crm_node -n", "n1\n"],
    ["crm_node -i", "1\n"],
    ["crm_node -l", "1 n1 member\n2 n2 member\n3 n3 lost\n"],
    ["crm_node -l -p", "n1 n2 \n"],
    ["crm_node -q", "1\n"],
    ["pacemakerd -$", "Pacemaker 2.1.5\n"],
    ["crm_resource -r db -W", "resource db is running on: n1 Promoted\nresource db is running on: n2\n"],
    ["crm_resource -g port", "5432\n"],
  ] as const)
    assert.equal(out(line), expected, line);
});

test("agents find the promoted instance and the nodes in the lines of crm_mon", () => {
  for (const format of ["-1 --output-as=xml", "-1X", "-r --as-xml"]) {
    const text = out(`crm_mon ${format}`) ?? "";
    const promoted = text
      .split("\n")
      .filter((line) =>
        /resource.*id="db".* role="(Promoted|Master)".* active="true".* orphaned="false".* failed="false"/i.test(line),
      );
    assert.equal(promoted.length, 1, text);
    assert.equal(parseXml(text).children.find(({ name }) => name === "nodes")?.children.length, 3 - 1);
  }
  assert.equal(run("crm_mon -1").code, 64);
});

test("the CIB is searched by simple paths", () => {
  const path = "//node_state[@crmd='online']//nvpair[@name='master-db']";
  assert.equal(
    [
      ...(runTool({ name: "cibadmin", words: ["-Q", "--xpath", path], resource: undefined }, facts).out ?? "").matchAll(
        /value="\d+"/g,
      ),
    ].length,
    2,
  );
  const find = (xpath: string) =>
    runTool({ name: "cibadmin", words: ["-Q", `--xpath=${xpath}`], resource: undefined }, facts);
  assert.match(find('/cib/configuration/nodes/node[@uname="n2"]').out ?? "", /^<node id="2" uname="n2"\/>/);
  assert.equal(find("//nvpair[@name='none']").code, 105);
  assert.equal(find("//nvpair[position()=1]").code, 64);
});

test("unsupported requests are refused", () => {
  for (const line of [
    "crm_resource --list-operations",
    "cibadmin -R",
    "crm_attribute -t tickets -n a",
    "crm_mon -d",
    "crm_simulate -Ls",
  ])
    assert.equal(run(line).code, 64, line);
  assert.equal(run("crm_attribute -N nobody -n a -v 1").code, 105);
});
