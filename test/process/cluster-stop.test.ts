// Tests a planned power outage with real nodes: one command stops the cluster, and one starts it.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { releaseVersion } from "../../runtime/os/version.ts";
import { Cluster, type CommandResult, configuration, dummy, PROGRAM } from "../lab/cluster.ts";
import { runCommand } from "./in-process.ts";

const SERVICES = ["a", "b", "c", "d"];

test("one command stops a cluster, and one starts it with the same placement", async (t) => {
  const cluster = await Cluster.create(t, { config: { detectionTimeoutMs: 5000 } });
  const [n1, n2, n3] = cluster.nodes;
  assert.ok(n1 && n2 && n3);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(n1, n2, n3);
  const resources = SERVICES.map((id) => dummy(id, "10s")).join("");
  await cluster.give(n1, configuration(cluster, { resources }));
  for (const id of SERVICES) await cluster.runs(n1, id);
  await runCommand(cluster, n1, "defaults", "set", "resource-stickiness", "100");

  // Make an uneven placement, which only stickiness keeps.
  for (const [id, node] of [
    ["a", "n3"],
    ["b", "n3"],
    ["c", "n2"],
    ["d", "n3"],
  ] as const) {
    for (const args of [
      ["move", id, node],
      ["clear", id],
    ]) {
      const { code, err }: CommandResult = await runCommand(cluster, n1, "resource", ...args);
      assert.equal(code, 0, err);
    }
  }
  assert.deepEqual(await Promise.all(SERVICES.map((id) => cluster.runs(n1, id))), ["n3", "n3", "n2", "n3"]);
  const versions = cluster.status(n2)?.nodes.map(({ version }) => version);
  assert.deepEqual(versions, [releaseVersion(), releaseVersion(), releaseVersion()]);
  const sinceEpochMs = Date.now();
  const refused = await cluster.systole(n2, "cluster", "stop");
  assert.match(refused.err, /no terminal to ask for confirmation, so nothing was stopped/);

  const stopped = await cluster.systole(n2, "cluster", "stop", "--yes", "--reason", "new power supply");
  assert.equal(stopped.code, 0, stopped.err);
  assert.match(stopped.out, /All services are stopped\. Now the nodes stop\.\nn2 has stopped/);
  assert.deepEqual(await Promise.all(cluster.nodes.map((node) => cluster.ended(node))), [0, 0, 0]);

  cluster.start(n3);
  cluster.start(n1);
  await cluster.together(n1, n3);
  const environment = { ...process.env, SYSTOLE_SOCKET: n3.socketPath };
  const starting = spawn(process.execPath, [PROGRAM, "cluster", "start"], { env: environment });
  const ended = once(starting, "close");
  const out = text(starting.stdout);
  const [output] = await once(starting.stderr, "data");
  assert.equal(
    `${output}`,
    "Waiting for n2. Start this node, or continue without: systole cluster start --without n2\n",
  );
  cluster.start(n2);
  assert.equal((await ended)[0], 0);
  assert.match(await out, /All 4 run now, on n2 and n3\.\n$/);
  const where = await Promise.all(SERVICES.map((id) => cluster.runs(n1, id)));
  assert.deepEqual(where, ["n3", "n3", "n2", "n3"]);
  await cluster.until("the places are forgotten", () =>
    cluster.status(n1)?.leftBehind.length === 0 ? true : undefined,
  );
  const texts = cluster.watch.events.filter(({ epochMs }) => epochMs >= sinceEpochMs).map((event) => event.text);
  assert.deepEqual(
    texts.filter((line) => /is moved|is being fenced/.test(line)),
    [],
  );
});
