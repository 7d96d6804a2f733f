// Tests that the smallest change reaches its goal and no proper subset does, on random clusters, and on reference cases
// if present.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import fc from "fast-check";
import { readIndex } from "../../../../../../runtime/cli/simulate/batch.ts";
import { parseXml } from "../../../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../../../runtime/kernel/cib/element.ts";
import { applyPatchset, makePatchset } from "../../../../../../runtime/kernel/cib/patchset.ts";
import type { CibEdit } from "../../../../../../runtime/kernel/messages.ts";
import { executionDate, momentAt } from "../../../../../../runtime/model/cib/moment.ts";
import { ruleAttributes } from "../../../../../../runtime/model/cib/node-attributes.ts";
import { md5Hex } from "../../../../../../runtime/os/md5.ts";
import { type Goal, isReached } from "../../../../../../runtime/services/scheduler/explain/remedies/goal.ts";
import {
  type PlanOptions,
  smallestChange,
} from "../../../../../../runtime/services/scheduler/explain/remedies/smallest-change.ts";
import type { Schedule } from "../../../../../../runtime/services/scheduler/result.ts";
import { schedule } from "../../../../../../runtime/services/scheduler/schedule.ts";
import { cibFromLines } from "../../../../../golden/scheduler/cib-text.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../../../../reference-cases.ts";
import { runs } from "../../../../../runs.ts";
import { PAIRS, PROMOTABLE_PAIRS, type RandomCluster, randomCluster, randomPromotable } from "../random-cib.ts";

const NOW_EPOCH_SECONDS = 1_000_600;
const RUNS = runs(60);
const SEED = 20261122;
/** Only every nth reference case is checked. */
const REFERENCE_STEP = 60;

type Plan = (cib: Element, placementGoal?: PlanOptions) => Schedule;

function planAt(nowEpochSeconds: number): Plan {
  return (cib, placementGoal) => schedule(cib, { nowEpochSeconds, md5Hex, secretsRemoved: true, ...placementGoal });
}

function edited(cib: Element, edits: readonly CibEdit[]): Element {
  const result = applyEdits(cib, edits);
  assert.ok(result.ok, result.ok ? "" : result.reason);
  return result.cib;
}

/** The desired placement. */
interface PlacementGoal {
  readonly resource: string;
  readonly node: string;
  readonly goal?: Goal;
}

/** Searches for a change and verifies it; returns whether one was found. */
function verify(cib: Element, placementGoal: PlacementGoal, plan: Plan, maxTrials?: number): boolean {
  const { resource, node, goal = "runs" } = placementGoal;
  const limit = maxTrials === undefined ? {} : { maxTrials };
  const { change, none } = smallestChange({ cib, resource, node, goal, schedule: plan, ...limit });
  const reached = (document: Element) => isReached(document, resource, node, goal, plan(document));
  const goalLabel = `${resource} on ${node}, ${goal}`;
  if (change === undefined) {
    if (none === undefined) assert.ok(reached(cib), `${goalLabel}: nobody says why`);
    return false;
  }
  const { edits, parts } = change;
  const about = `${goalLabel}: ${parts.map(({ text }) => text).join("; ")}`;
  assert.ok(edits.length > 0 && parts.length > 0, about);
  const helps = (some: readonly CibEdit[]) => reached(edited(cib, some));
  assert.ok(helps(edits), `the change helps: ${about}`);
  assert.deepEqual(
    parts.flatMap((part) => part.edits),
    edits,
  );
  for (let mask = 0; mask < 2 ** parts.length - 1; mask += 1) {
    const fewer = parts.filter((_part, i) => (mask >> i) & 1);
    assert.ok(!helps(fewer.flatMap((part) => part.edits)), `less of it does not: ${about} (${mask.toString(2)})`);
  }
  // As a patchset it leads to the same document.
  const patchset = makePatchset(cib, edited(cib, edits));
  const patched = applyPatchset(cib, patchset);
  assert.ok(patched.ok);
  assert.ok(reached(patched.cib), about);
  return true;
}

