// Maps a plugin's import of a Node.js module to the module itself, a layer over `ctx` (sdk/standard/node/), or a stub
// that throws on use.

import { existsSync } from "node:fs";
import { builtinModules } from "node:module";
import { join } from "node:path";
import { ALLOWED_MODULES } from "./allowed-modules.ts";
import { releaseFile } from "./release-file.ts";

export const STANDARD_DIRECTORY = releaseFile("sdk/standard/", "standard/");

/** The globals that the bundler replaces by those of sdk/standard/. */
export const INJECTED_GLOBALS = [
  ...["fetch", "WebSocket", "process", "global", "globalThis", "self", "queueMicrotask"],
  ...["setTimeout", "clearTimeout", "setInterval", "clearInterval", "setImmediate"],
] as const;

const FULL_TRUST = "A plugin that needs it has to ask for full trust.";

/** Suggested replacements for modules that cannot work. */
export const UNAVAILABLE_MODULES: Readonly<Record<string, string>> = {
  cluster: "Start processes with ctx.daemon.",
  console: "Use the global console.",
  http2: "Use fetch or node:https.",
  inspector: "Debug with systole agent run --inspect.",
  vm: "A plugin cannot evaluate text as code.",
  worker_threads: "A plugin has one thread.",
  ...Object.fromEntries(["domain", "repl", "sqlite", "v8", "wasi"].map((name) => [name, FULL_TRUST])),
};

/**
 * `pure`: it has no I/O, and is used as it is. `layer`: it is implemented over `ctx`. `instead`: advice for the error.
 */
export type StandardModule =
  | { readonly is: "pure" }
  /** `file`: below STANDARD_DIRECTORY. */
  | { readonly is: "layer"; readonly file: string }
  | { readonly is: "unavailable"; readonly instead: string };

const BUILTINS: ReadonlySet<string> = new Set(builtinModules);

/** The name behind `node:`; undefined for a specifier that names no module of Node.js. */
export function builtinName(specifier: string): string | undefined {
  if (/^node:[\w/]+$/.test(specifier)) return specifier.slice("node:".length);
  return BUILTINS.has(specifier) ? specifier : undefined;
}

/** Undefined: Node.js has no such module. */
export function standardModule(name: string): StandardModule | undefined {
  const file = `node/${name.replace("/", "-")}.ts`;
  if (BUILTINS.has(name) && existsSync(join(STANDARD_DIRECTORY, file))) return { is: "layer", file };
  if (ALLOWED_MODULES.has(name)) return { is: "pure" };
  if (Object.hasOwn(UNAVAILABLE_MODULES, name)) return { is: "unavailable", instead: `${UNAVAILABLE_MODULES[name]}` };
  return BUILTINS.has(name) ? { is: "unavailable", instead: FULL_TRUST } : undefined;
}
