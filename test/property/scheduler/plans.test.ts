// Tests plan invariants on random clusters with random histories: planning does not throw, nothing starts on two nodes,
// the actions can be ordered, and after they have run nothing is left to do.
//
// SYSTOLE_PROPERTY_RUNS=20000 sets the number of clusters, SYSTOLE_PROPERTY_SEED=N the seed. A failing cluster is
// printed in golden case notation.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Element } from "../../../runtime/kernel/cib/element.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { schedule } from "../../../runtime/services/scheduler/schedule.ts";
import { runs } from "../../runs.ts";
import { harmIn } from "../../soak/plans/judge.ts";
import { worldOf } from "../../soak/plans/world.ts";
import { cibOf } from "./history.ts";
import { doubleStartFaults, orderFaults } from "./laws.ts";
import { type RandomCluster, randomCluster } from "./random-cluster.ts";

const RUNS = Number(process.env["SYSTOLE_PROPERTY_RUNS"] ?? runs(150));
const SEED = Number(process.env["SYSTOLE_PROPERTY_SEED"] ?? 20_261_123);

function check(each: (cluster: RandomCluster, cib: Element, nowEpochSeconds: number) => void, numRuns = RUNS): void {
  fc.assert(
    fc.property(randomCluster, (cluster) => {
      const { cib, nowEpochSeconds } = cibOf(cluster);
      each(cluster, cib, nowEpochSeconds);
    }),
    { seed: SEED, numRuns },
  );
}

test("plans start nothing twice and can run to completion", () => {
  // Counts the cycles of order constraints that the scheduler had to cut.
  let cut = 0;
  check((_cluster, cib, nowEpochSeconds) => {
    const plan = schedule(cib, { nowEpochSeconds, md5Hex, withScores: true, explain: true });
    assert.deepEqual(orderFaults(plan), []);
    assert.deepEqual(doubleStartFaults(plan), []);
    for (const { text, code } of plan.problems) {
      assert.ok(text.length > 20 && !text.includes("undefined"), `${code}: ${text}`);
      assert.notEqual(code, "plan-unsafe", text);
      if (code === "order-circle") cut += 1;
    }
  });
  assert.ok(cut * 10 < RUNS, `${cut} of ${RUNS} plans had to be cut`);
});

test("plans come to rest, and stop no healthy instance twice", () => {
  check((_cluster, cib, nowEpochSeconds) => {
    assert.equal(harmIn({ name: "random", play: () => [worldOf(cib, nowEpochSeconds)] }), undefined);
  });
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
 * Matches the clusters whose placement may depend on the order of the node states. Unique instances are numbered in
 * history order, and the number decides which is placed first. A remote node is evaluated when its state is reached and
 * its resource is known to be up, which carries over from state to state.
 */
const DEPENDS = /globally-unique=true|^bundle |ocf:pacemaker:remote|remote-node=/;

test("placement does not depend on the order of the node states", () => {
  let checked = 0;
  check((cluster, cib, nowEpochSeconds) => {
    if (cluster.lines.some((line) => DEPENDS.test(line))) return;
    const placementsOf = (document: Element) => schedule(document, { nowEpochSeconds, md5Hex }).placements;
    // Of several copies, the first in the history counts as the current one.
    if (placementsOf(cib).some(({ activeOn }) => activeOn.length > 1)) return;

    checked += 1;
    // The instance numbers of an anonymous clone, and how many instances are stopped, may depend on the order.
    const places = (document: Element) => {
      const placed = placementsOf(document).filter(({ node }) => node !== undefined);
      return placed.map(({ resource, node, role }) => `${resource.replace(/:.*/, "")} ${node} ${role}`).sort();
    };
    assert.deepEqual(places(statesReversed(cib)), places(cib));
  });
  assert.ok(checked * 4 > RUNS, `${checked} of ${RUNS} clusters were looked at`);
});
