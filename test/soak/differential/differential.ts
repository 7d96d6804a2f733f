// `npm run soak -- differential`: plays seeded sequences against Pacemaker and Systole, and compares what happened. The
// campaign itself runs in private namespaces.

import { fileURLToPath } from "node:url";
import { runInNamespaces } from "../../lab/namespaces.ts";
import { requires } from "../../lab/requires.ts";

/** Why no sequence can run on this machine, or false. */
export function differentialMissing(): string | false {
  return requires("namespaces", "../shared/lab", { corosync: "corosync", pacemakerd: "pacemaker", pcs: "pcs" });
}

/** Returns true if every difference is a known one. */
export async function differential(options: readonly string[]): Promise<boolean> {
  const obstacle = differentialMissing();
  if (obstacle) {
    process.stderr.write(`The campaign cannot run: ${obstacle}.\n`);
    return false;
  }
  return (await runInNamespaces(fileURLToPath(new URL("campaign.ts", import.meta.url)), options)) === 0;
}
