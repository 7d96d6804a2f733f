// A fixed sample of `npm run soak -- alone`, in which a site without an operator recovers from faults that pass.

import assert from "node:assert/strict";
import { test } from "node:test";
import { playAlone } from "./alone.ts";

/**
 * Failed starts, failed promotions, a late disk with a lost trial plan, an interrupted reboot, and a remote node that is
 * missing when the cluster starts.
 */
const CASES = ["69/0", "15/2", "47/0", "10/0", "64/0,1,2"];

test("every service and its redundancy return without a command, and retries disturb nothing", async () => {
  const outcomes = await playAlone(CASES);
  assert.deepEqual(
    outcomes.map(({ findings, exemptions }) => [...findings, ...exemptions]),
    CASES.map(() => []),
  );
});
