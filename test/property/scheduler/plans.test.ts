// What holds of each plan, tried on random clusters with random histories: it is made without a throw, it starts nothing in two
// places, its actions can be put in an order, and when all of them were done nothing is left to do, or it is known why.
//
// SYSTOLE_PROPERTY_RUNS=20000 tries so many clusters, SYSTOLE_PROPERTY_SEED=N others. A failing one is printed as lines of the golden cases.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { runs } from "../../runs.ts";
import { cibOf } from "./history.ts";
import { doubleStartFaults, orderFaults, reasonLeft, settle } from "./laws.ts";
import { type RandomCluster, randomCluster } from "./random-cluster.ts";

const RUNS = Number(process.env["SYSTOLE_PROPERTY_RUNS"] ?? runs(150));
const SEED = Number(process.env["SYSTOLE_PROPERTY_SEED"] ?? 20_261_123);
/** Of so many clusters one may be left with something to do, for a reason that is known. */
const ONE_UNSETTLED_OF = 50;

function check(each: (cluster: RandomCluster, cib: Element, nowEpochSeconds: number) => void, numRuns = RUNS): void {
  fc.assert(
    fc.property(randomCluster, (cluster) => {
      const { cib, nowEpochSeconds } = cibOf(cluster);
      each(cluster, cib, nowEpochSeconds);
    }),
    { seed: SEED, numRuns },
  );
}

test("plans start nothing twice and can be carried out to their end", () => {
  let cut = 0;
  check((_cluster, cib, nowEpochSeconds) => {
    const plan = schedule(cib, { nowEpochSeconds, md5Hex, withScores: true, explain: true });
    assert.deepEqual(orderFaults(plan), []);
    assert.deepEqual(doubleStartFaults(plan), []);
    for (const { text, code } of plan.problems) {
      assert.ok(code !== "" && text.length > 20 && !text.includes("undefined"), `${code}: ${text}`);
      if (code === "order-circle" || code === "waits-for-nothing") cut += 1;
    }
  });
  assert.ok(cut * 10 < RUNS, `${cut} of ${RUNS} plans had to be cut`);
});

test("when a plan is done nothing is left to do, or it is known why", () => {
  const unsettled: string[] = [];
  check((cluster, cib, nowEpochSeconds) => {
    const outcome = settle(cib, nowEpochSeconds);
    if (outcome.left.length === 0) return;
    const reason = reasonLeft(outcome, cluster.lines);
    assert.notEqual(reason, undefined, outcome.left.map((action) => action.operationKey).join(", "));
    unsettled.push(reason ?? "");
  });
  assert.ok(unsettled.length * ONE_UNSETTLED_OF <= Math.max(RUNS, ONE_UNSETTLED_OF), unsettled.join("; "));
});

/** The same document with attributes in another order. */
function shuffled(element: Element): Element {
  const attributes = Object.fromEntries(Object.entries(element.attributes).reverse());
  return { name: element.name, attributes, children: element.children.map(shuffled) };
}

test("the same document gives the same bytes, whatever the order of attributes", () => {
  check(
    (_cluster, cib, nowEpochSeconds) => {
      const text = JSON.stringify(schedule(cib, { nowEpochSeconds, md5Hex, withScores: true }));
      assert.equal(JSON.stringify(schedule(cib, { nowEpochSeconds, md5Hex, withScores: true })), text);
      const other = schedule(shuffled(cib), { nowEpochSeconds, md5Hex, withScores: true });
      assert.equal(JSON.stringify(other), text);
    },
    Math.ceil(RUNS / 3),
  );
});

/** The same document with the states of its nodes in another order. */
function statesReversed(cib: Element): Element {
  const reverse = (child: Element): Element =>
    child.name === "status" ? { ...child, children: [...child.children].reverse() } : child;
  return { ...cib, children: cib.children.map(reverse) };
}

/**
 * Instances that differ are numbered as they are met in the history, and the number decides who chooses a place first. A node behind
 * a resource is judged when its state is come to and the resource is known to be up, which goes on from state to state.
 */
const DEPENDS = /globally-unique=true|^bundle |ocf:pacemaker:remote|remote-node=/;

test("what is placed where does not depend on the order in which nodes wrote their states", () => {
  let looked = 0;
  check((cluster, cib, nowEpochSeconds) => {
    if (cluster.lines.some((line) => DEPENDS.test(line))) return;
    looked += 1;
    // Which number an instance of an anonymous clone has may.
    const places = (document: Element) => {
      const { placements } = schedule(document, { nowEpochSeconds, md5Hex });
      return placements.map(({ resource, node, role }) => `${resource.replace(/:.*/, "")} ${node} ${role}`).sort();
    };
    assert.deepEqual(places(statesReversed(cib)), places(cib));
  });
  assert.ok(looked * 4 > RUNS, `${looked} of ${RUNS} clusters were looked at`);
});
