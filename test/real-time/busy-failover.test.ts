// A failover with default timeouts on an overloaded machine.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { killGroup } from "../../runtime/os/programs/child.ts";
import { Cluster, configuration } from "../lab/cluster.ts";
import { skip } from "./scheduling.ts";

const BUSY_LOOPS = 12;
/** Also ends the loops if this process is killed. */
const LIMIT_SECONDS = 80;
/**
 * Longer than the defaults of `mainSilenceMs` and `detectionTimeoutMs` together, so that a stalled node would be
 * evicted.
 */
const OBSERVATION_MS = 5_000;

test("a service fails over beside 12 busy loops, and no healthy node is evicted", {
  skip,
  timeout: LIMIT_SECONDS * 1_000,
}, async (t) => {
  const cluster = await Cluster.create(t, { defaultTimeouts: true });
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.together(...cluster.nodes);

  await cluster.give(cluster.node("n1"), configuration(cluster));
  const victim = cluster.node(await cluster.runs(cluster.node("n1"), "app"));
  const survivors = cluster.nodes.filter((node) => node !== victim);
  const firstEvent = cluster.watch.events.length;

  for (let loop = 0; loop < BUSY_LOOPS; loop += 1) {
    // Each in its own session: with autogroup scheduling, the loops of one session would count as one.
    const { pid } = spawn("timeout", [`${LIMIT_SECONDS}`, "sh", "-c", "while :; do :; done"], {
      stdio: "ignore",
      detached: true,
    });
    assert.ok(pid !== undefined);
    t.after(() => killGroup(pid, "SIGKILL"));
  }
  await sleep(OBSERVATION_MS);
  await cluster.together(...cluster.nodes);

  const crashMs = performance.now();
  cluster.signal(victim, "SIGKILL");
  for (const node of survivors) await cluster.runs(node, "app", (location) => location !== victim.name);
  t.diagnostic(`The failover took ${Math.round(performance.now() - crashMs)} ms.`);

  await cluster.together(...survivors);
  const events = cluster.watch.events.slice(firstEvent);
  for (const code of ["departed", "fenced"]) {
    const nodes = events.filter((event) => event.code === code).map((event) => event.node);
    assert.deepEqual(new Set(nodes), new Set([victim.name]), code);
  }
});
