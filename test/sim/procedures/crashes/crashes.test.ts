// A fixed sample of `npm run soak -- crashes`, which crashes nodes at each step of an action. A case is named
// CLUSTER/FENCING/RELEASE/ACTION/VICTIMS/FAULT/STEP[@SEED] (cases.ts).

import assert from "node:assert/strict";
import { test } from "node:test";
import { LATEST_RELEASE, releaseMissing } from "../../../releases.ts";
import { parseCrash } from "./cases.ts";
import { playCrashes } from "./crashes.ts";

const skip = releaseMissing(LATEST_RELEASE);

const CASES = [
  "trio/power/current/idle/actor/none/0",
  "trio/power/old-first/idle/actor/none/0",
  "depleted/power/current/idle/actor/none/0",
  "depleted/power/current/failed-stop/all/none/3",
  "pair/power/current/move/all/undo/22",
  "pair/storage/current/idle/actor/none/0",
  "trio/power/current/failed-stop/coordinator/loop/2",
  "trio/power/current/move/two/mute/12",
  "depleted/power/current/move/actor/programs/9",
  "depleted/power/old-rest/move/actor/none/9",
  "trio/storage/current/loss/actor/none/1",
  "trio/storage/current/move/actor/device/5",
  "pair/storage/current/failed-stop/actor/device/7@3",
  "trio/watchdog/old-first/move/actor/none/4",
  "pair/sharedDisk/current/move/all/none/11",
  "trio/power/current/idle/actor/slow/0",
  "pair/power/current/idle/actor/slow/0",
  "depleted/storage/current/idle/actor/slow/0",
  "trio/watchdog/current/idle/actor/none/0",
  "trio/power/current/move/actor/unnoticed/3",
  "pair/power/current/idle/actor/dies/0",
  "trio/watchdog/current/idle/actor/cut-off/0",
  "pair/sharedDisk/current/idle/actor/cut-off/0",
];

test("a sample of crashes keeps the rules, also beside nodes of the last release", { skip }, async () => {
  const outcomes = await playCrashes(CASES.map(parseCrash));
  assert.deepEqual(
    outcomes.map(({ name, finding }) => [name.replace("@0", ""), finding?.check]),
    CASES.map((name) => [name, undefined]),
  );
});
