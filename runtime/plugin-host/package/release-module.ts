// Provides this release's modules as single texts for plugin bundles. They are prebuilt, or built here when Systole
// runs from source.

import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { FROM_SOURCE, releaseFile } from "./release-file.ts";

const moduleCache = new Map<string, Promise<string>>();

/** The text is the same in every process of a release. `source` is relative to the project's root, `built` to dist/. */
export function releaseModule(source: string, built: string): Promise<string> {
  const text =
    moduleCache.get(source) ?? (FROM_SOURCE ? fromSource(source) : readFile(releaseFile(source, built), "utf8"));
  moduleCache.set(source, text);
  return text;
}

export function sdkModule(): Promise<string> {
  return releaseModule("sdk/mod.ts", "sdk.mjs");
}

/** With the settings of runtime/packaging/build/main.mjs. */
async function fromSource(source: string): Promise<string> {
  const esbuild = await import("esbuild");
  const result = await esbuild.build({
    entryPoints: [source],
    absWorkingDir: fileURLToPath(new URL("../../../", import.meta.url)),
    bundle: true,
    write: false,
    format: "esm",
    platform: "neutral",
    target: "es2022",
    legalComments: "none",
    logLevel: "silent",
  });
  return result.outputFiles[0]?.text ?? "";
}
