// esbuild plugin that resolves a package's imports, and refuses forbidden ones before anything is read.
//
// "Provided" modules are those that Systole adds to a bundle (provided.ts): the SDK, stubs, and the standard APIs,
// which implement `fetch`, `node:fs` and the like on top of `ctx`.

import { relative, sep } from "node:path";
import type { OnLoadArgs, OnLoadResult, OnResolveArgs, OnResolveResult, Plugin, PluginBuild } from "esbuild";
import type { PluginErrorCode } from "../../../sdk/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { ALLOWED_MODULES } from "./allowed-modules.ts";
import { denoUse, jsrEquivalent } from "./deno-equivalents.ts";
import { ImportMaps } from "./import-map.ts";
import { fitsRange, installedVersion, parseNpmSpecifier, versionIn } from "./npm-specifier.ts";
import { readOwnFile } from "./own-file.ts";
import { loadProvided, PROVIDED, provided, providedRelative, zxDirectory } from "./provided.ts";
import type { PackageSource } from "./source.ts";
import { builtinName, standardModule } from "./standard-modules.ts";

/**
 * The two forms of zx: `bound` runs its commands through `ctx`, and is what a plugin gets. `real` is what that form
 * itself imports.
 */
const ZX: Readonly<Record<string, { readonly bound: string; readonly real: string }>> = {
  zx: { bound: "standard/zx/zx.ts", real: "zx/build/index.js" },
  "zx/core": { bound: "standard/zx/core.ts", real: "zx/build/core.js" },
};

/**
 * A comment that overrides a file's own `sourceMappingURL`, which esbuild would read wherever it leads. The last
 * counts.
 */
const NO_SOURCE_MAP = "\n//# sourceMappingURL=none:";

/** Marks a lookup of the resolver itself. */
const DEFAULT_LOOKUP = Symbol("default lookup");

export function isDependency(path: string): boolean {
  return path.split(sep).includes("node_modules");
}

export class Resolver {
  /** The first refusal. It is kept here, because esbuild would pass on only its text. */
  refusal: PluginError | undefined;
  /** The package imports a module that needs the standard APIs. */
  usesStandardModule = false;
  readonly #source: PackageSource;
  readonly #importMaps: ImportMaps;
  readonly #providedAreExternal: boolean;
  readonly #addsLegacyCiphers: boolean;

  /**
   * With `providedAreExternal`, only the package's own code is bundled. With `addsLegacyCiphers`, its `node:crypto`
   * gets the ciphers that Deno lacks.
   */
  constructor(source: PackageSource, providedAreExternal: boolean, addsLegacyCiphers = false) {
    this.#source = source;
    this.#importMaps = new ImportMaps(source.directory);
    this.#providedAreExternal = providedAreExternal;
    this.#addsLegacyCiphers = addsLegacyCiphers;
  }

  get plugin(): Plugin {
    return {
      name: "systole-closed-folder",
      setup: (build) => {
        build.onResolve({ filter: /.*/ }, async (args) => {
          if (args.pluginData === DEFAULT_LOOKUP) return undefined;
          const found = await this.#resolveMapped(args, build);
          if (found?.namespace !== PROVIDED || !this.#providedAreExternal) return found;
          return { path: `${PROVIDED}:${found.path}`, external: true };
        });
        build.onLoad({ filter: /.*/, namespace: PROVIDED }, ({ path }) => loadProvided(path));
        build.onLoad({ filter: /.*/, namespace: "file" }, (args) => this.#load(args));
      },
    };
  }

  #refuse(code: PluginErrorCode, clause: string): OnResolveResult & OnLoadResult {
    this.refusal ??= new PluginError(code, `Plugin ${this.#source.shown} is refused: ${clause}`);
    return { errors: [{ text: clause }] };
  }

  /** Resolves an import after applying the import map. The map's target is checked like any other import. */
  async #resolveMapped(args: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult | undefined> {
    try {
      const path = isImportOfSystole(args) ? args.path : this.#importMaps.apply(args.path, args.importer);
      const result = await this.#resolve({ ...args, path }, build);
      if (result !== undefined || path === args.path) return result;

      const found = await defaultLookup(path, args, build);
      if (found.errors.length === 0) return { path: found.path, sideEffects: found.sideEffects };
      const loads = `${this.#shown(args.importer)} loads ${args.path}`;
      return this.#refuse("plugin-syntax", `${loads}, which the import map resolves to ${path}. That does not exist.`);
    } catch (error) {
      if (error instanceof PluginError) return this.#refuse(error.code, error.message);
      throw error;
    }
  }

  async #resolve(args: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult | undefined> {
    const { path, importer, namespace } = args;
    if (path === "systole/sdk") return provided("sdk");
    // The namespace is checked too, because a package can have a file with the entry's name.
    if (isImportOfSystole(args) && path.startsWith(`${PROVIDED}:`) && !path.includes(".."))
      return provided(path.slice(PROVIDED.length + 1));

    const builtin = builtinName(path);
    if (builtin !== undefined) return this.#resolveBuiltin(builtin, args);
    if (Object.hasOwn(ZX, path)) {
      this.usesStandardModule = true;
      return provided(`${ZX[path]?.[namespace === PROVIDED ? "real" : "bound"]}`);
    }
    if (namespace === PROVIDED) return path.startsWith(".") ? providedRelative(importer, path) : this.#missing(path);
    if (path.startsWith("npm:")) return await this.#resolveNpm(args, build);

