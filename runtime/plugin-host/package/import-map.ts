// Reads a package's deno.json or deno.jsonc, and applies its import map (`imports`, `scopes`, `importMap`).

import { existsSync, realpathSync, statSync } from "node:fs";
import { dirname, join, relative, resolve, sep } from "node:path";
import { fileURLToPath, pathToFileURL } from "node:url";
import { evaluate, parse } from "@humanwhocodes/momoa";
import { isRecord } from "../../kernel/objects.ts";
import { readFileBounded } from "../../os/bounded-read.ts";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { MAX_SETTINGS_BYTES } from "./limits.ts";
import { installedVersion, parseNpmSpecifier } from "./npm-specifier.ts";

const RELATIVE_OR_ABSOLUTE = /^\.{0,2}\//;
const PACKAGE_SCHEME = /^(npm|jsr):/;

type Settings = Readonly<Record<string, unknown>>;

export function denoSettingsFile(directory: string): string | undefined {
  return ["deno.json", "deno.jsonc"].map((name) => join(directory, name)).find(existsSync);
}

/** Reads a settings file, which must be inside `root`, the package's real path. Throws PluginError `plugin-package`. */
export function readDenoSettings(file: string, root: string): Settings {
  try {
    if (!realpathSync(file).startsWith(join(root, sep)) || !statSync(file).isFile())
      throw new Error(`it is not a file in ${root}`);

    const text = new TextDecoder().decode(readFileBounded(file, MAX_SETTINGS_BYTES)).trimEnd();
    const settings = evaluate(parse(text || "{}", { mode: "jsonc", allowTrailingCommas: true }));
    if (isRecord(settings)) return settings;
    throw new Error("it is not an object");
  } catch (error) {
    throw new PluginError("plugin-package", `${file} cannot be read: ${errorText(error)}.`);
  }
}

/** Paths become URLs, so that they can be compared. */
function normalized(specifier: string, file: string): string {
  return RELATIVE_OR_ABSOLUTE.test(specifier) ? new URL(specifier, pathToFileURL(file)).href : specifier;
}

/** The entries of an import map's table, the longest key first. */
function entriesOf(table: unknown, file: string): (readonly [string, unknown])[] {
  return Object.entries(isRecord(table) ? table : {})
    .map(([key, value]) => [normalized(key, file), value] as const)
    .sort(([first], [second]) => second.length - first.length);
}

function matches(key: string, specifier: string): boolean {
  return key === specifier || (key.endsWith("/") && specifier.startsWith(key));
}

function targetIn(imports: unknown, file: string, specifier: string): string | undefined {
  for (const [key, target] of entriesOf(imports, file)) {
    // As in Deno, the name of a package also covers the paths in it.
    const isInPackage = PACKAGE_SCHEME.test(String(target)) && specifier.startsWith(`${key}/`);
    if (!isInPackage && !matches(key, specifier)) continue;

    if (typeof target === "string" && (target.endsWith("/") || !key.endsWith("/")))
      return normalized(target + specifier.slice(key.length), file);
    const expected = key.endsWith("/") ? 'a string that ends with "/"' : "a string";
    throw new PluginError("plugin-package", `${file} maps "${key}" to ${JSON.stringify(target)}. Write ${expected}.`);
  }
  return undefined;
}

/** The maps of a package. No file outside of `root` counts, so that a bundle is the same on every machine. */
export class ImportMaps {
  readonly #root: string;
  readonly #settings = new Map<string, Settings>();

  constructor(root: string) {
    this.#root = root;
  }

  /** The files that were read so far. */
  get files(): string[] {
    return [...this.#settings.keys()];
  }

  /**
   * Maps an import, and returns the specifier to resolve instead (for a file, an absolute path). The nearest map with
   * an entry counts. The SDK and the imports of libraries are never mapped. Throws PluginError `plugin-package`.
   */
  apply(specifier: string, importer: string): string {
    const parts = relative(this.#root, importer).split(sep);
    if (specifier === "systole/sdk" || parts[0] === ".." || parts.includes("node_modules")) return specifier;

    for (let depth = parts.length - 1; depth >= 0; depth -= 1) {
      const file = denoSettingsFile(join(this.#root, ...parts.slice(0, depth)));
      const target = file === undefined ? undefined : this.#lookup(file, specifier, importer);
      if (target !== undefined) return this.#localTarget(target, importer);
    }
    return specifier;
  }

  #lookup(settingsFile: string, specifier: string, importer: string): string | undefined {
    const { importMap, ...inline } = this.#read(settingsFile);
    const isSeparate = typeof importMap === "string" && !("imports" in inline || "scopes" in inline);
    const file = isSeparate ? resolve(dirname(settingsFile), importMap) : settingsFile;

    const { imports, scopes } = this.#read(file);
    const scoped = entriesOf(scopes, file).filter(([scope]) => matches(scope, pathToFileURL(importer).href));
    return [...scoped.map(([, table]) => table), imports]
      .map((table) => targetIn(table, file, normalized(specifier, importer)))
      .find((target) => target !== undefined);
  }

  /**
   * Turns a map's target into a local one. `npx jsr add` installs a package of JSR into node_modules, under its own
   * name.
   */
  #localTarget(target: string, importer: string): string {
    if (target.startsWith("file:")) return fileURLToPath(target);

    const npmTarget = target.replace(/^jsr:/, "npm:");
    const name = parseNpmSpecifier(npmTarget)?.name;
    const isInstalled = name !== undefined && installedVersion(name, dirname(importer), this.#root) !== undefined;
    return isInstalled ? npmTarget : target;
  }

  #read(file: string): Settings {
    const settings = this.#settings.get(file) ?? readDenoSettings(file, this.#root);
    this.#settings.set(file, settings);
    return settings;
  }
}
