// Takes away from the guest's global object whatever is not pure computation. In Deno nothing that is taken away here could
// do harm, since the process has no grant; but what is not there cannot be tried, cannot write to the host's pipe, and
// gives an author who reaches for it an error that says so.

import { ALLOWED_MODULES } from "../../package/allowed-modules.ts";

/** What stays besides the language itself: text, bytes, addresses, streams in memory, timers, hashes. */
export const KEPT = new Set([
  ...["AbortController", "AbortSignal", "Blob", "Buffer", "CompressionStream", "DecompressionStream", "CustomEvent"],
  ...["DOMException", "Event", "EventTarget", "TextDecoder", "TextEncoder", "TextDecoderStream", "TextEncoderStream"],
  ...["URL", "URLPattern", "URLSearchParams", "ReadableStream", "WritableStream", "TransformStream", "atob", "btoa"],
  ...["ByteLengthQueuingStrategy", "CountQueuingStrategy", "Crypto", "CryptoKey", "SubtleCrypto", "crypto"],
  ...["Performance", "performance", "queueMicrotask", "structuredClone", "reportError"],
  ...["setTimeout", "clearTimeout", "setInterval", "clearInterval", "setImmediate", "clearImmediate"],
]);

/** The language itself (ECMAScript 2025 and what V8 has since), but machine code. */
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

/**
 * Kept only for a bundle with the standard APIs, which the bundler adds when a plugin names one of these: they cost memory.
 * undici's HTTP parser is WebAssembly.
 */
export const WEB_GLOBALS: ReadonlySet<string> = new Set([
  ...["Request", "Response", "Headers", "FormData", "File", "WebAssembly", "MessageChannel", "MessagePort"],
  ...["MessageEvent", "ReadableStreamDefaultReader", "ReadableStreamDefaultController", "WritableStreamDefaultWriter"],
]);

/** Whether a plugin can have this global. */
export function isSandboxGlobal(name: string): boolean {
  return name === "console" || KEPT.has(name) || LANGUAGE.has(name) || WEB_GLOBALS.has(name);
}

/** Bundles of earlier releases import only these, and must go on seeing no `process`. */
const WITHOUT_PROCESS = /^(assert|buffer|crypto|events|path|querystring|string_decoder|url|util)\b/;

/** Imports the modules of `source`, which Deno makes from globals that are about to go. Returns the globals that they need later. */
async function importModulesOf(source: string): Promise<object> {
  const used = [...ALLOWED_MODULES].filter(
    (name) => source.includes(`"node:${name}"`) || source.includes(`'node:${name}'`),
  );
  for (const name of used) await import(`node:${name}`);
  // The warning about an eleventh listener needs `process`.
  if (used.includes("events")) (await import("node:events")).default.setMaxListeners(0);
  if (used.every((name) => WITHOUT_PROCESS.test(name))) return {};
  const { default: real } = await import("node:process");
  // They print with what is about to go.
  real.removeAllListeners("warning");
  return { process: { nextTick: real.nextTick, emitWarning: () => undefined, env: {}, platform: "linux" } };
}

/** Seals the global object of this process before the module `source` is loaded. */
export async function sealGlobals(source: string, console: object): Promise<void> {
  const needed = await importModulesOf(source);
  const kept = new Set([...KEPT, ...(source.includes("node:async_hooks") ? WEB_GLOBALS : [])]);
  // Deno loads much of what stays on first access, and needs the rest for it.
  for (const name of kept) {
    const value: unknown = Reflect.get(globalThis, name);
    if (value !== undefined) Reflect.defineProperty(globalThis, name, { value, writable: true, configurable: true });
  }
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (!kept.has(name) && !LANGUAGE.has(name)) Reflect.deleteProperty(globalThis, name);
  }
  Object.assign(globalThis, needed);
  Reflect.defineProperty(globalThis, "console", { value: Object.freeze(console) });
}
