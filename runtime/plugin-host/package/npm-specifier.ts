// Resolves `npm:name@range/path` to the package in the plugin's own node_modules. Nothing is downloaded.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import satisfies from "semver/functions/satisfies.js";
import validRange from "semver/ranges/valid.js";
import { isRecord } from "../../kernel/objects.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";

export interface NpmSpecifier {
  readonly name: string;
  readonly range: string | undefined;
  /** The same import without `npm:` and the range. */
  readonly bare: string;
}

export function parseNpmSpecifier(specifier: string): NpmSpecifier | undefined {
  const [, name, range, path = ""] = /^npm:\/?((?:@[\w.~-]+\/)?\w[\w.~-]*)(?:@([^/]+))?(\/.*)?$/.exec(specifier) ?? [];
  return name === undefined ? undefined : { name, range, bare: `${name}${path}` };
}

/** The version of the package in a directory; undefined where there is none. */
export function versionIn(directory: string): string | undefined {
  const settings: unknown = tryOrUndefined(() => JSON.parse(readFileSync(join(directory, "package.json"), "utf8")));
  return isRecord(settings) ? String(settings["version"]) : undefined;
}

/** The version that an import from `directory` finds, within `folder`. */
export function installedVersion(name: string, directory: string, folder: string): string | undefined {
  for (let at = directory; at.startsWith(folder); at = dirname(at)) {
    const path = join(at, "node_modules", name);
    if (existsSync(path)) return versionIn(path);
    if (at === dirname(at)) break;
  }
  return undefined;
}

/**
 * Whether a version is in a range. A tag such as `latest` cannot be checked without the registry, and fits any version.
 */
export function fitsRange(version: string, range: string | undefined): boolean {
  return range === undefined || validRange(range) === null || satisfies(version, range, { includePrerelease: true });
}
