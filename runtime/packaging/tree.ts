// The directory tree from which a Debian package is built.

import { chmodSync, copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** Writes a file of the package, creating its parent directories. */
export function put(
  tree: string,
  path: string,
  from: string | { readonly text: string | Uint8Array },
  mode = 0o644,
): void {
  const file = join(tree, path);
  mkdirSync(dirname(file), { recursive: true });
  if (typeof from === "string") copyFileSync(from, file);
  else writeFileSync(file, from.text);
  chmodSync(file, mode);
}
