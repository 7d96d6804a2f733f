// Node.js module hooks that give a test the bundle of a plugin file that it imports. Registered by
// sdk/testing/conformance/hooks.ts.

import type { LoadHook } from "node:module";
import { fileURLToPath } from "node:url";
import { BUNDLE_QUERY, type HookSettings } from "../../../sdk/testing/conformance/hooks.ts";
import { isPluginFile } from "../../../sdk/testing/conformance/plugin-file.ts";
import { PluginError } from "../plugin-error.ts";
import { testModuleOf } from "./test-module.ts";

let bundlesEveryPlugin = false;
const namedPlugins = new Set<string>();
/** By file: the kit loads a plugin many times. */
const modules = new Map<string, Promise<string | undefined>>();

/** Called for each registration. Settings accumulate. */
function initialize({ everyPlugin, file }: HookSettings): void {
  bundlesEveryPlugin ||= everyPlugin === true;
  if (file !== undefined) namedPlugins.add(file);
}

const load: LoadHook = async (url, context, next) => {
  if (!url.startsWith("file:")) return await next(url, context);
  const file = fileURLToPath(url);
  const isRequested = new URL(url).searchParams.has(BUNDLE_QUERY) || namedPlugins.has(file);
  if (!isRequested && !(bundlesEveryPlugin && isPluginFile(file))) return await next(url, context);
  const module = modules.get(file) ?? testModuleOf(file);
  modules.set(file, module);
  const source = await module.catch((error: unknown) => {
    // A stack trace through the loader would only hide the message.
    throw error instanceof PluginError ? Object.assign(error, { stack: error.message }) : error;
  });
  return source === undefined ? await next(url, context) : { format: "module", source, shortCircuit: true };
};

// Node.js calls them by these names.
export { initialize, load };