function hasPromotionScore(cib: Element, node: string): boolean {
  const attributes = ruleAttributes(cib, momentAt(NOW_EPOCH_SECONDS * 1_000), node);
  return [...attributes].some(([name, value]) => name.startsWith("master-") && !value.startsWith("-"));
}

/**
 * Verifies the changes for one goal in random clusters. A change must be found for more than `share` of the questions.
 */
function verifyRandom(clusters: fc.Arbitrary<RandomCluster>, pairs: typeof PAIRS, goal: Goal, share: number): void {
  const plan = planAt(NOW_EPOCH_SECONDS);
  let asked = 0;
  let found = 0;
  fc.assert(
    fc.property(clusters, ({ cib }) => {
      const now = plan(cib);
      for (const { resource, node } of pairs) {
        if (isReached(cib, resource, node, goal, now)) {
          assert.deepEqual(smallestChange({ cib, resource, node, goal, schedule: plan }), {});
          continue;
        }

        const isFound = verify(cib, { resource, node, goal }, plan);
        // A move does not promote an instance that its agent has not offered.
        if (!isFound && goal === "promoted" && !hasPromotionScore(cib, node)) continue;
        asked += 1;
        if (isFound) found += 1;
      }
    }),
    { numRuns: RUNS, seed: SEED, examples: [] },
  );
  assert.ok(asked > RUNS / 2, `only ${asked} were asked for`);
  assert.ok(found > asked * share, `changes were found for ${found} of ${asked}`);
}

test("in random clusters, the change helps and no part of it does", () => {
  verifyRandom(randomCluster, PAIRS, "runs", 0.9);
});

test("in random clusters, the change takes a resource off a node, and no part of it does", () => {
  verifyRandom(randomCluster, PAIRS, "absent", 0.9);
});

test("in random clusters with a promotable clone, the change promotes it on a node, and no part of it does", () => {
  verifyRandom(randomPromotable, PROMOTABLE_PAIRS, "promoted", 0.95);
});

test("in random clusters with a promotable clone, the change takes it off a node, and no part of it does", () => {
  verifyRandom(randomPromotable, PROMOTABLE_PAIRS, "absent", 0.9);
});

test("in reference cases, the change helps and no part of it does", { skip: skipReferenceCases }, () => {
  let asked = 0;
  let found = 0;
  let place = 0;
  for (const [family, cases] of readIndex(REFERENCE_CASES)) {
    for (const name of cases.keys()) {
      place += 1;
      if (place % REFERENCE_STEP !== 0) continue;
      const cib = parseXml(readFileSync(join(REFERENCE_CASES, family, `${name}.xml`), "utf8"));
      const plan = planAt(executionDate(cib) ?? NOW_EPOCH_SECONDS);
      const { placements } = plan(cib);
      const nodes = [...new Set(placements.flatMap(({ node }) => node ?? []))];
      for (const { resource, node } of [placements[0], placements[placements.length - 1]].filter(
        (one) => one !== undefined,
      )) {
        const other = nodes.find((one) => one !== node);
        const id = resource.replace(/:\d+$/, "");
        // An instance of a clone can have another one there.
        if (other === undefined || isReached(cib, id, other, "runs", plan(cib))) continue;
        asked += 1;
        if (verify(cib, { resource: id, node: other }, plan, 150)) found += 1;
      }
    }
  }
  assert.ok(found > asked / 3, `changes were found for ${found} of ${asked}`);
});

test("a change that cannot be found is not made up", () => {
  const cib = cibFromLines('nodes n1 n2\n<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>');
  const plan = planAt(NOW_EPOCH_SECONDS);
  const none = (resource: string, node: string) => {
    const result = smallestChange({ cib, resource, node, schedule: plan });
    assert.equal(result.change, undefined);
    return result.none?.code;
  };
  assert.equal(none("nothing", "n1"), "nothing-known");
  assert.equal(none("web", "n9"), "nothing-known");
});

test("the search ends when its trials are used up", () => {
  const cib = cibFromLines(
    'property stonith-enabled=false\nnodes n1 n2\n<primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>',
  );
  let plans = 0;
  const plan: Plan = (document) => {
    plans += 1;
    return planAt(NOW_EPOCH_SECONDS)(document);
  };
  smallestChange({ cib, resource: "web", node: "n2", schedule: plan, maxTrials: 3 });
  assert.ok(plans <= 3, `${plans} plans were made`);
});

