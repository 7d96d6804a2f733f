// The layout of a packed plugin: its finished bundle in place of the source, so that digest and signatures are the same
// with every release.

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

export const PACKED_DIRECTORY = "packed";

/** Relative to the package. */
export const PACKED_FILES = {
  bundle: `${PACKED_DIRECTORY}/plugin.mjs`,
  signature: `${PACKED_DIRECTORY}/plugin.mjs.sig`,
  types: `${PACKED_DIRECTORY}/plugin.d.ts`,
  licences: `${PACKED_DIRECTORY}/LICENSES.txt`,
} as const;

export const CODE_FILE = /\.[cm]?[jt]s$/;

/**
 * Whether a package has a packed bundle and no code. A project may still have the bundle of its last `npm pack`, which
 * must never stand in for its code.
 */
export function hasOnlyBundle(directory: string): boolean {
  return (
    existsSync(join(directory, PACKED_FILES.bundle)) && !readdirSync(directory).some((file) => CODE_FILE.test(file))
  );
}
