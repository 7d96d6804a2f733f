// The lockdown: removes every global of a plugin's process that is not pure computation. Deno's permissions already
// make those globals harmless. Removing them is defence in depth, protects the pipe to the host, and gives authors a
// clear error.

import { ALLOWED_MODULES } from "../../package/allowed-modules.ts";

/** Kept besides the language itself: text, bytes, URLs, in-memory streams, timers, hashes. */
export const KEPT = new Set([
  ...["AbortController", "AbortSignal", "Blob", "Buffer", "CompressionStream", "DecompressionStream", "CustomEvent"],
  ...["DOMException", "Event", "EventTarget", "TextDecoder", "TextEncoder", "TextDecoderStream", "TextEncoderStream"],
  ...["URL", "URLPattern", "URLSearchParams", "ReadableStream", "WritableStream", "TransformStream", "atob", "btoa"],
  ...["ByteLengthQueuingStrategy", "CountQueuingStrategy", "Crypto", "CryptoKey", "SubtleCrypto", "crypto"],
  ...["Performance", "performance", "queueMicrotask", "structuredClone", "reportError"],
  ...["setTimeout", "clearTimeout", "setInterval", "clearInterval", "setImmediate", "clearImmediate"],
]);

/** ECMAScript 2025 and V8's later additions, without WebAssembly. */
export const LANGUAGE = new Set([
  ...["Object", "Function", "Array", "Number", "parseFloat", "parseInt", "Infinity", "NaN", "undefined", "Boolean"],
  ...["String", "Symbol", "Date", "Promise", "RegExp", "Error", "AggregateError", "EvalError", "RangeError"],
  ...[
    "ReferenceError",
    "SyntaxError",
    "TypeError",
    "URIError",
    "SuppressedError",
    "globalThis",
    "JSON",
    "Math",
    "Intl",
  ],
  ...["ArrayBuffer", "Uint8Array", "Int8Array", "Uint16Array", "Int16Array", "Uint32Array", "Int32Array"],
  ...[
    "BigUint64Array",
    "BigInt64Array",
    "Uint8ClampedArray",
    "Float16Array",
    "Float32Array",
    "Float64Array",
    "DataView",
  ],
  ...["Map", "BigInt", "Set", "Iterator", "WeakMap", "WeakSet", "WeakRef", "FinalizationRegistry", "Proxy", "Reflect"],
  ...["decodeURI", "decodeURIComponent", "encodeURI", "encodeURIComponent", "escape", "unescape", "eval", "isFinite"],
  ...["isNaN", "Temporal", "DisposableStack", "AsyncDisposableStack", "Atomics", "SharedArrayBuffer"],
]);

/** Kept only for bundles with the standard APIs, because they cost memory. undici's HTTP parser needs WebAssembly. */
export const WEB_GLOBALS: ReadonlySet<string> = new Set([
  ...["Request", "Response", "Headers", "FormData", "File", "WebAssembly", "MessageChannel", "MessagePort"],
  ...["MessageEvent", "ReadableStreamDefaultReader", "ReadableStreamDefaultController", "WritableStreamDefaultWriter"],
]);

export function isSandboxGlobal(name: string): boolean {
  return name === "console" || KEPT.has(name) || LANGUAGE.has(name) || WEB_GLOBALS.has(name);
}

/**
 * The `node:` modules that work without a `process` global. A bundle that imports only these must see no `process`,
 * because already published bundles were built for that.
 */
const WITHOUT_PROCESS = /^(assert|buffer|crypto|events|path|querystring|string_decoder|url|util)\b/;

/**
 * Preloads the imports of `source`, because Deno builds them from globals that are about to be removed. Returns the
 * globals that they still need.
 */
async function importModulesOf(source: string): Promise<object> {
  const used = [...ALLOWED_MODULES].filter(
    (name) => source.includes(`"node:${name}"`) || source.includes(`'node:${name}'`),
  );
  for (const name of used) await import(`node:${name}`);
  // The warning about an eleventh listener needs `process`.
  if (used.includes("events")) (await import("node:events")).default.setMaxListeners(0);
  if (used.every((name) => WITHOUT_PROCESS.test(name))) return {};
  const { default: real } = await import("node:process");
  // These listeners print through globals that are about to be removed.
  real.removeAllListeners("warning");
  const { nextTick, arch } = real;
  return { process: { nextTick, emitWarning: () => undefined, env: {}, platform: "linux", arch } };
}

/** Removes the globals, and installs `console`. Call it before the module `source` is loaded. */
export async function lockDownGlobals(source: string, console: object): Promise<void> {
  const needed = await importModulesOf(source);
  // Only a bundle with the standard APIs (sdk/standard/) is expected to import node:async_hooks.
  const kept = new Set([...KEPT, ...(source.includes("node:async_hooks") ? WEB_GLOBALS : [])]);
  // Deno initialises many kept globals on first access, and may use the removed ones for that. All together take 4 MiB,
  // so only the named ones are loaded now.
  for (const name of [...kept].filter((one) => new RegExp(`\\b${one}\\b`).test(source))) {
    const value: unknown = Reflect.get(globalThis, name);
    if (value !== undefined) Reflect.defineProperty(globalThis, name, { value, writable: true, configurable: true });
  }
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (!kept.has(name) && !LANGUAGE.has(name)) Reflect.deleteProperty(globalThis, name);
  }
  Object.assign(globalThis, needed);
  Reflect.defineProperty(globalThis, "console", { value: Object.freeze(console) });
}
