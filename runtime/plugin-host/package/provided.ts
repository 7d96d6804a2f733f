// Resolves and loads the modules that Systole adds to a plugin's bundle: the SDK, zx, stubs, and the standard APIs,
// which implement `fetch`, `node:fs` and the like on top of `ctx`. Their names do not depend on the installation path,
// so bundles are reproducible.

import { readFile } from "node:fs/promises";
import { createRequire } from "node:module";
import { dirname, join, posix } from "node:path";
import type { OnLoadResult, OnResolveResult } from "esbuild";
import { sdkModule } from "./release-module.ts";
import { STANDARD_DIRECTORY, standardModule } from "./standard-modules.ts";

/** The namespace of these modules, and their prefix in a source map. */
export const PROVIDED = "systole";

/** Modules that are left out unless one of their exports is used. All of zx is eight times the size of its core. */
const WITHOUT_SIDE_EFFECTS: ReadonlySet<string> = new Set(["zx/build/index.js", "standard/zx/extras.ts"]);

export function provided(path: string): OnResolveResult {
  return { path, namespace: PROVIDED, sideEffects: !WITHOUT_SIDE_EFFECTS.has(path) };
}

/** The directory of Systole's own copy of zx, so that every plugin gets the one tested version. */
export function zxDirectory(): string {
  return dirname(createRequire(import.meta.url).resolve("zx/package.json"));
}

export function providedRelative(importer: string, specifier: string): OnResolveResult {
  const path = posix.join(posix.dirname(importer), specifier);
  if (path.startsWith("zx/")) return provided(path);
  // Whatever the standard APIs take from the SDK is exported by its one module.
  return provided(path.startsWith("standard/") ? path : "sdk");
}

export async function loadProvided(path: string): Promise<OnLoadResult> {
  const [kind, ...parts] = path.split("/");
  const rest = parts.join("/");
  const name = JSON.stringify(rest);
  switch (kind) {
    case "sdk":
      return { contents: await sdkModule(), loader: "js" };
    case "standard":
      return { contents: await readFile(join(STANDARD_DIRECTORY, rest)), loader: "ts" };
    case "zx":
      return { contents: await readFile(join(zxDirectory(), rest)), loader: "js" };
    case "required":
      // `require("events")` is the class itself, which libraries extend; a namespace would not do.
      return { contents: `import exported from "node:${rest}"; module.exports = exported;`, loader: "js" };
    case "unavailable": {
      const found = standardModule(rest);
      const instead = JSON.stringify(found?.is === "unavailable" ? found.instead : "");
      return stub(`module.exports = unavailableModule(${name}, ${instead});`);
    }
    default:
      return stub(`module.exports = missingModule(${name});`);
  }
}

function stub(code: string): OnLoadResult {
  const imports = `import { missingModule, unavailableModule } from "${PROVIDED}:standard/unavailable-module.ts";`;
  return { contents: `${imports}\n${code}`, loader: "js" };
}
