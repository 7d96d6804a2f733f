// Tests two-node clusters. A node that starts alone waits and reports why. A dead node is fenced by the survivor, which
// takes over. Without fencing, a node that was suspended does not act on stale state.

import assert from "node:assert/strict";
import { test } from "node:test";
import { Cluster, configuration, dummy, processesOf } from "../lab/cluster.ts";

test("two nodes: a lone node waits; a dead one is fenced, its services fail over, and it rejoins", async (t) => {
  const cluster = await Cluster.create(t, { nodes: 2, losesNodes: true, config: { quorum: { twoNode: true } } });
  const [one, two] = cluster.nodes;
  assert.ok(one && two);
  cluster.start(one);
  const waiting = await cluster.until("the first node waits", () => {
    const status = cluster.status(one);
    return status?.quorum.established === true ? status : undefined;
  });
  assert.equal(waiting.quorum.quorate, false);
  const reason = /n1 started and is waiting for n2\./;
  assert.match((await cluster.systole(one, "status")).out, reason);
  const refused = await cluster.systole(one, "property", "set", "no-quorum-policy", "stop");
  assert.equal(refused.code, 1);
  assert.match(refused.err, reason);
  cluster.start(two);
  await cluster.together(one, two);
  const prefer = `<rsc_location id="prefer" rsc="app" node="n2" score="50"/>`;
  await cluster.give(one, configuration(cluster, { constraints: prefer }));
  await cluster.runs(one, "app", (on) => on === "n2");

  const since = cluster.watch.events.length;
  cluster.signal(two, "SIGKILL");
  const fenced = await cluster.event("n2 fenced", since, (event) => event.code === "fenced");
  const started = await cluster.event(
    "app elsewhere",
    since,
    (event) => event.code === "start-done" && event.resource === "app",
  );
  assert.deepEqual([fenced.node, started.node], ["n2", "n1"]);
  assert.ok(fenced.epochMs <= started.epochMs);
  assert.deepEqual(await processesOf(cluster, two, "sleep"), []);
  const alone = await cluster.systole(one, "property", "set", "batch-limit", "7");
  assert.equal(alone.code, 0, alone.err);

  cluster.start(two);
  await cluster.together(one, two);
  await cluster.runs(one, "app", (on) => on === "n2");
  assert.equal((await cluster.systole(two, "property", "get", "batch-limit")).out, "7\n");
});

test("without fencing: a node that was suspended does not act on stale state", async (t) => {
  const cluster = await Cluster.create(t, { losesNodes: true });
  const [one, two, three] = cluster.nodes;
  assert.ok(one && two && three);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(one, two, three);
  const coordinator = cluster.status(one)?.coordinator ?? "n1";
  const sleeper = cluster.node(coordinator);
  const awake = cluster.nodes.filter((node) => node !== sleeper);
  const [first] = awake;
  assert.ok(first);
  const prefer = `<rsc_location id="prefer" rsc="app" node="${sleeper.name}" score="50"/>`;
  await cluster.give(
    one,
    configuration(cluster, {
      fencing: "",
      options: { "stonith-enabled": "false" },
      constraints: prefer,
      resources: dummy("app"),
    }),
  );
  await cluster.runs(one, "app", (on) => on === sleeper.name);

  const since = cluster.watch.events.length;
  cluster.signal(sleeper, "SIGSTOP");
  await cluster.together(...awake);
  await cluster.runs(first, "app", (on) => on !== sleeper.name);
  cluster.signal(sleeper, "SIGCONT");
  await cluster.event("the node that slept says so", since, { code: "slept" });
  await cluster.together(one, two, three);
  await cluster.runs(first, "app", (on) => on === sleeper.name);
  const events = cluster.watch.events.slice(since);
  assert.ok(
    events.some((event) => event.code === "peer-silent" && event.text.startsWith(`${sleeper.name} `)),
    "nodes are called by their names",
  );
  const running = await Promise.all(cluster.nodes.map((node) => processesOf(cluster, node, "sleep")));
  assert.equal(running.flat().length, 1, "app runs once");
});
