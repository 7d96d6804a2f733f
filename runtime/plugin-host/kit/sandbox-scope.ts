// Restricts a bundle to the sandbox's globals inside a test process.
//
// The bundle stays in the test's realm, so its errors, arrays and objects are the test's own. Each global that the sandbox lacks is looked up in a scope where
// it is missing. This prevents accidents; it is no sandbox.

import { pathToFileURL } from "node:url";
import { transform } from "esbuild";
import { parseMap, splitMap } from "../package/mappings.ts";
import { isSandboxGlobal } from "../sandbox/guest/lockdown.ts";

const SCOPE = "__sandboxScope";

/** The sandbox has these names, with another behaviour. */
const REPLACED = ["globalThis", "eval", "Function"];

/** A module that exports the scope. `global` stands for the global object; `strict` throws for a missing name, as an identifier does. */
function scopeModule(missing: readonly string[]): string {
  return `
const missing = new Set(${JSON.stringify(missing)});
const refuse = () => { throw new EvalError("Code generation from strings disallowed for this context"); };
const own = { eval: refuse, Function: new Proxy(Function, { apply: refuse, construct: refuse }) };
const owner = (name) => (missing.has(name) || Object.hasOwn(own, name) ? own : globalThis);
const global = new Proxy(own, {
  get: (_, name) => owner(name)[name],
  set: (_, name, value) => Reflect.set(owner(name), name, value),
  has: (_, name) => name in owner(name),
});
own.globalThis = global;
const strict = new Proxy(own, {
  get(_, name) {
    if (name in own) return own[name];
    throw new ReferenceError(name + " is not defined: the sandbox has no such global");
  },
});
export default { global, strict };`;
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
  const scope = `data:text/javascript;base64,${Buffer.from(scopeModule(missing)).toString("base64")}`;
  const { code, map } = splitMap(bundle);
  const result = await transform(`${code}\n${mapComment(map, directory)}`, {
    sourcemap: "inline",
    sourcesContent: false,
    logLevel: "silent",
    define: Object.fromEntries(names.map((name) => [name, `${SCOPE}.strict.${name}`])),
    banner: `import ${SCOPE} from "${scope}";`,
  });
  // `typeof` does not throw for a missing name. Both members have the same length, so the source map stays true.
  const underTypeof = new RegExp(`(typeof ${SCOPE})\\.strict(\\.[\\w$]+)(?![\\w$.[(]|\\?\\.)`, "g");
  return result.code.replace(underTypeof, "$1.global$2");
}
