// Rewrites a bundle so that it has the sandbox's globals and node:crypto inside a test process.
//
// The bundle stays in the test's realm, so its errors, arrays and objects are the test's own. Each global that the
// sandbox lacks is looked up in a scope where it is missing (scope/mod.ts).
//
// What the sandbox's Deno has and the test's Node.js lacks comes from the "mirror": a Deno process that computes it for
// the test (mirror/main.ts).

import crypto from "node:crypto";
import { pathToFileURL } from "node:url";
import { transform } from "esbuild";
import { parseMap, splitMap } from "../package/mappings.ts";
import { releaseFile } from "../package/release-file.ts";
import { isSandboxGlobal } from "../sandbox/guest/lockdown.ts";
import { DENO_ENVIRONMENT, DENO_OPTIONS, findDeno } from "../sandbox/program.ts";
import type { MirrorCommand } from "./mirror/client.ts";

const SCOPE = "__sandboxScope";

/** The globals that the sandbox has too, but with another behaviour. */
const REPLACED = ["globalThis", "eval", "Function", "crypto"];

function moduleUrl(source: string): string {
  return `data:text/javascript;base64,${Buffer.from(source).toString("base64")}`;
}

/** The command that starts the mirror (mirror/main.ts). Undefined without Deno, or if the test itself runs in Deno. */
function mirrorCommand(): MirrorCommand | undefined {
  const program = findDeno();
  if (program === undefined || "deno" in process.versions) return undefined;
  const args = [...DENO_OPTIONS, releaseFile("runtime/plugin-host/kit/mirror/main.ts", "kit-mirror.mjs")];
  // It may run as root, who could create the sandbox's cache directory.
  return { program, args, env: { ...DENO_ENVIRONMENT, DENO_DIR: "/dev/null" } };
}

/** A module that exports the `Scope`. */
function scopeModule(missing: readonly string[]): string {
  const file = pathToFileURL(releaseFile("runtime/plugin-host/kit/scope/mod.ts", "kit-scope.mjs"));
  return `import { createScope } from ${JSON.stringify(file)};
export default await createScope(${JSON.stringify(missing)}, ${JSON.stringify(mirrorCommand())});`;
}

/** The module that stands for node:crypto. */
function cryptoModule(scope: string): string {
  return `import scope from "${scope}";
const members = scope.cryptoModule();
export default members;
export const { ${Object.keys(crypto).join(", ")} } = members;`;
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
  return result.code
    .replace(underTypeof, "$1.global$2")
    .replace(/(?<=\bfrom )"node:crypto"(?=;$)/gm, `"${moduleUrl(cryptoModule(scope))}"`);
}
