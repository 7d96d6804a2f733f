// Provides this release's modules as single texts, for plugin bundles, the sandbox and exported agents. They are
// prebuilt, or built here when Systole runs from source.

import { readFileSync } from "node:fs";
import type { BuildOptions } from "esbuild";
import { FROM_SOURCE, releaseFile } from "./release-file.ts";

const moduleCache = new Map<string, Promise<string>>();

/**
 * Returns a module as one text, which is the same in every process of a release. `source` is relative to the project's
 * root, and `built` to dist/. `settings` are those of its build that differ from the SDK's.
 */
export function releaseModule(source: string, built: string, settings: BuildOptions = {}): Promise<string> {
  const text = moduleCache.get(source) ?? (FROM_SOURCE ? fromSource(source, settings) : prebuilt(built));
  moduleCache.set(source, text);
  return text;
}

/** Reads synchronously: the start of a sandbox must not wait for the thread pool. */
async function prebuilt(file: string): Promise<string> {
  return readFileSync(releaseFile("", file), "utf8");
}

export function sdkModule(): Promise<string> {
  return releaseModule("sdk/mod.ts", "sdk.mjs");
}

/** Builds the module, with the same settings as runtime/packaging/build/main.mjs. */
async function fromSource(source: string, settings: BuildOptions): Promise<string> {
  const esbuild = await import("esbuild");
  const result = await esbuild.build({
    entryPoints: [source],
    absWorkingDir: releaseFile("", ""),
    bundle: true,
    format: "esm",
    platform: "neutral",
    target: "es2022",
    legalComments: "none",
    logLevel: "silent",
    ...settings,
    write: false,
  });
  return result.outputFiles[0]?.text ?? "";
}
