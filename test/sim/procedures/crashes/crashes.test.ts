// A fixed sample of `npm run soak -- crashes`, which crashes nodes at each step of an action. A case is named
// CLUSTER/FENCING/RELEASE/ACTION/VICTIMS/FAULT/STEP[@SEED] (cases.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { LATEST_RELEASE, releaseMissing } from "../../../releases.ts";
import { parseCrash } from "./cases.ts";
import { playCrashes } from "./crashes.ts";

const skip = releaseMissing(LATEST_RELEASE);

/** Cases that pass with the current code, each with the check that fails if all nodes run the last release. */
const FAULTS_OF_RELEASE = {
  "trio/power/current/idle/actor/none/0": "service-disturbed",
  "depleted/power/current/idle/actor/none/0": "fence-against-rules",
  "depleted/power/current/failed-stop/all/none/3": "fence-against-rules",
  "pair/power/current/move/all/undo/22": "active-twice",
  "pair/storage/current/idle/actor/none/0": "fence-against-rules",
};

const OTHERS = [
  "trio/power/current/failed-stop/coordinator/loop/2",
  "trio/power/current/move/two/mute/12",
  "depleted/power/current/move/actor/programs/9",
  "depleted/power/old-rest/move/actor/none/9",
  "trio/storage/current/loss/actor/none/1",
  "trio/storage/current/move/actor/device/5",
  "pair/storage/current/failed-stop/actor/device/7@3",
  "trio/watchdog/old-first/move/actor/none/4",
  "pair/sharedDisk/current/move/all/none/11",
];

test("a sample of crashes keeps the rules, which the last release breaks", { skip }, async () => {
  const current = [...Object.keys(FAULTS_OF_RELEASE), ...OTHERS].map((name) => [name, undefined]);
  const old = Object.entries(FAULTS_OF_RELEASE).map(([name, check]) => [name.replace("current", "old"), check]);

  const outcomes = await playCrashes([...current, ...old].map(([name = ""]) => parseCrash(name)));
  assert.deepEqual(
    outcomes.map(({ name, finding }) => [name.replace("@0", ""), finding?.check]),
    [...current, ...old],
  );
});
