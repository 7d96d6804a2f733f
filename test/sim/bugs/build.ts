// Temporary bundles, with or without the injected bugs. Entry points are relative to the project's root.

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "esbuild";
import { ROOT } from "../../runner/suites.ts";
import { PATCHED_FILES, patchedSource } from "./patches.ts";

const patchPlugin: Plugin = {
  name: "injected-bugs",
  setup({ onLoad }) {
    onLoad({ filter: new RegExp(`/runtime/(${[...PATCHED_FILES].join("|")})$`) }, ({ path }) => ({
      contents: patchedSource(relative(join(ROOT, "runtime"), path)),
      loader: "ts",
    }));
  },
};

/** The bundle exists until `use` has ended. */
export async function withBundle<Result>(
  entry: string,
  { isPatched, hasSourceMap }: { readonly isPatched: boolean; readonly hasSourceMap: boolean },
  use: (bundle: string) => Promise<Result>,
): Promise<Result> {
  const directory = mkdtempSync(join(tmpdir(), "systole-sim-"));
  const bundle = join(directory, "bundle.mjs");
  try {
    await build({
      entryPoints: [join(ROOT, entry)],
      outfile: bundle,
      bundle: true,
      platform: "node",
      format: "esm",
      target: "node20",
      sourcemap: hasSourceMap && "inline",
      logLevel: "error",
      plugins: isPatched ? [patchPlugin] : [],
    });
    return await use(bundle);
  } finally {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** Loads a separate copy of a module and its imports, with all bugs. `withBug` activates one. */
export function importPatched<Module>(entry: string): Promise<Module> {
  // With a template literal, the test runner does not add the TypeScript loader, which a bundle does not need.
  return withBundle(entry, { isPatched: true, hasSourceMap: false }, (bundle) => import(`${pathToFileURL(bundle)}`));
}
