// `npm run soak -- routine`: runs every routine command in random order, on a stack with continuous clients. The campaign itself runs in a capsule.

import { fileURLToPath } from "node:url";
import { missing } from "../../interop/agent-harness.ts";
import { recipesMissing } from "../../interop/recipe.ts";
import { releaseMissing } from "../../releases.ts";
import { capsuleMissing, runInCapsule } from "../chaos/capsule.ts";
import { POSTGRESQL } from "../databases/kinds.ts";
import { parsePlan, ROUTINE_USAGE } from "./plan.ts";

const PROGRAMS = {
  ...POSTGRESQL.programs,
  nginx: "nginx-light",
  "mkfs.ext4": "e2fsprogs",
  arping: "iputils-arping",
  ping: "iputils-ping",
};

/** Runs the campaign. Returns true if it found no violation. */
export async function routine(options: readonly string[]): Promise<boolean> {
  const plan = parsePlan(options);
  if (plan === undefined) {
    process.stderr.write(`usage: npm run soak -- ${ROUTINE_USAGE}\n`);
    return false;
  }
  const obstacle =
    capsuleMissing() || recipesMissing() || missing(PROGRAMS) || (plan.fromRelease && releaseMissing("5ee2072"));
  if (obstacle) {
    process.stderr.write(`The campaign cannot run: ${obstacle}.\n`);
    return false;
  }
  return (await runInCapsule(fileURLToPath(new URL("campaign.ts", import.meta.url)), options)) === 0;
}