    const isAddress = /^[A-Za-z][A-Za-z0-9+.-]*:/.test(path);
    if (this.#isOptional(args)) return isAddress ? this.#missing(path) : await this.#resolveOptional(args, build);
    if (!isAddress) return undefined;
    const advice = path.startsWith("jsr:") ? jsrEquivalent(path) : "Put the module into the plugin's own directory";
    return this.#refuse("plugin-closed", `${this.#shown(importer)} loads ${path}. ${advice}.`);
  }

  #shown(file: string): string {
    return relative(this.#source.directory, file);
  }

  /** Whether this is a library's dynamic load. Libraries try modules that may not be installed, and catch the error. */
  #isOptional({ kind, importer }: OnResolveArgs): boolean {
    return (kind === "require-call" || kind === "dynamic-import") && isDependency(this.#shown(importer));
  }

  /** Resolves to a stub for a module that is not in the bundle. Loading it throws MODULE_NOT_FOUND. */
  #missing(path: string): OnResolveResult {
    this.usesStandardModule = true;
    return provided(`missing/${path}`);
  }

  async #resolveOptional(args: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult> {
    const found = await defaultLookup(args.path, args, build);
    const isInside = found.path.startsWith(`${this.#source.directory}${sep}`);
    if (found.errors.length > 0 || !isInside || found.path.endsWith(".node")) return this.#missing(args.path);
    return { path: found.path, sideEffects: found.sideEffects };
  }

  /**
   * Resolves a module of Node.js (standard-modules.ts). A `pure` one has no I/O, and stays an import. A `layer` is
   * replaced by its standard API. An `unavailable` one becomes a stub that throws when it is used, so that a library
   * that only imports it still loads.
   */
  #resolveBuiltin(name: string, args: OnResolveArgs): OnResolveResult {
    const { kind, importer, namespace } = args;
    const isStandard = namespace === PROVIDED && importer.startsWith("standard/");
    const found = isStandard && ALLOWED_MODULES.has(name) ? ({ is: "pure" } as const) : standardModule(name);
    if (found === undefined) {
      if (namespace === PROVIDED || this.#isOptional(args)) return this.#missing(`node:${name}`);
      return this.#refuse("plugin-closed", `${this.#shown(importer)} loads node:${name}; there is no such module.`);
    }

    if (found.is !== "pure") this.usesStandardModule = true;
    if (found.is === "unavailable") return provided(`unavailable/${name}`);
    // A closed bundle has static imports only.
    if (kind === "require-call" || (kind === "dynamic-import" && found.is === "pure"))
      return provided(`required/${name}`);
    if (name === "os" && (namespace === PROVIDED || isDependency(this.#shown(importer))))
      return provided("standard/library-os.ts");
    if (name === "crypto" && this.#addsLegacyCiphers && !isStandard) return provided("standard/legacy-ciphers.ts");
    if (found.is === "layer") return provided(`standard/${found.file}`);
    return { path: `node:${name}`, external: true, sideEffects: false };
  }

  async #resolveNpm(args: OnResolveArgs, build: PluginBuild): Promise<OnResolveResult> {
    const loads = `${this.#shown(args.importer)} loads ${args.path}`;
    const wanted = parseNpmSpecifier(args.path);
    if (wanted === undefined) return this.#refuse("plugin-closed", `${loads}, which names no npm package.`);
    const { name, range, bare } = wanted;
    if (Object.hasOwn(ZX, bare)) {
      const own = `${versionIn(zxDirectory())}`;
      if (fitsRange(own, range)) return (await this.#resolve({ ...args, path: bare }, build)) ?? {};
      return this.#refuse("plugin-outside", `${loads}, but plugins get Systole's zx, which is ${own}.`);
    }

    const version = installedVersion(name, args.resolveDir, this.#source.directory);
    if (version === undefined || !fitsRange(version, range)) {
      const has = version === undefined ? `no ${name}` : `${name} ${version}`;
      const install = `npm install "${name}${range === undefined ? "" : `@${range}`}"`;
      return this.#refuse("plugin-outside", `${loads}, but its directory has ${has}. Run there: ${install}.`);
    }
    const { path, sideEffects, errors } = await defaultLookup(bare, args, build);
    return errors.length > 0 ? { errors } : { path, sideEffects };
  }

  async #load(args: OnLoadArgs): Promise<OnLoadResult> {
    const file = readOwnFile(args.path, args.with, this.#source.directory);
    // `isText` is false only for a file that is not UTF-8.
    if ("problem" in file) return this.#refuse(file.isText ? "plugin-outside" : "plugin-syntax", file.problem);
    const shown = this.#shown(args.path);
    if (file.loader === undefined || file.loader === "json") return file;
    const text = String(file.contents);
    const use = isDependency(shown) ? undefined : await denoUse(text, file.loader);
    if (use !== undefined) return this.#refuse("plugin-closed", `${shown}:${use}.`);
    return text.includes("sourceMappingURL") ? { ...file, contents: `${text}${NO_SOURCE_MAP}` } : file;
  }
}

export const ENTRY_FILE = "systole:entry.js";

/** Whether the importer is a provided module or the generated entry, as opposed to a file of the package. */
function isImportOfSystole({ namespace, importer }: OnResolveArgs): boolean {
  return namespace !== "file" || importer === "" || importer.endsWith(ENTRY_FILE);
}

function defaultLookup(path: string, { kind, importer, resolveDir }: OnResolveArgs, build: PluginBuild) {
  return build.resolve(path, { kind, importer, resolveDir, pluginData: DEFAULT_LOOKUP });
}
