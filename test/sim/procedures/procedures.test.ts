// A fixed sample of `npm run soak -- procedures`, which plays sequences of operator steps and faults, and checks that
// the cluster ends up sound. sequence.ts has the notation: SIZE/MODE/ORIGIN/STEPS.

import assert from "node:assert/strict";
import { test } from "node:test";
import { LATEST_RELEASE, releaseMissing } from "../../releases.ts";
import { KNOWN_SEQUENCES } from "./enumeration.ts";
import { exploreInPool } from "./procedures.ts";
import { formatResults } from "./report.ts";
import { hasUpgrade, MODES, parseSequence, type Sequence } from "./sequence.ts";
import { outcomesOfNew } from "./survival.ts";

async function assertPasses(sequences: readonly Sequence[]): Promise<void> {
  const options = { workers: 1, isShort: true, needsRelease: sequences.some(hasUpgrade) };
  const results = await exploreInPool([sequences], options);

  const report = formatResults(results, true);
  // A sequence proves nothing if one of its steps was not carried out.
  const omissions = Object.keys(results.counts).filter((key) => /refused|impossible|redundant|failed/.test(key));
  assert.equal(results.findings.length, 0, report);
  assert.deepEqual(omissions, [], report);
}

test("the sequences that have exposed faults end in a sound cluster", () => assertPasses(KNOWN_SEQUENCES));

test("a node of a rival era cannot be removed while it runs", async () => {
  const sequence = parseSequence("3/arbiter/recovered/files:fence,rebuild:1+2,start,backup,remove:3@7090");
  const results = await exploreInPool([[sequence]], { workers: 1, isShort: true, needsRelease: false });

  assert.deepEqual(results.findings, []);
  assert.equal(Object.keys(results.counts).filter((key) => /refused/.test(key)).length, 1);
});

test("an upgrade keeps the mode", { skip: releaseMissing(LATEST_RELEASE) }, () =>
  assertPasses(["2/fence/healthy/upgrade:2,reboot:1", "2/arbiter/healthy/upgrade"].map(parseSequence)),
);

test("a new pair, with which repaired ones are compared, survives what its mode promises", () => {
  const all = "service and changes";
  // For each mode: what the pair keeps after the loss of node 1, and after the loss of node 2.
  assert.deepEqual(Object.fromEntries(MODES.map((mode) => [mode, outcomesOfNew(2, mode)])), {
    majority: ["nothing", "nothing"],
    fence: [all, all],
    arbiter: [all, all],
    "lowest-id": ["nothing", all],
    unfenced: ["service", "service"],
  });
});
