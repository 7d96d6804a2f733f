// Checks that Pacemaker interprets our CIB as we do, by passing the CIB of a running cluster to Debian's crm_simulate.
// For an idle cluster it must plan nothing; after a node failure it must plan what Systole then does.

import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { DemoCluster } from "../../runtime/cli/demo/cluster.ts";
import { demoConfiguration } from "../../runtime/cli/demo/cluster-xml.ts";
import { change, settledCoordinator, settledWeb } from "../../runtime/cli/demo/operator.ts";
import { ClusterWatch } from "../../runtime/cli/demo/watch.ts";
import type { Connection } from "../../runtime/client/connection.ts";
import { formatXml, parseXml } from "../../runtime/formats/xml.ts";
import { childrenNamed, type Element } from "../../runtime/kernel/cib/element.ts";
import { nodeState } from "../../runtime/model/cib/status-section.ts";
import { findProcesses, signalProcess } from "../../runtime/os/processes/find.ts";
import { schedule } from "../../runtime/services/scheduler/schedule.ts";
import { eventually } from "../eventually.ts";

const PROGRAM = join(dirname(fileURLToPath(import.meta.url)), "../../dist/systole.mjs");
const WAIT_MS = 30_000;
const CHANGES = ["start", "stop", "promote", "demote"];

const installed = spawnSync("crm_simulate", ["--version"]).status === 0;
const skip = installed ? false : "crm_simulate is missing: install pacemaker-cli-utils";

/** All descendant elements with that name. */
function descendants(element: Element, name: string): Element[] {
  return [...childrenNamed(element, name), ...element.children.flatMap((child) => descendants(child, name))];
}

/** What crm_simulate would do: "start web n1", "stonith n2", sorted. */
function pacemakerPlans(cib: Element, directory: string): { actions: string[]; text: string } {
  const input = join(directory, "cib.xml");
  const graph = join(directory, "graph.xml");
  writeFileSync(input, formatXml(cib));
  const run = spawnSync("crm_simulate", ["--xml-file", input, "--run", "--save-graph", graph], {
    encoding: "utf8",
  });
  assert.equal(run.status, 0, `${run.stdout}${run.stderr}`);
  const plan = parseXml(readFileSync(graph, "utf8"));
  const ofActions = (name: string): Element[] =>
    descendants(plan, "action_set").flatMap((set) => childrenNamed(set, name));
  const operations = ofActions("rsc_op").map((action) => {
    const resource = childrenNamed(action, "primitive")[0]?.attributes["id"] ?? "";
    return { operation: action.attributes["operation"] ?? "", about: `${resource} ${action.attributes["on_node"]}` };
  });
  const fences = ofActions("crm_event").map((action) => {
    return { operation: action.attributes["operation"] ?? "", about: action.attributes["on_node"] ?? "" };
  });
  const actions = [...operations, ...fences].map(({ operation, about }) => `${operation} ${about}`);
  return { actions: [...new Set(actions)].sort(), text: `${run.stdout}${formatXml(plan)}` };
}

/** The CIB at a moment when Systole has no pending actions. */
async function idleCib(client: Connection): Promise<{ readonly element: Element }> {
  return await eventually(async () => {
    const queried = await client.call("cib-query", {});
    const plan = schedule(queried.element, { nowEpochSeconds: Math.floor(Date.now() / 1000), md5Hex });
    return plan.graph.synapses.length === 0 && queried;
  }, "the cluster is idle");
}

function md5Hex(text: string): string {
  return createHash("md5").update(text).digest("hex");
}

test("crm_simulate finds nothing to do in an idle cluster, and after a failure plans what Systole does", {
  skip,
}, async () => {
  const cluster = await DemoCluster.create({ program: PROGRAM, detectionTimeoutMs: 1_200 });
  const watch = new ClusterWatch(cluster.nodes);
  const power = join(cluster.directory, "power");
  mkdirSync(power);
  // The demo's configuration with a dummy fence device. In the mode "fail", a lost node stays unclean, so that
  // crm_simulate can be given the CIB before the recovery.
  const device = (mode: string): Element => {
    const text = demoConfiguration(cluster);
    const parameters = `<nvpair id="power-directory" name="directory" value="${power}"/><nvpair id="power-mode" name="mode" value="${mode}"/>`;
    return parseXml(
      text
        .replace('type="systole:process-power"', 'type="systole:dummy"')
        .replace(/<nvpair id="power-parameters-(marker|value)"[^>]*>/g, "")
        .replace(
          '<instance_attributes id="power-parameters">',
          `<instance_attributes id="power-parameters">${parameters}`,
        ),
    );
  };
  try {
    for (const node of cluster.nodes) cluster.start(node);
    const first = await watch.waitFor((reports) => settledCoordinator(reports, 3), WAIT_MS);
    const client = first && watch.client(first.node.name);
    assert.ok(first && client, "no view of all three");
    await change(client, [{ edit: "replace-configuration", element: device("fail") }], "begin");
    const settled = await watch.waitFor((reports) => settledWeb(reports, 3), WAIT_MS);
    assert.ok(settled, "not every resource ran");

    const idle = await idleCib(client);
    assert.deepEqual(pacemakerPlans(idle.element, cluster.directory).actions, [], "idle");

    const victim = cluster.nodes.find((node) => node.name === settled.web);
    assert.ok(victim && victim.name !== first.node.name, "web runs on another node than the coordinator");
    for (const identity of await findProcesses({ marker: `SYSTOLE_POWER_DOMAIN=${victim.directory}` })) {
      signalProcess(identity, "SIGKILL");
    }
    const refused = await watch.waitForEvent(
      (event) => event.code === "fence-failed" && event.node === victim.name,
      WAIT_MS,
    );
    assert.ok(refused, `the device did not refuse: ${watch.events.map((event) => event.text).join("\n")}`);
    // The coordinator fences without waiting for its own status updates.
    const failed = await eventually(async () => {
      const queried = await client.call("cib-query", {});
      return nodeState(queried.element, `${victim.id}`)?.attributes["in_ccm"] === "false" && queried;
    }, "the status has the loss");
    const plan = pacemakerPlans(failed.element, cluster.directory);
    assert.ok(plan.actions.includes(`stonith ${victim.name}`), plan.text);

    const before = watch.events.length;
    await change(client, [{ edit: "replace-configuration", element: device("ok") }], "repair the device");
    assert.ok(await watch.waitFor((reports) => settledWeb(reports, 2), WAIT_MS), "did not recover");
    const seen = watch.events.slice(before);
    const did = seen.flatMap((event) => {
      if (event.kind === "operation" && CHANGES.includes(event.code))
        return [`${event.code} ${event.resource} ${event.node}`];
      return event.code === "fenced" ? [`stonith ${event.node}`] : [];
    });
    const expected = plan.actions.filter((action) => [...CHANGES, "stonith"].includes(action.split(" ")[0] ?? ""));
    // The repaired device has changed parameters, so it is restarted too. That is not a consequence of the failure.
    const ofDevice = (action: string): boolean => action.split(" ")[1] === "power";
    assert.deepEqual(
      [...new Set(did)].filter((action) => !ofDevice(action)).sort(),
      expected.filter((action) => !ofDevice(action)),
    );
  } finally {
    watch.close();
    await cluster.dispose();
  }
});
