// `npm run soak -- differential`: plays seeded sequences against Pacemaker and Systole, and compares what happened. The campaign itself runs in a capsule.

import { fileURLToPath } from "node:url";
import { missing } from "../../interop/fence-harness.ts";
import { capsuleMissing, runInCapsule } from "../chaos/capsule.ts";

/** Why no sequence can run on this machine, or false. */
export function differentialMissing(): string | false {
  return capsuleMissing() ?? missing({ corosync: "corosync", pacemakerd: "pacemaker", pcs: "pcs" });
}

/** Returns true if every difference is a known one. */
export async function differential(options: readonly string[]): Promise<boolean> {
  const obstacle = differentialMissing();
  if (obstacle) {
    process.stderr.write(`The campaign cannot run: ${obstacle}.\n`);
    return false;
  }
  return (await runInCapsule(fileURLToPath(new URL("campaign.ts", import.meta.url)), options)) === 0;
}
