// A configuration file neither exports nor changes state that agents and the cluster write.

import assert from "node:assert/strict";
import { test } from "node:test";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { diffElements } from "../../../../runtime/kernel/cib/diff.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element, element } from "../../../../runtime/kernel/cib/element.ts";
import { type Agents, configurationOf } from "../../../../runtime/model/as-code/build.ts";
import { describeConfiguration } from "../../../../runtime/model/as-code/describe.ts";
import { fileText } from "../../../../runtime/model/as-code/text.ts";
import { nodeAttributeEdits } from "../../../../runtime/model/edits/cluster.ts";
import { holdEdits } from "../../../../runtime/model/edits/cluster-stop.ts";
import { defaultEdits, metaEdits } from "../../../../runtime/model/edits/meta.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";
import type { ToolContext } from "../../../../runtime/pacemaker-tools/context.ts";
import { loadTool } from "../../../../runtime/pacemaker-tools/tools.ts";
import { evaluate } from "./evaluate.ts";

const CIB = parseXml(`<cib epoch="1" num_updates="0" admin_epoch="0"><configuration>
<crm_config><cluster_property_set id="cib-bootstrap-options"><nvpair id="o1" name="startup-fencing" value="true"/></cluster_property_set></crm_config>
<nodes><node id="1" uname="n1"><instance_attributes id="a"><nvpair id="a1" name="rack" value="left"/><nvpair id="a2" name="current" value="yes"/></instance_attributes></node><node id="2" uname="n2"/></nodes>
<resources><primitive id="db" class="ocf" provider="lab" type="db"><instance_attributes id="i"><nvpair id="i1" name="port" value="1"/></instance_attributes>
<operations><op id="db-stop" name="stop" interval="0s" timeout="90s"/></operations></primitive></resources>
<constraints/></configuration><status/></cib>`);

const agents: Agents = () => ({ timeouts: { stop: "90s" } });
const exported = (cib: Element): string => fileText(describeConfiguration(cib, agents), []);

function edited(cib: Element, result: EditResult | Pick<Exclude<EditResult, { refused: string }>, "edits">): Element {
  assert.ok("edits" in result);
  const next = applyEdits(cib, result.edits);
  assert.ok(next.ok);
  assert.deepEqual(
    validateCib(next.cib).filter(({ severity }) => severity === "error"),
    [],
  );
  return next.cib;
}

/** The CIB after an agent on n1 has called these tools. */
async function after(cib: Element, ...lines: string[]): Promise<Element> {
  let now = cib;
  const context: ToolContext = {
    resource: "db",
    cib: { isLive: true, read: async () => now, change: async (edit) => (now = edited(now, edit(now))) },
    print: () => {},
    printError: assert.fail,
    localNode: async () => ({
      name: "n1",
      nodes: [],
      quorate: true,
      report: () => assert.fail("no report"),
      pendingAttribute: () => undefined,
      setAttribute: () => assert.fail("not transient"),
    }),
    process: () => assert.fail("no process"),
  };
  for (const line of lines) {
    const [name = "", ...args] = line.split(" ");
    const before = now;
    assert.equal(await (await loadTool(name))(name, args).run(context), 0, line);
    assert.notDeepEqual(now, before, line);
  }
  return now;
}

/** What applying the file would do: the number of changes, and the values of the file that are ignored. */
function planOf(file: string, cib: Element): { changeCount: number; ignored: readonly string[] } {
  const { configuration, ignored } = configurationOf(evaluate(file), cib, agents);
  const running = childNamed(cib, "configuration") ?? element("configuration");
  return { changeCount: diffElements(running, configuration).length, ignored };
}

const SAME = { changeCount: 0, ignored: [] };

