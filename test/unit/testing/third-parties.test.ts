// Scenarios with external parties: alert recipients, arbiters, and the watchdogs of nodes without a power switch.

import assert from "node:assert/strict";
import { test } from "node:test";
import { createFakeWorld, type FakeWorld } from "systole/sdk/testing";
import { type ClusterSetup, testCluster } from "systole/testing";
import dummy from "../../../plugins/agents/dummy.ts";
import { loadAsNode } from "../../../sdk/testing/conformance/load.ts";
import sinkSource from "../../../templates/alert/example-alert.ts";
import arbiterSource from "../../../templates/arbiter/example-arbiter.ts";
import faultyArbiter, { setup } from "../../conformance/planted/arbiters/compares-by-itself.ts";

// Only in their bundles does the standard `fetch` reach the fake world.
const { plugin: sink } = await loadAsNode(sinkSource, sinkSource.spec.deliver);
const { plugin: arbiter } = await loadAsNode(arbiterSource, arbiterSource.spec.read);

const SEEDS = [1, 2, 3, 4, 5];
const web = { agent: dummy, prefers: "n1" };

const chat = { url: "https://127.0.0.1:8443/rooms/operators", token: "secret" };

/** A chat service that fails the first `failures` requests. */
function chatWith(lines: string[], failures = 0): () => FakeWorld {
  let left = failures;
  const answer = ({ body = "" }: { readonly body?: string }) => {
    left -= 1;
    if (left >= 0) return { status: 503 };
    lines.push(body);
    return {};
  };
  return () => createFakeWorld({ urls: { [chat.url]: answer } });
}

test("when a node dies, the alert is delivered once, even if the chat was down", async () => {
  for (const seed of SEEDS) {
    const lines: string[] = [];
    const alerts = { chat: { sink, parameters: chat, world: chatWith(lines, seed) } };
    const cluster = await testCluster({ seed, resources: { web }, alerts });
    cluster.kill("n1");
    await cluster.settle();
    const lost = lines.filter((line) => /^URGENT .*n1/.test(line));
    assert.equal(lost.length, 1, cluster.log.join("\n"));
    assert.match(cluster.log.join("\n"), / notifies chat: .*n1.*\(failed: The chat answered 503/);
  }
});

const register = { url: "https://127.0.0.1:8501/v1/kv/systole/shop", token: "secret" };

/** Consul with one key. `compares`: whether it checks the index that a write names. */
function consul(compares = true): FakeWorld {
  let index = 0;
  let value = "";
  const put =
    (expected: number) =>
    ({ body = "" }) => {
      const fits = !compares || expected === index;
      if (fits) {
        index += 1;
        value = body;
      }
      return { text: `${fits}` };
    };
  const read = () =>
    index === 0
      ? { status: 404 }
      : { text: JSON.stringify([{ ModifyIndex: index, Value: Buffer.from(value).toString("base64") }]) };
  const changes = Array.from({ length: 100 }, (_, expected) => [`${register.url}?cas=${expected}`, put(expected)]);
  return createFakeWorld({ urls: { [`${register.url}?consistent`]: read, ...Object.fromEntries(changes) } });
}

const twoPartitions = (seed: number, world = consul): ClusterSetup => ({
  nodes: 2,
  seed,
  resources: { web },
  arbiter: { arbiter, parameters: register, world },
});

test("of two partitions, only the one with the arbiter's vote continues", async () => {
  for (const seed of SEEDS) {
    const cluster = await testCluster(twoPartitions(seed));
    cluster.isolate("n1");
    await cluster.settle();
    const on = cluster.nodes.filter((node) => cluster.isOn(node));
    assert.equal(on.length, 1, cluster.log.join("\n"));
    assert.equal(cluster.where("web"), on[0]);
  }
});

test("an arbiter that votes for both partitions causes a split brain, which is detected", async () => {
  // Both nodes ask the arbiter at the same moment only if they run the same number of services.
  const resources = { web, shop: { agent: dummy, prefers: "n2" } };
  const runScenario = async (seed: number): Promise<void> => {
    const bad = { arbiter: faultyArbiter, ...setup };
    const cluster = await testCluster({ ...twoPartitions(seed), resources, arbiter: bad, fencing: "watchdog" });
    cluster.isolate("n1");
    await cluster.settle();
  };
  const ends = await Promise.allSettled(SEEDS.map(runScenario));
  const errors = ends.flatMap((end) => (end.status === "rejected" ? [String(end.reason)] : []));
  assert.notEqual(errors.length, 0);
  for (const error of errors) assert.match(error, /^Error: (web|shop) is active on n1 and n2\.\n/);
  for (const seed of SEEDS) {
    // With a correct arbiter, the same scenario has no split brain.
    const cluster = await testCluster({ ...twoPartitions(seed), resources, fencing: "watchdog" });
    cluster.isolate("n1");
    await cluster.settle();
  }
});

test("a node without a power switch resets itself; its services wait until that is certain", async () => {
  for (const seed of SEEDS) {
    const cluster = await testCluster({ seed, resources: { web }, fencing: "watchdog" });
    cluster.freeze("n1");
    await cluster.advance(4_000);
    assert.deepEqual(cluster.roles("web"), { n1: "running" }, "the others know that it is lost, and wait");
    await cluster.settle();
    const log = cluster.log.join("\n");
    assert.match(log, /n1 is powered off, by its watchdog\n[\s\S]* web runs on n[23] /);
    assert.match(cluster.where("web") ?? "", /^n[23]$/);
  }
});

test("the same seed gives the same log with all of them", async () => {
  const runScenario = async () => {
    const alerts = { chat: { sink, parameters: chat, world: chatWith([]) } };
    const cluster = await testCluster({ ...twoPartitions(7), alerts, fencing: "watchdog" });
    cluster.isolate("n2");
    await cluster.settle();
    return cluster.log;
  };
  assert.deepEqual(await runScenario(), await runScenario());
});
