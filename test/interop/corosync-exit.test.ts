// Tests that a node on Corosync always exits with its own exit code. The daemon is flooded with messages, so the
// network thread is nearly always inside the native library.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "../lab/cluster.ts";
import { requires } from "../lab/requires.ts";
import { COROSYNC, CorosyncRing, machinesOf } from "../lab/testbed.ts";
import { Client } from "./corosync-daemons.ts";

/** How often the node is started and terminated. */
const ENDS = 8;
/** The flood takes all the CPU time that it can get, so it begins only this long before each end. */
const FLOOD_MS = 300;
/** Immediate exit on SIGINT or SIGTERM, or a clean exit if the node finished before the second signal. */
const EXITS: readonly (number | string)[] = [130, 143, 0];

test(`a node that ends ${ENDS} times while messages pour in never crashes`, {
  skip: requires(...COROSYNC),
}, async (t) => {
  const lab = new CorosyncRing(2, "--no-pacemaker", "--transport", "udpu");
  const config = { transport: { name: "corosync" }, detectionTimeoutMs: 10_000 };
  const machines = machinesOf(lab);
  const cluster = await Cluster.create(t, { nodes: 1, machines, config });
  const stranger = new Client(lab.enter("n2"));
  t.after(() => {
    stranger.end();
    lab.remove();
  });
  const [node] = cluster.nodes;
  assert.ok(node);
  await stranger.ask({ type: "join", group: "systole/cluster" }, "joined");

  for (let count = 1; count <= ENDS; count += 1) {
    cluster.start(node);
    await cluster.together(node);

    // Keep 50 messages in flight. The answer "here" shows that the flood has begun.
    stranger.send({ type: "pour", messages: 50 });
    await stranger.ask({ type: "call" }, "here");
    await sleep(FLOOD_MS);

    // The second signal terminates the node immediately, like a fatal error.
    cluster.signal(node, "SIGINT");
    cluster.signal(node, "SIGTERM");
    const end = await cluster.ended(node);
    assert.ok(EXITS.includes(end), `${end} at end ${count}\n${cluster.log(node)}`);

    stranger.send({ type: "pour", messages: 0 });
    await cluster.until("its last report is forgotten", () => cluster.status(node) === undefined || undefined);
  }
});