test("a cleanup is found in an old CIB, whose list of histories has an id", () => {
  const cib = parseXml(`<cib have-quorum="1" dc-uuid="1"><configuration>
    <crm_config><cluster_property_set id="p"><nvpair id="f" name="stonith-enabled" value="false"/></cluster_property_set></crm_config>
    <nodes><node id="1" uname="n1"/></nodes>
    <resources><primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/></resources>
    </configuration><status><node_state id="1" uname="n1" in_ccm="true" crmd="online" join="member" expected="member">
    <lrm id="1"><lrm_resources id="old"><lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy">
    <lrm_rsc_op id="web_last_0" operation="start" interval="0" call-id="1" rc-code="5" op-status="0"/>
    </lrm_resource></lrm_resources></lrm></node_state></status></cib>`);
  const { change } = smallestChange({ cib, resource: "web", node: "n1", schedule: planAt(NOW_EPOCH_SECONDS) });
  assert.equal(change?.parts[0]?.command, "systole resource cleanup web --node n1");
});

test("a cleanup after a failed stop is advised only if the node is not being fenced for it", () => {
  const commandsWith = (fencing: string, node: string) => {
    const cib = cibFromLines(`
      property stonith-enabled=${fencing}
      nodes n1 n2
      <primitive id="power" class="stonith" type="systole:dummy"/>
      <primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/>
      ran web stop n1 1`);
    const { change } = smallestChange({ cib, resource: "web", node, schedule: planAt(NOW_EPOCH_SECONDS) });
    return change?.parts.map(({ command }) => command) ?? [];
  };

  assert.deepEqual(commandsWith("false", "n2"), ["systole resource cleanup web --node n1"]);
  assert.deepEqual(commandsWith("true", "n1"), []);
});

test("a second primary is never advised", () => {
  const adviceWith = (promotedMax: number) => {
    const cib = cibFromLines(`
      property stonith-enabled=false
      nodes n1 n2
      <clone id="db-clone"><meta_attributes id="m"><nvpair id="m1" name="promotable" value="true"/><nvpair id="m2" name="promoted-max" value="${promotedMax}"/></meta_attributes><primitive id="db" class="ocf" provider="pacemaker" type="Stateful"/></clone>
      <rsc_location id="home" rsc="db-clone" role="Promoted" node="n1" score="${promotedMax === 0 ? 0 : "INFINITY"}"/>
      score master-db n1 10
      score master-db n2 20`);
    const goal = { resource: "db-clone", node: "n2", goal: "promoted" } as const;
    const { change } = smallestChange({ cib, ...goal, schedule: planAt(NOW_EPOCH_SECONDS) });
    return change?.parts.map(({ command }) => command).join() ?? "";
  };

  assert.match(adviceWith(0), /promoted-max=1/);
  assert.doesNotMatch(adviceWith(1), /promoted-max/);
});

test("after a failed start of its clone, an address gets a cleanup as advice, and keeps its colocation", () => {
  const cib = cibFromLines(`
    property stonith-enabled=false
    nodes n1 n2
    <clone id="web-clone"><primitive id="web" class="ocf" provider="pacemaker" type="Dummy"/></clone>
    <primitive id="ip" class="ocf" provider="pacemaker" type="Dummy"/>
    <rsc_colocation id="with" rsc="ip" with-rsc="web-clone" score="INFINITY"/>
    <rsc_location id="cli-prefer-ip" rsc="ip" node="n2" score="INFINITY"/>
    ran web start n1 0
    ran ip start n1 0
    ran web start n2 2
    score fail-count-web#start_0 n2 INFINITY`);

  const { change } = smallestChange({ cib, resource: "ip", node: "n2", schedule: planAt(NOW_EPOCH_SECONDS) });

  assert.equal(change?.parts.map(({ command }) => command).join(), "systole resource cleanup web-clone --node n2");
});
