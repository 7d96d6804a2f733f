// Kills the coordinator while its operations are running on other nodes. Its successor must fence it and take over the
// pending operations, so that finally nothing is pending and the status is accurate.

import assert from "node:assert/strict";
import { test } from "node:test";
import { type Element, element } from "../../runtime/kernel/cib/element.ts";
import { activeResources } from "../../runtime/services/controller/status/history.ts";
import { Cluster, type ClusterNode, configuration, dummy, pairs, processesOf } from "../lab/cluster.ts";

const DELAY = `<instance_attributes id="app-parameters">${pairs("app", { delay: "2s" })}</instance_attributes>`;

async function statusSection(cluster: Cluster, node: ClusterNode): Promise<Element> {
  return (await cluster.client(node).call("cib-query", { section: "status" })).element;
}

for (const operation of ["start", "stop"] as const) {
  test(`the coordinator dies while a ${operation} that it asked for is under way`, async (t) => {
    const cluster = await Cluster.create(t, { losesNodes: true });
    const [one, two, three] = cluster.nodes;
    assert.ok(one && two && three);
    for (const node of cluster.nodes) cluster.start(node);
    await cluster.together(one, two, three);
    const coordinator = cluster.node(
      await cluster.until("a coordinator", ([first]) => {
        const id = first?.report.standing?.coordinator;
        return cluster.nodes.find((node) => node.id === id)?.name;
      }),
    );
    const [survivor, other] = cluster.nodes.filter((node) => node !== coordinator);
    assert.ok(survivor && other);
    const prefer = `<rsc_location id="prefer" rsc="app" node="${survivor.name}" score="50"/>`;
    const since = cluster.watch.events.length;
    await cluster.give(survivor, configuration(cluster, { resources: dummy("app", "1s", DELAY), constraints: prefer }));
    await cluster.event("app starts", since, (event) => event.code === "start" && event.resource === "app");
    if (operation === "stop") {
      await cluster.runs(survivor, "app", (where) => where === survivor.name);
      const moved = prefer.replace(survivor.name, other.name);
      await cluster.give(
        survivor,
        configuration(cluster, { resources: dummy("app", "1s", DELAY), constraints: moved }),
      );
      await cluster.event("app stops", since, (event) => event.code === "stop" && event.resource === "app");
    }
    cluster.signal(coordinator, "SIGKILL");
    await cluster.together(survivor, other);
    const home = operation === "start" ? survivor : other;
    await cluster.runs(survivor, "app", (where) => where === home.name);
    await cluster.until("nothing is under way", (reports) => {
      const left = reports.filter(({ node }) => node !== coordinator);
      return left.every(({ report }) => report.operations.length === 0 && report.transition === undefined) || undefined;
    });
    assert.equal((await processesOf(cluster, home, "sleep infinity")).length, 1);
    const runs = await Promise.all(cluster.nodes.map((node) => processesOf(cluster, node, "sleep infinity")));
    assert.equal(runs.flat().length, 1, "it runs once");
    for (const node of [survivor, other]) {
      const status = await statusSection(cluster, node);

      // The status -1 marks a pending operation.
      assert.doesNotMatch(JSON.stringify(status), /"op-status":"-1"/);
      const cib = element("cib", {}, [status]);
      const active = cluster.nodes.filter(({ id }) => activeResources(cib, `${id}`).includes("app"));
      assert.deepEqual(active, [home], `the status as ${node.name} has it`);
    }
    const failures = cluster.watch.events.slice(since).filter((event) => /-failed$/.test(event.code));
    assert.deepEqual(failures, []);
  });
}
