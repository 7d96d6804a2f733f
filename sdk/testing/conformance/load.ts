// Replaces an imported plugin with what a node would load from its file: the bundle, with the sandbox's globals.

import { basename } from "node:path";
import { fileURLToPath } from "node:url";
import type { Plugin } from "../../plugin.ts";
import { type PluginFunction, Violation } from "./finding.ts";
import { type AnySpec, messageOf } from "./harness.ts";
import { BUNDLE_QUERY, bundleLoaders, requireHooks } from "./hooks.ts";
import { isPluginFile, testBeside } from "./plugin-file.ts";
import type { Check } from "./report.ts";
import { loadedModules, scriptOf } from "./source-location.ts";

type AnyPlugin = Plugin<string, AnySpec>;

export interface Loaded<Given> {
  /** The bundle; the original if the plugin has no file or a node would refuse it. */
  readonly plugin: Given;
  /** Run before any scenario. They fail if a node would refuse the plugin. */
  readonly checks: readonly Check[];
  /** Loads a fresh module instance, as after a process restart. Absent if the plugin has no file. */
  readonly reload?: () => Promise<Given>;
}

let loads = 0;

async function defaultExport(url: string): Promise<unknown> {
  const exported: unknown = Reflect.get(await import(url), "default");
  // Outside of a package of ES modules, TypeScript is loaded as CommonJS.
  return Reflect.get(Object(exported), "default") ?? exported;
}

function isNamedAfter(file: string, name: string): boolean {
  return basename(file.replace(/(\/mod)?\.m?[jt]s$/, "")) === name;
}

/** Finds the loaded module that exports this plugin object. `definedIn`: the module of one of its functions. */
async function moduleOf(plugin: AnyPlugin, definedIn: string | undefined): Promise<string | undefined> {
  for (const url of loadedModules()) {
    const file = fileURLToPath(url);
    const isLikely = url === definedIn || isNamedAfter(file, plugin.spec.name) || testBeside(file) === process.argv[1];
    if (isLikely && isPluginFile(file) && (await defaultExport(url)) === plugin) return url;
  }
  return undefined;
}

function isSame<Given extends AnyPlugin>(value: unknown, { kind, api, spec }: Given): value is Given {
  const member = (owner: unknown, name: string): unknown => Reflect.get(Object(owner), name);
  return (
    member(value, "kind") === kind &&
    member(value, "api") === api &&
    member(member(value, "spec"), "name") === spec.name
  );
}

async function importFresh<Given extends AnyPlugin>(url: string, query: string, like: Given): Promise<Given> {
  loads += 1;
  const loaded = await defaultExport(`${url.replace(/[?#].*$/, "")}?${query}=${loads}`);
  return isSame(loaded, like) ? loaded : like;
}

/**
 * Runs a plugin without bundling it, as for one that is defined in a test. It can be reloaded only if its file is named
 * after it: reloading any other file could run the test again.
 */
function unbundled<Given extends AnyPlugin>(plugin: Given, url: string | undefined): Loaded<Given> {
  const hasFile = url?.startsWith("file:") === true && isNamedAfter(fileURLToPath(url), plugin.spec.name);
  return hasFile ? { plugin, checks: [], reload: () => importFresh(url, "reload", plugin) } : { plugin, checks: [] };
}

/** Loads the plugin's bundle, as a node would. `work`: one of the plugin's functions, used to find its file. */
export async function loadAsNode<Given extends AnyPlugin>(
  plugin: Given,
  work: PluginFunction | undefined,
): Promise<Loaded<Given>> {
  const loadBundle = bundleLoaders.get(plugin);
  if (loadBundle !== undefined) {
    const reload = () => loadBundle().then((loaded) => (isSame(loaded, plugin) ? loaded : plugin));
    return { plugin: await reload(), checks: [], reload };
  }

  const definedIn = typeof work === "function" ? scriptOf(work)?.url : undefined;
  const url = await moduleOf(plugin, definedIn);
  if (url === undefined) return unbundled(plugin, definedIn);

  requireHooks();
  const reload = (): Promise<Given> => importFresh(url, BUNDLE_QUERY, plugin);
  try {
    return { plugin: await reload(), checks: [], reload };
  } catch (error) {
    const refusal = new Violation("is-well-defined", messageOf(error));
    return { plugin, checks: [["is-well-defined", () => Promise.reject(refusal)]] };
  }
}
