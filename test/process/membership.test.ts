// Tests membership with three real processes: they agree on view and quorum state, detect a killed node, and readmit a suspended one.

import assert from "node:assert/strict";
import { test } from "node:test";
import type { StatusReport } from "../../runtime/protocol/control/schema.ts";
import { DEADLINE_MS, makeNodes, members, statusWhen } from "./cluster.ts";

const DETECTION_MS = 1_000;

const settled = (names: readonly string[]) => (status: StatusReport) =>
  status.standing?.established === true && status.standing.primary && String(members(status)) === String(names);

test("three processes agree on a view, detect a killed node, and readmit a suspended one", {
  timeout: 3 * DEADLINE_MS,
}, async (t) => {
  const nodes = await makeNodes(t, 3);
  for (const node of nodes) void node.start({ detectionTimeoutMs: DETECTION_MS });
  const clients = await Promise.all(nodes.map((node) => node.connect()));
  t.after(() => {
    for (const client of clients) client.close();
  });
  const [one, two, three] = clients;
  assert.ok(one && two && three);

  const statuses = await Promise.all(
    clients.map((client) => statusWhen(client, settled(["n1", "n2", "n3"]), "three members")),
  );
  for (const status of statuses) assert.deepEqual(status.standing, statuses[0]?.standing);

  nodes[2]?.child?.kill("SIGKILL");
  const [after] = await Promise.all(
    [one, two].map((client) => statusWhen(client, settled(["n1", "n2"]), "two members")),
  );
  assert.deepEqual(
    after?.standing?.view.departures.map(({ id, cause }) => [id, cause]),
    [[3, "silent"]],
  );
  assert.match(await three.closed, /ended the connection/);

  nodes[1]?.child?.kill("SIGSTOP");
  await statusWhen(one, (status) => String(members(status)) === "n1", "one member");
  nodes[1]?.child?.kill("SIGCONT");
  // Right after it continues, n2 still reports the view from before the stop, which has the same members.
  const { standing } = await statusWhen(one, settled(["n1", "n2"]), "two again");
  const hasRejoined = (status: StatusReport) =>
    settled(["n1", "n2"])(status) &&
    (status.standing?.view.id.number ?? 0) >= (standing?.view.id.number ?? Number.NaN) &&
    status.heldSinceMs === undefined;
  await statusWhen(two, hasRejoined, "n2 is in the new view and no longer held");
  const events = (await two.call("subscribe", { recent: 500 })).events;
  assert.ok(
    events.some((event) => event.code === "slept"),
    events.map((event) => event.text).join("\n"),
  );
});

test("a second node in the same directory, or on the same port, is refused by name", {
  timeout: 2 * DEADLINE_MS,
}, async (t) => {
  const [node] = await makeNodes(t, 3);
  assert.ok(node);
  void node.start();
  const client = await node.connect();
  const { pid } = client.hello;
  client.close();
  const again = await node.start();
  assert.equal(again.code, 75);
  assert.match(again.stderr, new RegExp(`A node runs already in .*: process ${pid}, started 20`));
  const elsewhere = await node.start({
    stateDirectory: `${node.directory}/other`,
    socket: `${node.directory}/other.sock`,
  });
  assert.equal(elsewhere.code, 75);
  assert.match(elsewhere.stderr, new RegExp(`EADDRINUSE.*node \\(process ${pid}\\)`));
  assert.equal(elsewhere.stderr.trim().split("\n").length, 1);
});

test("a wrong key and a foreign cluster on the port are distinguished and reported", {
  timeout: 2 * DEADLINE_MS,
}, async (t) => {
  const nodes = await makeNodes(t, 3);
  const [one, two, three] = nodes;
  assert.ok(one && two && three);
  const { createKeyFile } = await import("../../runtime/node/config/key.ts");
  createKeyFile(`${two.directory}/other.key`);
  void one.start();
  void two.start({ keyFile: `${two.directory}/other.key` });
  void three.start({ cluster: "stranger" });
  const client = await one.connect();
  t.after(() => client.close());
  const drops = (status: StatusReport) => status.transport.peers.map((peer) => Object.keys(peer.dropped));
  const both = (status: StatusReport) => String(drops(status)) === "wrong-key,foreign-cluster";
  const status = await statusWhen(client, both, "both strangers seen");
  const [keyWords = "", clusterWords = ""] = status.transport.peers.map((peer) => peer.lastDrop ?? "");
  assert.match(keyWords, /n2.*uses another cluster key.*Copy the key file/);
  assert.match(clusterWords, /n3.*belongs to another cluster than "test"/);
  assert.deepEqual(members(status), ["n1"]);
});
