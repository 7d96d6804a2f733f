// Locates the release's files, when run from source or from dist/.

import { fileURLToPath } from "node:url";

export const FROM_SOURCE = import.meta.url.endsWith(".ts");

/** The path of a file of the release. `source` is relative to the project's root, and `built` to dist/. */
export function releaseFile(source: string, built: string): string {
  return fileURLToPath(new URL(FROM_SOURCE ? `../../../${source}` : `./${built}`, import.meta.url));
}
