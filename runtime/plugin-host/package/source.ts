// Opens a plugin package from a file, directory, tarball or npm name, and finds its entry file. Archives are unpacked
// into a temporary directory. No code of the package runs.

import { execFile } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, realpathSync, rmSync, statSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, extname, isAbsolute, join, relative, resolve, sep } from "node:path";
import { promisify } from "node:util";
import { readJson } from "../../formats/json.ts";
import { isRecord } from "../../kernel/objects.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { denoSettingsFile, readDenoSettings } from "./import-map.ts";
import { MAX_SETTINGS_BYTES } from "./limits.ts";
import { CODE_FILE, hasOnlyBundle, PACKED_FILES } from "./packed.ts";
import { unpackTarball } from "./tarball.ts";

export interface PackageSource {
  /** A real path that contains all inputs of the bundle. */
  readonly directory: string;
  readonly entry: string;
  /** As the operator named it. */
  readonly shown: string;
  /** From its package.json. */
  readonly version?: string;
  /**
   * Its package.json says `"systole": { "fullTrust": true }`. That is known without running any of its code. With full
   * trust, a plugin runs without a sandbox.
   */
  readonly asksFullTrust?: boolean;
  /** `directory` is temporary: it was unpacked from a tarball. */
  readonly isUnpacked?: boolean;
  /** `entry` is a finished bundle: see packed.ts. */
  readonly isPacked?: boolean;
  /** Its name in the registry, if it was fetched from there. */
  readonly npmName?: string;
  /** Removes temporary files. Idempotent. */
  dispose(): void;
}

/** Registry names only: no path, URL or git repository matches. */
const NPM_NAME = /^(@[a-z0-9][a-z0-9._~-]*\/)?[a-z0-9][a-z0-9._~-]*(@[A-Za-z0-9.^~*+_-]{1,64})?$/;
/** Enough for one package over a slow link. This only ends an npm that hangs. */
const NPM_TIMEOUT_MS = 120_000;
/** Lines of npm's error output to quote. */
const NPM_LINES = 3;
const NPM_OUTPUT_BYTES = 4 * 1024 * 1024;
const TARBALL = /\.(tgz|tar\.gz)$/;

/**
 * Opens the package that `spec` names. The caller must dispose of the result. `shown` is its name in messages. Throws
 * PluginError `plugin-unreadable` (missing) or `plugin-package` (invalid).
 */
export async function openPackage(spec: string, base: string, shown = spec): Promise<PackageSource> {
  const path = resolve(base, spec);
  const isPath = isAbsolute(spec) || spec.startsWith("./") || spec.startsWith("../") || existsSync(path);
  if (isPath) return openPath(shown, path);
  if (!NPM_NAME.test(spec)) {
    throw new PluginError(
      "plugin-unreadable",
      `Plugin ${spec} cannot be loaded: there is no such file, and it is not the name of an npm package.`,
    );
  }
  return await inScratch(async (scratch) => {
    const tarball = await npmPack(spec, scratch);
    return { ...(await unpacked(tarball, spec, scratch)), npmName: spec.replace(/(?<=.)@.*$/, "") };
  });
}

/** As `openPackage`, for the content of a tarball. */
export function openTarball(bytes: Uint8Array, shown: string): Promise<PackageSource> {
  return inScratch((scratch) => unpacked(shown, shown, scratch, bytes));
}

function openPath(spec: string, path: string): PackageSource | Promise<PackageSource> {
  const kind = statSync(path, { throwIfNoEntry: false });
  if (kind === undefined) {
    throw new PluginError("plugin-unreadable", `Plugin ${spec} cannot be loaded: there is no such file.`);
  }
  if (kind.isDirectory()) return directorySource(path, spec, () => undefined);
  if (TARBALL.test(path)) return inScratch((scratch) => unpacked(path, spec, scratch));
  if (!CODE_FILE.test(path)) {
    throw new PluginError(
      "plugin-package",
      `Plugin ${spec} is refused: it is neither a directory, a tarball (.tgz) nor a file of TypeScript or JavaScript.`,
    );
  }
  const file = realpathSync(path);
  const directory = dirname(file);
  return {
    directory,
    entry: basename(file),
    shown: spec,
    asksFullTrust: fileRequestsFullTrust(directory),
    dispose: () => undefined,
  };
}

function asksFullTrust({ systole }: Record<string, unknown>): boolean {
  return isRecord(systole) && systole["fullTrust"] === true;
}

/**
 * Whether the package.json beside a single file asks for full trust. A file needs none, so an unreadable one is no
 * error.
 */
function fileRequestsFullTrust(directory: string): boolean {
  return tryOrUndefined(() => asksFullTrust(packageSettings(directory, directory))) ?? false;
}

async function inScratch(make: (scratch: string) => Promise<PackageSource>): Promise<PackageSource> {
  const scratch = realpathSync(mkdtempSync(join(tmpdir(), "systole-package-")));
  try {
    return await make(scratch);
  } catch (error) {
    rmSync(scratch, { recursive: true, force: true });
    throw error;
  }
}

