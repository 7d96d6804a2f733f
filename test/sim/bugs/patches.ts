// Deliberate bugs that prove the simulator's checkers effective (mutation testing), as patches to the product's source.

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../runner/suites.ts";
import { KERNEL_PATCHES } from "./kernel.ts";
import { applyPatch } from "./patch.ts";
import { SERVICES_PATCHES } from "./services.ts";

const PATCHES_BY_BUG = { ...KERNEL_PATCHES, ...SERVICES_PATCHES };

export type InjectedBug = keyof typeof PATCHES_BY_BUG;

export const PATCHES = Object.entries(PATCHES_BY_BUG).flatMap(([bug, patches]) =>
  patches.map((patch) => ({ ...patch, bug })),
);

export const PATCHED_FILES = new Set(PATCHES.map(({ file }) => file));

const FAULTY_IMPORT = `import * as faulty from ${JSON.stringify(join(import.meta.dirname, "faulty.ts"))};`;

/** The source of a file below runtime/ with all its bugs, each behind the switch of switch.ts. */
export function patchedSource(file: string): string {
  let source = readFileSync(join(ROOT, "runtime", file), "utf8");
  for (const patch of PATCHES) {
    if (patch.file === file) source = applyPatch(source, patch, `globalThis.injectedBug === "${patch.bug}"`);
  }
  return source.includes("faulty.") ? source + FAULTY_IMPORT : source;
}
