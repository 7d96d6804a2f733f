// Finds plugins, evaluates each on first use, and caches the result or the error. To evaluate a plugin is to get its
// manifest: its definition as data.
//
// Bundled plugins are part of the release. They are named by their files, and load lazily. Configured ones are listed
// in the node's configuration file, and must be evaluated to learn their names. Evaluation runs the module, so it
// happens in the sandbox. Only transports are then imported into this process.

import { existsSync, realpathSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename, dirname, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import type { PluginKind } from "../../../sdk/mod.ts";
import { didYouMean } from "../../model/nearest.ts";
import { KINDS, PLUGIN_KINDS, referenceOf, type SandboxedKind } from "../../model/plugin-kinds.ts";
import type { Trust } from "../../model/plugins/schema.ts";
import { resultWithin } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { markClosed } from "../package/known-closed.ts";
import type { PluginSource } from "../package/module-file.ts";
import { FROM_SOURCE } from "../package/release-file.ts";
import { PluginError } from "../plugin-error.ts";
import type { Summary } from "../sandbox/wire.ts";
import { bundledFiles, bundledSummary } from "./bundled.ts";
import { checkTransport, type Manifest } from "./manifest.ts";
import { defaultExport } from "./summary.ts";

export type { PluginSource };

/**
 * The time for importing a transport. One that takes longer, however busy the machine, is stuck in a top-level await.
 */
const IMPORT_TIMEOUT_MS = 60_000;

/** After a transient failure, a plugin can be evaluated again this much later. */
const RETRY_MS = 5_000;

export interface FoundPlugin {
  readonly origin: "bundled" | "configured" | "agreed";
  readonly file: string;
  readonly kind: PluginKind | undefined;
  /** Its declared name, or its file name if evaluation failed. */
  readonly name: string;
  readonly trust: Trust;
  readonly source?: PluginSource;
  readonly manifest?: Manifest;
  readonly problem?: PluginError;
}

/**
 * Gets a plugin's manifest by running it in the sandbox. A bundled plugin comes with its `summary`, and is not run.
 * Rejects with PluginError.
 */
export type Evaluate = (
  source: PluginSource,
  summary?: Summary,
) => Promise<{ readonly manifest: Manifest; readonly trust: Trust }>;

export interface LoaderOptions {
  /** Paths or package names, relative to `pluginsBase`. */
  readonly plugins: readonly string[];
  /** Like `plugins`, but these get full trust if they ask for it. */
  readonly trustedPlugins?: readonly string[] | undefined;
  readonly pluginsBase: string;
  readonly bundleFolder: string;
  readonly evaluate: Evaluate;
}

interface ConfiguredEntry {
  readonly entry: string;
  readonly base: string;
  /** It is listed in `trustedPlugins`. */
  readonly isTrusted: boolean;
}

export type UsablePlugin = FoundPlugin & { readonly source: PluginSource; readonly manifest: Manifest };

export interface Reloaded {
  readonly kind: SandboxedKind;
  readonly name: string;
}

/** Selects plugins without running them. */
export type PluginFilter = (plugin: Pick<FoundPlugin, "kind" | "name">) => boolean;

export interface Loader {
  /** Finds a usable plugin. Throws PluginError: `plugin-not-found`, or the plugin's own problem. */
  find(kind: PluginKind, name: string): Promise<UsablePlugin>;
  /**
   * Every plugin, usable or refused, by kind and name. Of the release's plugins, only those that are `wanted` are
   * loaded.
   */
  all(wanted?: PluginFilter): Promise<readonly FoundPlugin[]>;
  configured(): Promise<readonly FoundPlugin[]>;
  /**
   * Reloads the `trustedPlugins` entry for this path. Throws PluginError, and keeps the old version, if there is none
   * or the new files are unusable.
   */
  reload(path: string): Promise<Reloaded>;
}

/** Imports a transport into this process, where it is not confined to its `ctx`. */
export async function importTransport({ shown, module }: PluginSource): Promise<ReturnType<typeof checkTransport>> {
  try {
    const loaded: unknown = await resultWithin(IMPORT_TIMEOUT_MS, import(pathToFileURL(module).href));
    if (loaded !== undefined) return checkTransport(defaultExport(loaded), shown);
  } catch (error) {
    if (error instanceof PluginError) throw error;
    throw new PluginError("plugin-import", `${shown} failed while it was loaded: ${errorText(error)}.`);
  }

  const text = `${shown} did not finish loading within ${IMPORT_TIMEOUT_MS} ms: it waits for something at its top level.`;
  throw new PluginError("plugin-import", text);
}

/** Loads a plugin of the release. It is refused unless its kind and name match its path. */
async function loadBundled(kind: PluginKind, name: string, file: string, options: LoaderOptions): Promise<FoundPlugin> {
  const shown = `plugins/${KINDS[kind].folder}/${name}`;
  const found = { origin: "bundled", file, kind, name } as const;

  try {
    const needsNoBundling = kind === "transport" || !FROM_SOURCE;
    const entry = { entry: file, base: dirname(file), isTrusted: false };
    const module = needsNoBundling ? file : (await bundleLazily(entry, options.bundleFolder)).module;
    const bytes = await readFile(module);
    // The release's own file needs no check of its imports (package/closed.ts).
    if (module === file) markClosed(bytes);
    const source = { shown, module, text: bytes.toString("utf8") };

    const { manifest, trust } =
      kind === "transport"
        ? await importedTransport(source)
        : await options.evaluate(source, await bundledSummary(file));
    if (manifest.kind !== kind || manifest.name !== name) {
      throw new PluginError(
        "plugin-manifest",
        `${shown} defines the ${manifest.kind} ${manifest.name}, which does not match its path.`,
      );
    }

    return { ...found, trust: trustOf(kind, trust), source, manifest };
  } catch (error) {
    return { ...found, trust: trustOf(kind, "sandboxed"), problem: asPluginError(error, shown) };
  }
}

/** Bundled transports are trusted without a sandbox run. */
async function importedTransport(source: PluginSource): ReturnType<Evaluate> {
  const { manifest } = await importTransport(source);
  return { manifest, trust: "in-process, trusted" };
}

/**
 * The trust with which a plugin runs. A transport runs in the network thread, even if it was evaluated in the sandbox.
 */
export function trustOf(kind: PluginKind | undefined, trust: Trust): Trust {
  return kind === "transport" && trust !== "full trust" ? "in-process, trusted" : trust;
}

function asPluginError(error: unknown, shown: string): PluginError {
  return error instanceof PluginError
    ? error
    : new PluginError("plugin-import", `${shown} cannot be loaded: ${errorText(error)}.`);
}

/** The fallback name: that of the file, or of the directory for an entry file. */
function nameOfFile(entry: string): string {
  const bare = basename(entry).replace(/\.[cm]?[jt]s$/, "");
  return bare === "mod" || bare === "index" ? basename(dirname(entry)) : bare;
}

async function loadConfigured(configured: ConfiguredEntry, options: LoaderOptions): Promise<FoundPlugin> {
  const { entry } = configured;
  const shown = `Plugin ${entry}`;
  try {
    const bundled = await bundleLazily(configured, options.bundleFolder);
    const { manifest, trust } = await options.evaluate(bundled);
    const { kind, name } = manifest;
    // A transport runs inside the node, so it is bundled again, with the real globals of Node.js.
    const runsInProcess = trustOf(kind, trust) === "in-process, trusted";
    const source = runsInProcess ? await bundleLazily(configured, options.bundleFolder, true) : bundled;
    return { origin: "configured", file: entry, kind, name, trust: trustOf(kind, trust), source, manifest };
  } catch (error) {
    return {
      origin: "configured",
      file: entry,
      kind: undefined,
      name: nameOfFile(entry),
      trust: "sandboxed",
      problem: asPluginError(error, shown),
    };
  }
}

/** Of two plugins with the same kind and name, the second is refused. */
function refuseDuplicates(
  found: readonly FoundPlugin[],
  bundled: (kind: PluginKind) => Map<string, string>,
): FoundPlugin[] {
  const seen = new Map<string, string>();
  return found.map((one) => {
    if (one.kind === undefined) return one;
    const key = `${one.kind} ${one.name}`;
    const other = bundled(one.kind).has(one.name) ? "the release itself" : seen.get(key);
    seen.set(key, other ?? one.file);
    if (other === undefined) return one;
    const problem = new PluginError(
      "plugin-duplicate",
      `Plugin ${one.file} defines the ${one.kind} ${one.name}, which ${other} defines already.`,
    );
    return { origin: one.origin, file: one.file, kind: one.kind, name: one.name, trust: one.trust, problem };
  });
}

/** Caches evaluations. A transient failure expires. */
class EvaluationCache {
  readonly #found = new Map<string, Promise<FoundPlugin>>();

  get(key: string, load: () => Promise<FoundPlugin>): Promise<FoundPlugin> {
    const known = this.#found.get(key);
    if (known !== undefined) return known;
    const fresh = load();
    this.#found.set(key, fresh);
    fresh.then(({ problem }) => {
      if (problem?.isTransient === true)
        setTimeout(() => this.#found.get(key) === fresh && this.#found.delete(key), RETRY_MS).unref();
    });
    return fresh;
  }

  replace(key: string, found: FoundPlugin): void {
    this.#found.set(key, Promise.resolve(found));
  }
}

/** Loads the bundler lazily. */
async function bundleLazily(
  { entry, base, isTrusted }: ConfiguredEntry,
  directory: string,
  realGlobals = false,
): Promise<PluginSource> {
  const { bundlePlugin } = await import("../package/configured.ts");
  return await bundlePlugin(entry, base, directory, { isTrusted, realGlobals });
}

/** The entries of `plugins` and `trustedPlugins`, without duplicates. An entry in both lists is trusted. */
function entriesOf({ plugins, trustedPlugins = [], pluginsBase: base }: LoaderOptions): ConfiguredEntry[] {
  const trusted = new Map(trustedPlugins.map((entry) => [resolve(base, entry), entry]));
  const others = [...new Set(plugins)].filter((entry) => !trusted.has(resolve(base, entry)));
  return [
    ...others.map((entry) => ({ entry, base, isTrusted: false })),
    ...[...trusted.values()].map((entry) => ({ entry, base, isTrusted: true })),
  ];
}

/**
 * The entry of `trustedPlugins` for a path. The path only selects it: nothing is loaded that the configuration lacks.
 */
function grantedEntry(path: string, options: LoaderOptions): ConfiguredEntry {
  const real = (one: string): string => (existsSync(one) ? realpathSync(one) : one);
  const found = entriesOf(options).find(
    ({ entry, base, isTrusted }) => isTrusted && real(resolve(base, entry)) === real(path),
  );
  if (found !== undefined) return found;
  const text = `This node grants no full trust to ${path}. Add "trustedPlugins": [${JSON.stringify(path)}] to its configuration file, and restart it.`;
  throw new PluginError("plugin-trust", text);
}

/** Checks that a reloaded plugin has kept its kind and name, by which resources refer to it, and returns them. */
function replacementOf(before: FoundPlugin, { kind, name, file, problem }: FoundPlugin): Reloaded {
  if (problem !== undefined) throw problem;
  if (
    kind !== undefined &&
    kind !== "transport" &&
    (before.kind === undefined || (before.kind === kind && before.name === name))
  )
    return { kind, name };
  const what = kind === "transport" ? "is a transport" : `was the ${before.kind} ${before.name}`;
  throw new PluginError("plugin-kind", `Plugin ${file} ${what}, so only a restart of the node loads it again.`);
}

function namesOf(kind: PluginKind, configured: readonly FoundPlugin[]): string[] {
  const others = configured.filter((one) => one.kind === kind && one.problem === undefined);
  return [...bundledFiles(kind).keys(), ...others.map(({ name }) => name)];
}

/** Loads nothing until it is requested. */
export function createLoader(options: LoaderOptions): Loader {
  const bundled = new Map(PLUGIN_KINDS.map((kind) => [kind, bundledFiles(kind)]));
  const filesOf = (kind: PluginKind): Map<string, string> => bundled.get(kind) ?? new Map();
  const cache = new EvaluationCache();
  const loadOne = (kind: PluginKind, name: string, file: string): Promise<FoundPlugin> =>
    cache.get(file, () => loadBundled(kind, name, file, options));
  const loadAllConfigured = async (): Promise<readonly FoundPlugin[]> => {
    const found = entriesOf(options).map((one) => cache.get(one.entry, () => loadConfigured(one, options)));
    return refuseDuplicates(await Promise.all(found), filesOf);
  };

  return {
    async find(kind, name) {
      const file = filesOf(kind).get(name);
      const others = file === undefined ? await loadAllConfigured() : [];
      const found =
        file === undefined
          ? others.find((one) => one.kind === kind && one.name === name)
          : await loadOne(kind, name, file);
      if (found?.manifest !== undefined && found.source !== undefined)
        return { ...found, manifest: found.manifest, source: found.source };
      if (found?.problem !== undefined) throw found.problem;

      // A broken plugin with this file name is probably the one meant.
      const meant = others.find((one) => one.kind === undefined && one.name === name)?.problem;
      if (meant !== undefined) throw meant;

      const broken = others.filter((one) => one.problem !== undefined).map((one) => one.file);
      const untrusted = others.find((one) => one.problem?.code === "plugin-trust")?.problem;
      // A plugin that was refused full trust may be the one meant. Its name is unknown, because none of its code has
      // run.
      if (untrusted !== undefined && kind === "transport") throw untrusted;

      const brokenHint =
        broken.length === 0 ? "" : ` It may be one of those that could not be loaded: ${broken.join(", ")}.`;
      throw new PluginError(
        "plugin-not-found",
        `There is no ${kind} ${referenceOf(kind, name)} on this node.${didYouMean(name, namesOf(kind, others))}${brokenHint}`,
      );
    },
    configured: loadAllConfigured,
    async reload(path) {
      const granted = grantedEntry(path, options);
      const before = await cache.get(granted.entry, () => loadConfigured(granted, options));
      const fresh = await loadConfigured(granted, options);
      const reference = replacementOf(before, fresh);
      cache.replace(granted.entry, fresh);
      return reference;
    },
    async all(wanted = () => true) {
      const own = PLUGIN_KINDS.flatMap((kind) =>
        [...filesOf(kind)].flatMap(([name, file]) => (wanted({ kind, name }) ? [loadOne(kind, name, file)] : [])),
      );
      const found = [...(await Promise.all(own)), ...(await loadAllConfigured()).filter(wanted)];
      const order = (one: FoundPlugin): string => `${one.kind ?? "~"} ${one.name}`;
      return found.sort((a, b) => (order(a) < order(b) ? -1 : 1));
    },
  };
}
