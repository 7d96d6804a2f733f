// Tests membership with three real processes: they agree on view and quorum state, detect a killed node, and readmit a
// suspended one.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { type Connection, connectApi } from "../../runtime/client/connection.ts";
import { createKeyFile } from "../../runtime/node/config/key.ts";
import type { StatusReport } from "../../runtime/protocol/control/schema.ts";
import { Cluster, type ClusterNode, WAIT_MS } from "../lab/cluster.ts";

/** A healthy node on a busy machine can be silent for a second or two. */
const DETECTION_MS = 3_000;

/** The member names in a node's view. */
function members(status: StatusReport): string[] {
  const name = (id: number): string => status.nodes.find((node) => node.id === id)?.name ?? `${id}`;
  return status.standing?.view.members.map((member) => name(member.id)) ?? [];
}

/** Resolves with the node's first matching status. */
function statusWhen(cluster: Cluster, { id }: ClusterNode, matches: (status: StatusReport) => boolean, what: string) {
  return cluster.until(
    what,
    (reports) => reports.find(({ node, report }) => node.id === id && matches(report))?.report,
  );
}

const settled = (names: readonly string[]) => (status: StatusReport) =>
  status.standing?.established === true && status.standing.primary && String(members(status)) === String(names);

/** Asks for quorum again and again, until the node has lost a member. Resolves with the distinct answers. */
async function quorumAnswers(client: Connection): Promise<unknown[]> {
  const words = [Buffer.from("--quorum").toString("hex")];
  const answers = new Set<unknown>();

  for (let isSettled = false; !isSettled; ) {
    const [status, { out }] = await Promise.all([
      client.call("status", {}),
      client.call("cluster-tool", { name: "crm_node", words }),
    ]);
    answers.add(status.standing?.quorate).add(Buffer.from(out, "hex").toString());
    isSettled = settled(["n1", "n2"])(status);
    await sleep(1);
  }
  return [...answers];
}

test("three processes agree on a view, detect a killed node, and readmit a suspended one", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: DETECTION_MS } });
  await cluster.startAll();
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);

  const statuses = await Promise.all(
    cluster.nodes.map((node) => statusWhen(cluster, node, settled(["n1", "n2", "n3"]), "three members")),
  );
  for (const status of statuses) assert.deepEqual(status.standing, statuses[0]?.standing);

  const { closed } = cluster.client(three);
  cluster.signal(three, "SIGKILL");
  assert.deepEqual(await quorumAnswers(cluster.client(one)), [true, "1\n"], "the majority never lacks quorum");
  const [after] = await Promise.all(
    [one, two].map((node) => statusWhen(cluster, node, settled(["n1", "n2"]), "two members")),
  );
  assert.deepEqual(
    after?.standing?.view.departures.map(({ id, cause }) => [id, cause]),
    [[3, "silent"]],
  );
  assert.match(await closed, /closed the connection/);

  cluster.signal(two, "SIGSTOP");
  await statusWhen(cluster, one, (status) => String(members(status)) === "n1", "one member");
  cluster.signal(two, "SIGCONT");
  // Right after it continues, n2 still reports the view from before the stop, which has the same members.
  const { standing } = await statusWhen(cluster, one, settled(["n1", "n2"]), "two again");
  const hasRejoined = (status: StatusReport) =>
    settled(["n1", "n2"])(status) &&
    (status.standing?.view.id.number ?? 0) >= (standing?.view.id.number ?? Number.NaN) &&
    status.heldSinceMs === undefined;
  await statusWhen(cluster, two, hasRejoined, "n2 is in the new view and no longer held");
  const client = await connectApi(two.socketPath, { timeoutMs: WAIT_MS });
  t.after(() => client.close());
  const { events } = await client.call("subscribe", { recent: 500 });
  assert.ok(
    events.some((event) => event.code === "slept"),
    events.map((event) => event.text).join("\n"),
  );
});

test("a second node in the same directory, or on the same port, is refused by name", async (t) => {
  const cluster = await Cluster.create(t);
  const node = cluster.node("n1");
  cluster.start(node);
  const { pid } = await cluster.until("n1 answers", () => cluster.watch.client("n1")?.hello);

  const again = await cluster.systole(undefined, "node", node.configPath);
  assert.equal(again.code, 75);
  assert.match(again.err, new RegExp(`A node runs already in .*: process ${pid}, started 20`));

  cluster.configure(node, {
    stateDirectory: `${node.directory}/other`,
    socket: `${node.directory}/other.sock`,
  });
  const elsewhere = await cluster.systole(undefined, "node", node.configPath);
  assert.equal(elsewhere.code, 75);
  assert.match(elsewhere.err, new RegExp(`EADDRINUSE.*node \\(process ${pid}\\)`));
  assert.equal(elsewhere.err.trim().split("\n").length, 1);
});

test("a wrong key and a foreign cluster on the port are distinguished and reported", async (t) => {
  const cluster = await Cluster.create(t);
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  createKeyFile(`${two.directory}/other.key`);
  cluster.configure(two, { keyFile: `${two.directory}/other.key` });
  cluster.configure(three, { cluster: "stranger" });
  for (const node of cluster.nodes) cluster.start(node);

  const drops = (status: StatusReport) => status.transport.peers.map((peer) => Object.keys(peer.dropped));
  const hasBothDrops = (status: StatusReport) => String(drops(status)) === "wrong-key,foreign-cluster";
  const status = await statusWhen(cluster, one, hasBothDrops, "both strangers seen");
  const [keyWords = "", clusterWords = ""] = status.transport.peers.map((peer) => peer.lastDrop ?? "");
  assert.match(keyWords, /n2.*uses another cluster key.*Copy the key file/);
  assert.match(clusterWords, /n3.*belongs to another cluster than "lab"/);
  assert.deepEqual(members(status), ["n1"]);
});
