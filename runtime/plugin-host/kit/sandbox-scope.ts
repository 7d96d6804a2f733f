// Rewrites a bundle so that it has the sandbox's globals inside a test process.
//
// The bundle stays in the test's realm, so its errors, arrays and objects are the test's own. Each global that the
// sandbox lacks is looked up in a scope where it is missing (scope/mod.ts).

import { pathToFileURL } from "node:url";
import { transform } from "esbuild";
import { parseMap, splitMap } from "../package/mappings.ts";
import { releaseFile } from "../package/release-file.ts";
import { isSandboxGlobal } from "../sandbox/guest/lockdown.ts";
import { findDeno } from "../sandbox/program.ts";

const SCOPE = "__sandboxScope";

/** The globals that the sandbox has too, but with another behaviour. */
const REPLACED = ["globalThis", "eval", "Function"];

function moduleUrl(source: string): string {
  return `data:text/javascript;base64,${Buffer.from(source).toString("base64")}`;
}

/** A module that exports the `Scope`. */
function scopeModule(missing: readonly string[]): string {
  const file = pathToFileURL(releaseFile("runtime/plugin-host/kit/scope/mod.ts", "kit-scope.mjs"));
  const isOtherRuntime = findDeno() !== undefined && !("deno" in process.versions);
  return `import { createScope } from ${JSON.stringify(file)};
export default await createScope(${JSON.stringify(missing)}, ${isOtherRuntime});`;
}

/** The bundle's own map, as the comment that esbuild reads. */
function mapComment(json: Buffer | undefined, directory: string): string {
  const map = json === undefined ? undefined : parseMap(json.toString());
  if (map === undefined) return "";
  const urlOf = (source: string): string =>
    source.startsWith("systole:") ? source : pathToFileURL(`${directory}/${source}`).href;
  const located = { ...map, names: [], sources: map.sources.map(urlOf) };
  return `//# sourceMappingURL=data:application/json;base64,${Buffer.from(JSON.stringify(located)).toString("base64")}`;
}

/** The module that a test imports for a bundle, with a source map that leads to the files in `directory`. */
export async function withSandboxGlobals(bundle: string, directory: string): Promise<string> {
  const missing = Object.getOwnPropertyNames(globalThis).filter((name) => !isSandboxGlobal(name));
  const names = [...missing.filter((name) => /^[A-Za-z_$][\w$]*$/.test(name)), ...REPLACED];
  const scope = moduleUrl(scopeModule(missing));
  const { code, map } = splitMap(bundle);
  const result = await transform(`${code}\n${mapComment(map, directory)}`, {
    sourcemap: "inline",
    sourcesContent: false,
    logLevel: "silent",
    define: Object.fromEntries(names.map((name) => [name, `${SCOPE}.strict.${name}`])),
    banner: `import ${SCOPE} from "${scope}";`,
  });
  // `strict` throws for a missing global, which `typeof` must not do, so there it is replaced by `global`. Both names
  // have the same length, so the source map stays true.
  const underTypeof = new RegExp(`(typeof ${SCOPE})\\.strict(\\.[\\w$]+)(?![\\w$.[(]|\\?\\.)`, "g");
  return result.code.replace(underTypeof, "$1.global$2");
}
