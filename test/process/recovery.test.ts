// Tests a restore with a late node, and a recovery with new disks, while a client keeps changing the configuration.

import assert from "node:assert/strict";
import { readdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { queryCib } from "../../runtime/client/session.ts";
import { elementAt } from "../../runtime/kernel/cib/version.ts";
import { propertyPath } from "../../runtime/model/cib/sections.ts";
import { votersText } from "../../runtime/services/controller/voters.ts";
import { Client } from "../lab/client.ts";
import { Cluster, type ClusterNode, configuration } from "../lab/cluster.ts";

const pathOf = (number: number) => propertyPath("writes", `write-${number}`);

/** A client that keeps adding properties through this node, and records which writes were acknowledged. */
function writeThrough(cluster: Cluster, node: ClusterNode): Client {
  const write = async (number: number) => {
    const id = `write-${number}`;
    const edits = [{ edit: "set", path: pathOf(number), attributes: { name: id, value: "1" } } as const];
    const change = { id, edits, who: "client", why: id };
    const { outcome } = await cluster.client(node).call("cib-change", { change, force: true });
    return outcome === "done" ? id : undefined;
  };
  return new Client([{ request: (number) => write(number).catch(() => undefined) }], { pauseMs: 500 });
}

async function mustRun(cluster: Cluster, node: ClusterNode | undefined, ...words: string[]): Promise<void> {
  const { code, err } = await cluster.systole(node, ...words);
  assert.equal(code, 0, err);
}

async function powerOff(cluster: Cluster, ...nodes: ClusterNode[]): Promise<void> {
  await Promise.all(nodes.map((node) => cluster.powerOff(node)));
  for (const node of nodes) await cluster.ended(node);
}

function loseDisk(node: ClusterNode): void {
  rmSync(join(node.directory, "state"), { recursive: true });
}

test("no change is lost that a restored or recovered cluster has acknowledged", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [n1, n2, n3] = cluster.nodes;
  assert.ok(n1 && n2 && n3);
  /** Waits until n1 has these voters, each written as ID:VOTES. */
  const hasVoters = (voters: string) =>
    cluster.until(`the voters ${voters}`, (reports) =>
      reports.find(({ node, report }) => node.id === n1.id && votersText(report.cib) === voters),
    );
  await cluster.startAll();
  await cluster.give(n1, configuration(cluster));
  const file = join(cluster.directory, "cluster.backup");
  await mustRun(cluster, n1, "backup", file);
  await mustRun(cluster, n1, "property", "set", "batch-limit", "7");

  await powerOff(cluster, n1, n2, n3);
  for (const node of [n1, n2]) {
    loseDisk(node);
    await mustRun(cluster, undefined, "restore", file, node.configPath);
    cluster.start(node);
  }
  await cluster.together(n1, n2);
  await mustRun(cluster, n1, "fence", "confirm", "n3", "--yes");
  const client = writeThrough(cluster, n1);
  t.after(() => client.stop());
  await client.served();

  cluster.start(n3);
  await cluster.together(n1, n2, n3);
  assert.ok(readdirSync(join(n3.directory, "state", "cib")).some((name) => name.startsWith("discarded-")));

  await powerOff(cluster, n2, n3);
  await cluster.until("n1 is alone", () => cluster.status(n1)?.quorum.votes === 1 || undefined);
  for (const { name } of [n2, n3]) await mustRun(cluster, n1, "fence", "confirm", name, "--yes");
  await mustRun(cluster, n1, "cib", "recover", "--accept-loss");
  await hasVoters("1:1");
  await client.served();

  for (const node of [n2, n3]) {
    loseDisk(node);
    cluster.start(node);
  }
  await hasVoters("1:1 2:1 3:1");
  await powerOff(cluster, n1);
  await cluster.together(n2, n3);
  await client.stop();
  await cluster.runs(n2, "app", (on) => on !== n1.name);

  const { cib } = await queryCib(cluster.client(n2));
  assert.deepEqual(
    client.acknowledged.filter(({ number }) => elementAt(cib, pathOf(number)) === undefined),
    [],
  );
});
