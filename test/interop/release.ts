// Unpacks the build of release 5ee2072, which is stored next to the project.

import { execFileSync } from "node:child_process";
import { existsSync, mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import type { Cluster } from "../lab/cluster.ts";

const PROJECT = join(import.meta.dirname, "../..");
const ARCHIVE = join(PROJECT, "../shared/compat/build-5ee2072.tar.gz");
export const releaseMissing = !existsSync(ARCHIVE) && `missing: ${ARCHIVE}`;

/** Returns its program. */
export function unpackRelease(cluster: Cluster): string {
  const directory = join(cluster.directory, "earlier");
  mkdirSync(directory);
  execFileSync("tar", ["-xzf", ARCHIVE, "-C", directory]);
  symlinkSync(join(PROJECT, "node_modules"), join(directory, "node_modules"));
  return join(directory, "dist/systole.mjs");
}
