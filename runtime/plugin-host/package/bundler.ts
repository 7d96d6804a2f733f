// Bundles a plugin package into one closed ES module, which imports only modules without I/O (closed.ts). The output is
// reproducible: it contains no absolute path, and no setting outside the package affects it.
//
// The "standard APIs" (sdk/standard/) implement `fetch`, `node:fs` and the like on top of `ctx`. They are added only if
// a first build shows that the package uses them.

import { basename, join } from "node:path";
import { pathToFileURL } from "node:url";
import type { BuildOptions, BuildResult } from "esbuild";
import { readFileBounded } from "../../os/bounded-read.ts";
import { errorText } from "../../os/errors.ts";
import { PluginError } from "../plugin-error.ts";
import { cutSourceMap } from "../sandbox/debugging.ts";
import { WEB_GLOBALS } from "../sandbox/guest/lockdown.ts";
import { checkClosed } from "./closed-check.ts";
import { digestOf } from "./digest.ts";
import { MAX_BUNDLE_BYTES } from "./limits.ts";
import { buildProblem } from "./own-file.ts";
import { PROVIDED } from "./provided.ts";
import { describeRemovedCall } from "./removed-methods.ts";
import { ENTRY_FILE, isDependency, Resolver } from "./resolver.ts";
import type { PackageSource } from "./source.ts";
import { withSourceMap } from "./source-map.ts";
import { INJECTED_GLOBALS } from "./standard-modules.ts";

/** A bundle and the digest that identifies it. */
export interface Bundle {
  readonly bytes: Uint8Array;
  /** `sha512-` and the digest in base64, as npm writes integrity. */
  readonly sha512: string;
  /** Comments to append for a debugger. */
  readonly debugComments?: string;
}

export interface BundleOptions {
  /** The named exports of the entry file are kept, for its tests. */
  readonly allExports?: boolean;
  /** Keeps the node's real globals, for a transport. */
  readonly realGlobals?: boolean;
  /**
   * Gets the files that went into the bundle, relative to the package. Those that Systole provides begin with
   * `systole:`.
   */
  readonly onInputs?: (files: readonly string[]) => void;
}

/** The optional parts of the standard APIs (sdk/standard/) that a package uses. */
interface Needs {
  readonly standardApis: boolean;
  /** `ctx.$`, the shell template of zx. */
  readonly dollar: boolean;
  readonly webSocket: boolean;
  readonly legacyCiphers: boolean;
}