/** Downloads the tarball. With --ignore-scripts, npm runs none of its code. */
async function npmPack(name: string, scratch: string): Promise<string> {
  const args = ["pack", "--ignore-scripts", "--loglevel=error", "--pack-destination", scratch, "--", name];
  try {
    await promisify(execFile)("npm", args, { cwd: scratch, timeout: NPM_TIMEOUT_MS, maxBuffer: NPM_OUTPUT_BYTES });
  } catch (error) {
    const output = typeof error === "object" && error !== null && "stderr" in error ? String(error.stderr) : "";
    const lines = output
      .split("\n")
      .flatMap((line) => /^npm error (?!A complete log|code )(.*\S)/.exec(line)?.[1] ?? []);
    const why = lines.length === 0 ? errorText(error) : lines.slice(0, NPM_LINES).join("; ");
    throw new PluginError("plugin-unreadable", `Plugin ${name} cannot be fetched with npm: ${why}.`);
  }
  const tarball = readdirSync(scratch).find((file) => TARBALL.test(file));
  if (tarball === undefined) throw new PluginError("plugin-package", `npm gave no tarball for ${name}.`);
  return join(scratch, tarball);
}

async function unpacked(tarball: string, spec: string, scratch: string, bytes?: Uint8Array): Promise<PackageSource> {
  const directory = join(scratch, "unpacked");
  await unpackTarball(tarball, directory, bytes);
  // npm puts everything below one directory, usually "package".
  const [only, ...more] = existsSync(directory) ? readdirSync(directory) : [];
  const top =
    only !== undefined && more.length === 0 && !existsSync(join(directory, "package.json"))
      ? join(directory, only)
      : directory;
  return { ...directorySource(top, spec, () => rmSync(scratch, { recursive: true, force: true })), isUnpacked: true };
}

function directorySource(path: string, spec: string, dispose: () => void): PackageSource {
  if (!existsSync(path) || !statSync(path).isDirectory()) {
    throw new PluginError("plugin-package", `Plugin ${spec} is refused: it is empty.`);
  }
  const directory = realpathSync(path);
  const settings = packageSettings(directory, spec);
  const version = settings["version"];
  return {
    directory,
    ...contentOf(directory, settings, spec),
    shown: spec,
    asksFullTrust: asksFullTrust(settings),
    ...(typeof version === "string" && /^[\w.+-]{1,64}$/.test(version) ? { version } : {}),
    dispose,
  };
}

function packageSettings(directory: string, spec: string): Record<string, unknown> {
  const file = join(directory, "package.json");
  const facts = statSync(file, { throwIfNoEntry: false });
  if (facts === undefined) return denoPackageSettings(directory);
  if (!facts.isFile() || facts.size > MAX_SETTINGS_BYTES) {
    const text = `The package.json of plugin ${spec} is not a regular file of up to ${MAX_SETTINGS_BYTES} bytes.`;
    throw new PluginError("plugin-package", text);
  }
  try {
    const settings = readJson(readFileSync(file), MAX_SETTINGS_BYTES);
    if (isRecord(settings)) return settings;
  } catch (error) {
    throw new PluginError("plugin-package", `The package.json of plugin ${spec} cannot be read: ${errorText(error)}.`);
  }
  throw new PluginError("plugin-package", `The package.json of plugin ${spec} is not an object.`);
}

/** The members of a deno.json that stand in for a missing package.json. */
function denoPackageSettings(directory: string): Record<string, unknown> {
  const file = denoSettingsFile(directory);
  if (file === undefined) return {};

  const { name, version, exports } = readDenoSettings(file, directory);
  return { name, version, exports };
}

/** Maximum nesting of export conditions. */
const MAXIMUM_CONDITIONS = 8;

/** The `exports` target for an import of the package itself. */
function exported(exports: unknown, depth = 0): string | undefined {
  if (typeof exports === "string") return exports;
  if (!isRecord(exports) || depth > MAXIMUM_CONDITIONS) return undefined;
  if (Object.hasOwn(exports, ".")) return exported(exports["."], depth + 1);
  for (const condition of ["systole", "import", "default"]) {
    const found = Object.hasOwn(exports, condition) ? exported(exports[condition], depth + 1) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

function contentOf(
  directory: string,
  settings: Record<string, unknown>,
  spec: string,
): Pick<PackageSource, "entry" | "isPacked"> {
  try {
    return { entry: entryOf(directory, settings, spec) };
  } catch (error) {
    if (hasOnlyBundle(directory)) return { entry: PACKED_FILES.bundle, isPacked: true };
    throw error;
  }
}

function entryOf(directory: string, settings: Record<string, unknown>, spec: string): string {
  const named = exported(settings["exports"]) ?? settings["main"];
  if (typeof named === "string") {
    const path = resolve(directory, named);
    const inside = path.startsWith(`${directory}${sep}`);
    if (inside && statSync(path, { throwIfNoEntry: false })?.isFile() === true) return relative(directory, path);
    throw new PluginError(
      "plugin-package",
      `The package.json of plugin ${spec} names ${named} as its entry, which is not a file in it.`,
    );
  }

  // A project of `systole new` has one file of its own name.
  const own = typeof settings["name"] === "string" ? [settings["name"].replace(/^@[^/]*\//, "")] : [];
  const candidates = [...own, "mod", "index"].flatMap((name) =>
    [".ts", ".mts", ".js", ".mjs"].map((end) => name + end),
  );
  const found = candidates.find(
    (file) => extname(file) !== "" && statSync(join(directory, file), { throwIfNoEntry: false })?.isFile(),
  );
  if (found !== undefined) return found;
  throw new PluginError(
    "plugin-package",
    `Plugin ${spec} has no entry: package.json names none in "exports" or "main", and there is no ${candidates.slice(0, 1).join("")}, mod.ts or index.ts.`,
  );
}
