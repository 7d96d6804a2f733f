// Gives a test under `deno test` the bundle of each plugin that it imports, as hooks.ts does for Node.js. The export
// condition "deno" loads this file with the SDK's test kits.
//
// Deno links a test's imports before any hook can be registered. So the default export of each imported plugin is
// overwritten here with that of its bundle, before the test's own code runs.

import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { stop as stopBundler } from "esbuild";
import { bundleLoaders, extendStackTraces } from "../../../sdk/testing/conformance/hooks.ts";
import { importedPluginFiles } from "../../../sdk/testing/conformance/plugin-file.ts";
import { isRecord } from "../../kernel/objects.ts";
import { mapImport } from "./project.ts";
import { testModuleOf } from "./test-module.ts";

declare const Deno: { readonly mainModule: string };

async function defaultExport(file: string): Promise<unknown> {
  return Reflect.get(await import(pathToFileURL(file).href), "default");
}

/** Imports a bundle. Each call gives a fresh module instance. */
async function importBundle(source: string): Promise<unknown> {
  const directory = mkdtempSync(join(tmpdir(), "systole-kit-"));
  const file = join(directory, "bundle.mjs");
  try {
    writeFileSync(file, source);
    return await defaultExport(file);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

async function replaceWithBundle(file: string): Promise<void> {
  const source = await testModuleOf(file);
  if (source === undefined) return;

  const plugin = await defaultExport(file);
  if (!isRecord(plugin)) return;
  Object.assign(plugin, await importBundle(source));
  bundleLoaders.set(plugin, () => importBundle(source));
}

// The virtual clocks of the kits cannot see the timer behind Deno's own version.
AbortSignal.timeout = (delayMs) => {
  const controller = new AbortController();
  const reason = new DOMException("The operation was aborted due to timeout", "TimeoutError");
  setTimeout(() => controller.abort(reason), delayMs).unref();
  return controller.signal;
};

extendStackTraces();
try {
  for (const file of importedPluginFiles(fileURLToPath(Deno.mainModule), mapImport)) await replaceWithBundle(file);
} finally {
  await stopBundler();
}
