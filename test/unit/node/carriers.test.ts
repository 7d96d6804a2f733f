// What a node publishes about the links of its virtual IPs, and when.

import assert from "node:assert/strict";
import { test } from "node:test";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { Carriers } from "../../../runtime/node/carriers.ts";
import { networkOf } from "../../../runtime/os/watch/network.ts";
import { RETRY_MS, source } from "../../../runtime/os/watch/source.ts";

const FOLLOWS = `<meta_attributes id="m"><nvpair id="m1" name="follow-carrier" value="true"/></meta_attributes>`;

function cibWith(meta, value) {
  const pair = value === null ? "" : `<nvpair id="p" name="systole-carrier-ip" value="${value}"/>`;
  return parseXml(`<cib><configuration><resources><primitive id="ip" class="ocf" provider="systole" type="ip-address">${meta}
    <instance_attributes id="i"><nvpair id="i1" name="address" value="192.0.2.10/24"/></instance_attributes></primitive></resources></configuration>
    <status><node_state id="1"><transient_attributes id="1"><instance_attributes id="s">${pair}</instance_attributes></transient_attributes></node_state></status></cib>`);
}

/**
 * A node in virtual time, whose updates are committed at once. `published` has each write of the carrier attribute as
 * "TIME VALUE", where null deletes it. `toggle` flips the carrier at the given times; it starts up.
 */
function start({ meta = FOLLOWS } = {}) {
  const published: string[] = [];
  const timers = new Set<{ atMs: number; call: () => void }>();
  const listeners = new Set<(network: unknown) => void>();
  let nowMs = 0;
  let hasCarrier = true;

  const after = (delayMs, call) => {
    const timer = { atMs: nowMs + delayMs, call };
    timers.add(timer);
    return () => void timers.delete(timer);
  };
  const notify = () => {
    const link = { index: 2, name: "eth0", alternativeNames: [], isRunning: hasCarrier };
    for (const listener of [...listeners])
      listener(networkOf([link], [{ index: 2, address: "192.0.2.1", prefix: 24 }]));
  };
  const commit = (nextMeta, value) => {
    meta = nextMeta;
    host.cib = cibWith(meta, value);
    carriers.changed();
  };
  const host = {
    cib: cibWith(meta, null),
    standing: { view: { members: [] } },
    attribute(_name, value) {
      published.push(`${nowMs} ${value}`);
      after(0, () => commit(meta, value));
    },
  };
  const carriers = new Carriers({
    self: { id: 1, name: "n1" },
    host,
    network(listener) {
      listeners.add(listener);
      after(0, notify);
      return () => void listeners.delete(listener);
    },
    timers: { after, nowMs: () => nowMs },
    moment: () => ({ nowEpochSeconds: 0, zoneMinutes: 0 }),
  });
  carriers.changed();

  const runTo = (endMs) => {
    for (;;) {
      const [next] = [...timers].sort((one, other) => one.atMs - other.atMs);
      if (next === undefined || next.atMs > endMs) break;
      timers.delete(next);
      nowMs = next.atMs;
      next.call();
    }
    nowMs = endMs;
  };
  const toggle = (...timesMs) => {
    for (const atMs of timesMs) {
      runTo(atMs);
      hasCarrier = !hasCarrier;
      notify();
    }
  };
  return { published, listeners, runTo, toggle, commit };
}

test("a loss counts after a moment, and a return after a hold time", () => {
  const { published, runTo, toggle } = start();
  toggle(1_000, 5_000);
  runTo(100_000);
  assert.deepEqual(published, ["1000 unsteady", "1150 down", "5000 unsteady", "15000 null"]);
});

test("the hold time of a flapping link doubles, and starts over after a quiet minute", () => {
  const { published, runTo, toggle } = start();
  toggle(1_000, 1_100, 2_000, 2_100, 50_000, 50_100, 200_000, 200_100);
  runTo(400_000);
  assert.deepEqual(published, [
    "1000 unsteady",
    "22100 null",
    "50000 unsteady",
    "90100 null",
    "200000 unsteady",
    "210100 null",
  ]);
});

test("a loss is published again after a rejoin, and withdrawn with the option", () => {
  const { published, listeners, runTo, toggle, commit } = start();
  toggle(1_000);
  runTo(2_000);
  commit(FOLLOWS, null);
  runTo(3_000);
  commit("", "down");
  runTo(4_000);

  assert.deepEqual(published.slice(2), ["2000 down", "3000 null"]);
  assert.equal(listeners.size, 0);
});

test("a link that has returned while the option was off is not reported as down", () => {
  const { published, runTo, toggle, commit } = start();
  toggle(1_000);
  runTo(2_000);
  commit("", "down");
  toggle(3_000);
  runTo(100_000);
  commit(FOLLOWS, null);
  runTo(200_000);
  assert.deepEqual(published.slice(2), ["2000 null"]);
});

test("a failed read of the interfaces is repeated", (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const read = t.mock.fn(() => "down");
  read.mock.mockImplementationOnce(() => assert.fail("no descriptors"));
  const states: string[] = [];
  t.after(source({ open: () => () => undefined, read, delayMs: 10 })((state) => states.push(state)));
  t.mock.timers.tick(10);
  t.mock.timers.tick(RETRY_MS);
  assert.deepEqual(states, ["down"]);
});

test("nothing is published without the option", () => {
  const { published, runTo, toggle } = start({ meta: "" });
  toggle(1_000);
  runTo(5_000);
  assert.deepEqual(published, []);
});
