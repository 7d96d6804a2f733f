// The commands that `systole explain` advises are valid, and have exactly the effect that it predicts.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import fc from "fast-check";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import { primitiveIds } from "../../../../runtime/model/cib/resources.ts";
import { md5Hex } from "../../../../runtime/os/md5.ts";
import { effectsOf } from "../../../../runtime/services/scheduler/explain/remedies/effects.ts";
import { type Goal, isReached } from "../../../../runtime/services/scheduler/explain/remedies/goal.ts";
import { neighboursOf } from "../../../../runtime/services/scheduler/explain/remedies/neighbours.ts";
import {
  type Planner,
  smallestChange,
} from "../../../../runtime/services/scheduler/explain/remedies/smallest-change.ts";
import { schedule } from "../../../../runtime/services/scheduler/schedule.ts";
import { runs } from "../../../runs.ts";
import {
  PAIRS,
  PROMOTABLE_PAIRS,
  type RandomCluster,
  randomCluster,
  randomPromotable,
} from "../../services/scheduler/explain/random-cib.ts";
import { FakeNode } from "../fake-node.ts";

const RUNS = runs(25);
const SEED = 20261220;
/** These commands need the node's services, which the fake node lacks. The test applies the advice's edits instead. */
const VIA_SERVICES = / cleanup | --transient/;

const plan: Planner = (cib, request) =>
  schedule(cib, { nowEpochSeconds: 1_000_600, md5Hex, secretsRemoved: true, ...request });

let node: FakeNode;
before(async () => {
  node = await FakeNode.start();
});
after(() => node.stop());

/** Splits a line into arguments, as a shell does. */
function splitShellLine(line: string): string[] {
  return [...line.matchAll(/'([^']*)'|(\S+)/g)].map(([, quoted, plain]) => quoted ?? plain ?? "");
}

/**
 * Applies the advice for one goal, and checks its predicted effects. Returns how many commands it ran through the CLI.
 */
async function follow(cib: Element, resource: string, where: string, goal: Goal): Promise<number> {
  const { change } = smallestChange({ cib, resource, node: where, goal, schedule: plan });
  if (change === undefined) return 0;
  let typed = 0;
  node.cib = cib;
  for (const { command, edits, text } of change.parts) {
    if (command === undefined || VIA_SERVICES.test(command)) {
      const edited = applyEdits(node.cib, edits);
      assert.ok(edited.ok, edited.ok ? "" : `${text}: ${edited.reason}`);
      node.cib = edited.cib;
    } else {
      typed += 1;
      // Nothing moves here, so waiting for a move would time out.
      const words = [...splitShellLine(command).slice(1), ...(command.includes("resource move") ? ["--no-wait"] : [])];
      const { code, err } = await node.type(words);
      assert.equal(code, 0, `${command}: ${err}`);
    }
  }
  const about = `${resource}, ${where}, ${goal}: ${change.parts.map((part) => part.command ?? part.text).join("; ")}`;
  const next = plan(node.cib);
  assert.ok(isReached(node.cib, resource, where, goal, next), about);
  const [own] = neighboursOf(cib, resource);
  const request = { resource, primitives: own === undefined ? [] : primitiveIds(own.place.element), node: where, goal };
  assert.deepEqual(effectsOf(plan(cib), next, request), change.effects, about);
  return typed;
}

async function followRandom(
  clusters: fc.Arbitrary<RandomCluster>,
  pairs: typeof PAIRS,
  goals: readonly Goal[],
): Promise<void> {
  let typed = 0;
  await fc.assert(
    fc.asyncProperty(clusters, async ({ cib }) => {
      for (const { resource, node: where } of pairs) {
        for (const goal of goals) typed += await follow(cib, resource, where, goal);
      }
    }),
    { numRuns: RUNS, seed: SEED },
  );
  assert.ok(typed > RUNS, `only ${typed} commands were typed`);
}

test("the advised commands have the predicted effect, in random clusters", () =>
  followRandom(randomCluster, PAIRS, ["runs", "absent"]));

test("the advised commands have the predicted effect, with a promotable clone", () =>
  followRandom(randomPromotable, PROMOTABLE_PAIRS, ["promoted", "absent"]));
