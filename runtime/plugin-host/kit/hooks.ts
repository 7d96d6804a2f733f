// Node.js module hooks that give a test the bundle of a plugin file that it imports, and apply the import map of a
// deno.json to the other files. Registered by sdk/testing/conformance/hooks.ts.

import type { LoadHook, ResolveHook } from "node:module";
import { fileURLToPath, pathToFileURL } from "node:url";
import { BUNDLE_QUERY, type HookSettings } from "../../../sdk/testing/conformance/hooks.ts";
import { isPluginFile } from "../../../sdk/testing/conformance/plugin-file.ts";
import { parseNpmSpecifier } from "../package/npm-specifier.ts";
import { PluginError } from "../plugin-error.ts";
import { mapImport } from "./project.ts";
import { testModuleOf } from "./test-module.ts";

let bundlesEveryPlugin = false;
const namedPlugins = new Set<string>();
/** The test module of each file. It is cached, because the kit loads a plugin many times. */
const modules = new Map<string, Promise<string | undefined>>();

/** Called for each registration. Settings accumulate. */
function initialize({ everyPlugin, file }: HookSettings): void {
  bundlesEveryPlugin ||= everyPlugin === true;
  if (file !== undefined) namedPlugins.add(file);
}

/**
 * Marks an import as mapped. Each registration adds the hooks to the chain again, but an import is mapped only once.
 */
const MAPPED_CONDITION = "systole-mapped";

const resolve: ResolveHook = (specifier, context, next) => {
  const { parentURL, conditions } = context;
  if (!parentURL?.startsWith("file:") || conditions.includes(MAPPED_CONDITION)) return next(specifier, context);

  const mapped = mapImport(specifier, fileURLToPath(parentURL));
  const target = parseNpmSpecifier(mapped)?.bare ?? mapped;
  if (target === specifier) return next(specifier, context);

  const url = target.startsWith("/") ? pathToFileURL(target).href : target;
  return next(url, { ...context, conditions: [...conditions, MAPPED_CONDITION] });
};

const load: LoadHook = async (url, context, next) => {
  if (!url.startsWith("file:")) return await next(url, context);
  const file = fileURLToPath(url);
  const isRequested = new URL(url).searchParams.has(BUNDLE_QUERY) || namedPlugins.has(file);
  if (!isRequested && !(bundlesEveryPlugin && isPluginFile(file, mapImport))) return await next(url, context);
  const module = modules.get(file) ?? testModuleOf(file);
  modules.set(file, module);
  const source = await module.catch((error: unknown) => {
    // A stack trace through the loader would only hide the message.
    throw error instanceof PluginError ? Object.assign(error, { stack: error.message }) : error;
  });
  return source === undefined ? await next(url, context) : { format: "module", source, shortCircuit: true };
};

// Node.js calls them by these names.
export { initialize, load, resolve };