for (const line of [
  "crm_attribute -l forever -n fresh -v",
  "crm_attribute -N n2 -z -n cpu -v",
  "crm_attribute --type crm_config -n position -v",
  "crm_attribute --type crm_config -n position -s replication -v",
  "crm_resource -z -p cpu -v",
  "crm_resource -p position -v",
]) {
  test(`is neither exported nor drift: ${line}`, async () => {
    for (const cib of [await after(CIB, `${line} 1`), await after(CIB, `${line} 1`, `${line} 2`)]) {
      assert.equal(exported(cib), exported(CIB));
      assert.deepEqual(planOf(exported(CIB), cib), SAME);
    }
  });
}

test("a value in the file is ignored once an agent has changed it, or has moved it to another node", async () => {
  const ignoring = { changeCount: 0, ignored: ["current of n1"] };
  const changed = await after(CIB, "crm_attribute -l forever -n current -v no");
  assert.deepEqual(planOf(exported(CIB), changed), ignoring);
  assert.deepEqual(
    planOf(exported(CIB), edited(changed, nodeAttributeEdits(changed, "n1", "current", "manual"))),
    ignoring,
  );
  const moved = await after(CIB, "crm_attribute -l forever -n current -D", "crm_attribute -N n2 -n current -v yes");
  assert.deepEqual(planOf(exported(CIB), moved), ignoring);
});

test("what the administrator has configured is still drift", async () => {
  for (const cib of [
    edited(CIB, nodeAttributeEdits(CIB, "n1", "rack", "right")),
    await after(CIB, "crm_resource -p port -v 2"),
    await after(CIB, "crm_attribute --type crm_config -n startup-fencing -v false"),
  ])
    assert.deepEqual(planOf(exported(CIB), cib), { changeCount: 1, ignored: [] });
});

test("a file of an earlier release brings back neither an agent's value nor the time of a restart", () => {
  const file = `import { cluster, element, resource } from "systole/config";
export default cluster({
  properties: { "startup-fencing": true },
  nodes: { n1: { attributes: { rack: "left", "db-data-status": "LATEST" } }, n2: { attributes: { "db-data-status": "LATEST" } } },
  resources: [resource("db", "ocf:lab:db", { port: "1" }, { monitor: false,
    more: [element("meta_attributes", {}, [element("nvpair", { name: "systole-restarted", value: "then" })])] })],
  more: [element("crm_config", {}, [element("cluster_property_set", {}, [element("nvpair", { name: "db_REPL_INFO", value: "n1|4" })])])],
});`;
  const unmarked = edited(CIB, nodeAttributeEdits(CIB, "n1", "db-data-status", "DISCONNECT"));
  const restarted = edited(unmarked, metaEdits(unmarked, "db", [["systole-restarted", "now"]]));
  const ignored = ["db_REPL_INFO of the cluster", "db-data-status of n1", "db-data-status of n2"];
  assert.deepEqual(planOf(file, restarted), { changeCount: 0, ignored });
  assert.equal(exported(restarted), exported(CIB));
});

test("a property that a cluster stop has set aside is exported, and is no drift", () => {
  const held = edited(CIB, holdEdits(CIB, false));
  assert.equal(exported(held), exported(CIB));
  assert.deepEqual(planOf(exported(CIB), held), SAME);
});

test("a default timeout overrides the agent's advice for a new resource, and leaves the timeouts of an existing one", () => {
  const cib = edited(CIB, defaultEdits(CIB, "operations", "timeout", "30s"));
  const explicit = 'timeouts: { stop: "90s" }';
  assert.ok(exported(cib).includes(explicit));
  // As earlier releases exported it.
  const file = exported(cib).replace(explicit, "timeouts: {}");
  assert.deepEqual(planOf(file, cib), SAME);
  const renamed = configurationOf(evaluate(file.replace('"db"', '"other"')), cib, agents).configuration;
  assert.doesNotMatch(JSON.stringify(childNamed(renamed, "resources")), /"timeout"/);
});

test("a timeout of the user that equals the advice is exported, and an advised one is not", () => {
  assert.match(exported(CIB), /timeouts: \{ stop: "90s" \}/);
  const advised = parseXml(formatXml(CIB).replace("db-stop", "db-stop-advised-90s"));
  assert.doesNotMatch(exported(advised), /90s/);
});
