// Runs esbuild for every bundle in dist/, and records which files went in, so that no package is bundled without its
// licence.

import { resolve } from "node:path";
import * as esbuild from "esbuild";

const inputs = new Set();

export async function build(options) {
  const result = await esbuild.build({ ...options, metafile: true });
  for (const file of Object.keys(result.metafile.inputs)) inputs.add(resolve(options.absWorkingDir ?? ".", file));
  return result;
}

/** The absolute paths of the files in all bundles so far. */
export function bundledFiles() {
  return [...inputs];
}