const OUTPUT_FILE = "plugin.bundle.js";
/** The first build replaces each use of a global of the standard APIs by this name, to find it in the output. */
const GLOBAL_MARKER = "systoleGlobalMarker";
const WEBSOCKET_MARKER = `${GLOBAL_MARKER}.WebSocket`;
/** Reads the global, also as a member of `globalThis`. undici only assigns it. */
const USES_WEBSOCKET = new RegExp(`${WEBSOCKET_MARKER}\\b(?!=[^=])`);
/** The end of a string that names a cipher of sdk/standard/legacy-ciphers.ts. */
const USES_LEGACY_CIPHER = /(-cfb|\bdes-cbc)["'`]/i;
const DEFINE = {
  "process.env.NODE_ENV": '"production"',
  "import.meta": JSON.stringify({ url: `file:///${OUTPUT_FILE}` }),
  __dirname: '"/"',
  __filename: `"/${OUTPUT_FILE}"`,
};
/**
 * Loads of a module by a computed name. Libraries use them for optional parts; in an author's own file they can only
 * fail.
 */
const COMPUTED_LOADS = { "unsupported-dynamic-import": "warning", "unsupported-require-call": "warning" } as const;
/**
 * The first line of a bundle with the standard APIs. It keeps the real global object (sdk/standard/real-global.ts), and
 * declares a `require` that always throws.
 */
const BANNER = `var systoleGlobal=globalThis,require=Object.assign((name)=>{throw Object.assign(new Error("Cannot find module '"+name+"'. A plugin has only the modules that it imports by a fixed name."),{code:"MODULE_NOT_FOUND"})},{resolve:(name)=>require(name),cache:{}});`;

/** The debugger stops here when all files are loaded: only then can it set breakpoints in them. */
const DEBUGGER_STOP = "// The plugin is loaded. Set breakpoints in its files now, then let it go on.\ndebugger;\n";

/**
 * Bundles a package. `forDebugger`: with a source map, and with a stop when it is loaded.
 * Throws PluginError: `plugin-outside` (an input outside of the package's directory), `plugin-closed` (it could load
 * something), `plugin-syntax`, `plugin-unreadable`.
 */
export async function bundlePackage(
  source: PackageSource,
  forDebugger = false,
  options: BundleOptions = {},
): Promise<Bundle> {
  if (source.isPacked === true) return await closedBundle(readPacked(source), source);

  const needs = await findNeeds(source, options);
  const entry = `${forDebugger ? DEBUGGER_STOP : ""}${entryOf(source, needs, options)}`;
  const { outputFiles = [], metafile } = await build(source, new Resolver(source, false, needs.legacyCiphers), entry, {
    metafile: options.onInputs !== undefined,
    ...(needs.standardApis ? { banner: { js: BANNER } } : {}),
    ...(needs.standardApis && options.realGlobals !== true ? { inject: injectedFiles(needs) } : {}),
    ...(forDebugger
      ? { sourcemap: "inline", sourceRoot: pathToFileURL(`${source.directory}/`).href }
      : { sourcemap: "external", minifySyntax: true }),
  });
  options.onInputs?.(Object.keys(metafile?.outputs[OUTPUT_FILE]?.inputs ?? {}));

  const [code = "", map = ""] = [OUTPUT_FILE, `${OUTPUT_FILE}.map`].map(
    (name) => outputFiles.find(({ path }) => basename(path) === name)?.text,
  );
  if (!forDebugger) return await closedBundle(withSourceMap(code, map, source.directory), source);
  const cut = cutSourceMap(code, source.directory);
  return { ...(await closedBundle(cut.code, source)), debugComments: cut.comments };
}

function injectedFiles({ webSocket }: Needs): string[] {
  // Every file imports each injected one. In this order, globals.ts has been evaluated before the other changes it.
  const files = webSocket ? ["websocket/global.ts", "globals.ts"] : ["globals.ts"];
  return files.map((file) => `${PROVIDED}:standard/${file}`);
}

function readPacked({ directory, entry, shown }: PackageSource): Uint8Array {
  try {
    return Uint8Array.from(readFileBounded(join(directory, entry), MAX_BUNDLE_BYTES));
  } catch (error) {
    throw new PluginError("plugin-unreadable", `The bundle of plugin ${shown} cannot be read: ${errorText(error)}.`);
  }
}

/** Compiles the package's own code alone, to see what it refers to. */
async function findNeeds(source: PackageSource, options: BundleOptions): Promise<Needs> {
  // `true`: the modules that Systole provides are left out.
  const resolver = new Resolver(source, true);
  const watched = options.realGlobals === true ? [] : [...INJECTED_GLOBALS, ...WEB_GLOBALS];
  const entry = entryOf(source, { standardApis: false, dollar: false }, options);
  const { outputFiles, mangleCache, warnings } = await build(source, resolver, entry, {
    define: {
      ...DEFINE,
      ...Object.fromEntries(watched.map((name) => [name, name === "WebSocket" ? WEBSOCKET_MARKER : GLOBAL_MARKER])),
    },
    // The cache lists the properties of this name that the code has.
    mangleProps: /^\$$/,
    mangleQuoted: true,
    mangleCache: {},
    logOverride: COMPUTED_LOADS,
  });

  const computedLoad = warnings.find(
    ({ id, location }) => id in COMPUTED_LOADS && !isDependency(location?.file ?? ""),
  )?.location;
  if (computedLoad) {
    const text = `${computedLoad.file}:${computedLoad.line} loads a module by a computed name. Use a static import.`;
    throw new PluginError("plugin-closed", `Plugin ${source.shown} is refused: ${text}`);
  }

  const code = outputFiles?.[0]?.text ?? "";
  const removedCall = describeRemovedCall(code);
  if (removedCall !== undefined)
    throw new PluginError("plugin-syntax", `Plugin ${source.shown} does not compile: ${removedCall}`);

  const dollar = mangleCache?.["$"] !== undefined;
  // Any use of esbuild's `__require`, other than its definition and the wrappers of provided.ts for Node.js modules.
  const requires = /\b__require\b(?!\((?:"systole:required\/|\)))(?!=)/.test(code);
  return {
    standardApis: dollar || requires || resolver.usesStandardModule || code.includes(GLOBAL_MARKER),
    dollar,
    webSocket: USES_WEBSOCKET.test(code),
    legacyCiphers: /create(C|Dec)ipheriv/.test(code) && USES_LEGACY_CIPHER.test(code),
  };
}

function entryOf(
  source: PackageSource,
  needs: Pick<Needs, "standardApis" | "dollar">,
  { allExports }: BundleOptions,
): string {
  const file = JSON.stringify(`./${source.entry}`);
  const named = allExports === true ? `export * from ${file};` : "";
  if (!needs.standardApis) return `export { default } from ${file};${named}`;
  const dollar = `import { createDollar } from "${PROVIDED}:standard/zx/dollar.ts";`;
  return `import { bindCalls } from "${PROVIDED}:standard/bind.ts";${needs.dollar ? dollar : ""}
import plugin from ${file};${named}
export default bindCalls(plugin${needs.dollar ? ", createDollar" : ""});`;
}

async function build(
  source: PackageSource,
  resolver: Resolver,
  entry: string,
  settings: BuildOptions,
): Promise<BuildResult> {
  try {
    const esbuild = await import("esbuild");
    return await esbuild.build({
      stdin: { contents: entry, sourcefile: ENTRY_FILE, resolveDir: source.directory },
      absWorkingDir: source.directory,
      plugins: [resolver.plugin],
      bundle: true,
      write: false,
      outfile: OUTPUT_FILE,
      format: "esm",
      platform: "node",
      target: "es2022",
      // Packages' ES modules shake better: the AWS SDK takes half the memory.
      mainFields: ["module", "main"],
      supported: { "dynamic-import": false },
      // No comment is left, so none can decide whether the bundle loads.
      minifyWhitespace: true,
      legalComments: "none",
      charset: "utf8",
      // A tsconfig from a parent directory would make the bytes depend on the machine.
      tsconfigRaw: {},
      define: DEFINE,
      logLevel: "silent",
      ...settings,
    });
  } catch (error) {
    throw resolver.refusal ?? buildFailure(source, error);
  }
}

async function closedBundle(code: string | Uint8Array, source: PackageSource): Promise<Bundle> {
  const bytes = typeof code === "string" ? new TextEncoder().encode(code) : code;
  await checkClosed(bytes, `Plugin ${source.shown}`);
  return { bytes, sha512: digestOf(bytes) };
}

function buildFailure({ shown }: PackageSource, error: unknown): PluginError {
  const first = buildProblem(error);
  if (first === undefined) {
    return new PluginError("plugin-unreadable", `Plugin ${shown} cannot be bundled: ${errorText(error)}.`);
  }
  const { text } = first;
  const place =
    first.place === undefined ? "" : ` at ${basename(first.place.file)}:${first.place.line}:${first.place.column}`;
  const missing = /^Could not resolve "([^"]+)"/.exec(text)?.[1];
  if (missing === undefined || missing.startsWith(".")) {
    return new PluginError("plugin-syntax", `Plugin ${shown} does not compile${place}: ${text}.`);
  }
  return new PluginError(
    "plugin-outside",
    `Plugin ${shown} does not compile${place}: there is no ${missing} in its own directory, and nothing is taken from elsewhere.`,
  );
}
