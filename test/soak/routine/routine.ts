// `npm run soak -- routine`: runs every routine command in random order, on a stack with continuous clients. The
// campaign itself runs in private namespaces.

import { fileURLToPath } from "node:url";
import { runInNamespaces } from "../../lab/namespaces.ts";
import { requires } from "../../lab/requires.ts";
import { LATEST_RELEASE, releaseMissing } from "../../releases.ts";
import { POSTGRESQL } from "../databases/database.ts";
import { parsePlan, ROUTINE_USAGE } from "./plan.ts";

const PROGRAMS = {
  ...POSTGRESQL.programs,
  nginx: "nginx-light",
  "mkfs.ext4": "e2fsprogs",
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
    requires("namespaces", "overlays", { nft: "nftables" }, PROGRAMS) ||
    (plan.fromRelease && releaseMissing(LATEST_RELEASE));
  if (obstacle) {
    process.stderr.write(`The campaign cannot run: ${obstacle}.\n`);
    return false;
  }
  return (await runInNamespaces(fileURLToPath(new URL("campaign.ts", import.meta.url)), options)) === 0;
}
