// Tests adding and removing nodes and rotating the key while the cluster keeps its services running.

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { keyFingerprint, readKeyFile } from "../../runtime/node/config/key.ts";
import type { Cluster, ClusterNode } from "../lab/cluster.ts";
import { mustRun, namesIn, threeOfFour } from "./three-of-four.ts";

type Machines = Awaited<ReturnType<typeof threeOfFour>>;

/** Asserts that nothing was fenced, restarted or lost since then. */
function assertUndisturbed(cluster: Cluster, since: number): void {
  const codes = ["node-unclean", "fenced", "fence-begins", "stop", "start"];
  assert.deepEqual(
    cluster.watch.events.slice(since).filter(({ code }) => codes.includes(code)),
    [],
  );
}

/** A node is added and another removed while a service keeps running. */
async function replacement({ cluster, one, two, three, four }: Machines): Promise<void> {
  const since = cluster.watch.events.length;
  const links: { links: { address: string }[] }[] = JSON.parse(readFileSync(four.configPath, "utf8")).nodes;
  const addresses = links[3]?.links.flatMap(({ address }) => ["--address", address]) ?? [];
  assert.match(
    await mustRun(cluster, two, "member", "add", "n4", ...addresses),
    /^n4 belongs to the cluster now, with the id 4/,
  );
  for (const node of [one, two, three]) assert.deepEqual(namesIn(node), ["n1", "n2", "n3", "n4"]);
  assert.match(await mustRun(cluster, one, "member", "list"), /n4 .*not here/);
  await mustRun(cluster, one, "member", "add", "n4", ...addresses);
  cluster.start(four);
  await cluster.together(one, two, three, four);

  const refused = await cluster.systole(one, "member", "remove", "n3");
  assert.match(refused.err, /n3 runs\. .* Nothing was changed/);
  cluster.signal(three, "SIGTERM");
  assert.equal(await cluster.ended(three), 0, cluster.log(three));
  await cluster.together(one, two, four);
  assert.match(await mustRun(cluster, one, "member", "remove", "n3"), /does not belong to the cluster any more/);
  for (const node of [one, two, four]) assert.deepEqual(namesIn(node), ["n1", "n2", "n4"]);
  assert.doesNotMatch(await mustRun(cluster, two, "member", "list"), /n3/);
  await cluster.until(
    "the status without n3",
    () => cluster.status(two)?.nodes.every(({ name }) => name !== "n3") || undefined,
  );
  assertUndisturbed(cluster, since);
}

/** The key is rotated while a service keeps running, also in a key file supplied by the administrator. */
async function keyRotation({ cluster, one, two, four }: Machines): Promise<void> {
  const since = cluster.watch.events.length;
  const fingerprints = () =>
    new Set([one, two, four].map((node) => keyFingerprint(readKeyFile(join(node.directory, "own.key")))));
  const [first] = fingerprints();
  assert.match(await mustRun(cluster, one, "key", "change"), /n1, n2, n4 have a new key/);
  const [second, ...others] = fingerprints();
  assert.deepEqual(others, []);
  assert.notEqual(second, first);

  await mustRun(cluster, one, "key", "new", join(cluster.directory, "brought.key"));
  const brought = keyFingerprint(readKeyFile(join(cluster.directory, "brought.key")));
  const change = () => cluster.systole(two, "key", "change", "--fingerprint", brought);
  assert.match((await change()).err, /n1: it has no file .*own\.key\.next/);
  for (const node of [one, two, four]) {
    const text = readFileSync(join(cluster.directory, "brought.key"));
    writeFileSync(join(node.directory, "own.key.next"), text, { mode: 0o600 });
  }
  assert.equal((await change()).code, 0);
  assert.deepEqual([...fingerprints()], [brought]);
  assertUndisturbed(cluster, since);
}

/** Nodes are added concurrently from three nodes, and a node whose services still run is not removed. */
async function concurrentAdditions({ cluster, one, two, four }: Machines): Promise<void> {
  const add = (by: ClusterNode, id: number) =>
    mustRun(cluster, by, "member", "add", `n${id}`, "--address", `127.30.0.${id}`, "--address", `127.40.0.${id}`);
  await Promise.all([add(one, 5), add(two, 6), add(four, 7)]);
  for (const node of [one, two, four]) assert.deepEqual(namesIn(node).sort(), ["n1", "n2", "n4", "n5", "n6", "n7"]);
  for (const name of ["n5", "n6", "n7"]) await mustRun(cluster, two, "member", "remove", name);

  const on = cluster.node(await cluster.runs(one, "app"));
  const others = [one, two, four].filter((node) => node !== on);
  const [other] = others;
  assert.ok(other);
  await mustRun(cluster, on, "stop", "--keep-services");
  await cluster.together(...others);
  assert.match((await cluster.systole(other, "member", "remove", on.name)).err, /but app may still run there/);
  assert.equal(await cluster.runs(other, "app"), on.name);
}

test("members and the key change while a service keeps running", async (t) => {
  const machines = await threeOfFour(t);
  const { cluster, one, two, four } = machines;

  await replacement(machines);
  await keyRotation(machines);

  // Two of three are a majority, so the votes have followed the node list.
  const since = cluster.watch.events.length;
  await cluster.powerOff(four);
  await cluster.event("n4 is fenced", since, { code: "fenced", node: "n4" });
  await cluster.runs(one, "app");

  // A restarted node has the new key.
  cluster.start(four);
  await cluster.together(one, two, four);

  await concurrentAdditions(machines);
});
