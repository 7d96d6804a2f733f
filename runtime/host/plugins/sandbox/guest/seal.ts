// Takes away from the guest's global object whatever is not pure computation. In Deno nothing that is taken away here could
// do harm, since the process has no grant; but what is not there cannot be tried, cannot write to the host's pipe, and
// gives an author who reaches for it an error that says so.

/** What stays besides the language itself: text, bytes, addresses, streams in memory, timers, hashes. */
const KEPT = new Set([
  ...["AbortController", "AbortSignal", "Blob", "Buffer", "CompressionStream", "DecompressionStream", "CustomEvent"],
  ...["DOMException", "Event", "EventTarget", "TextDecoder", "TextEncoder", "TextDecoderStream", "TextEncoderStream"],
  ...["URL", "URLPattern", "URLSearchParams", "ReadableStream", "WritableStream", "TransformStream", "atob", "btoa"],
  ...["ByteLengthQueuingStrategy", "CountQueuingStrategy", "Crypto", "CryptoKey", "SubtleCrypto", "crypto"],
  ...["Performance", "performance", "queueMicrotask", "structuredClone", "reportError"],
  ...["setTimeout", "clearTimeout", "setInterval", "clearInterval", "setImmediate", "clearImmediate"],
]);

/** The language itself (ECMAScript 2025 and what V8 has since), but machine code. */
const LANGUAGE = new Set([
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

/** Seals the global object of this process before the module `source` is loaded. */
export async function sealGlobals(source: string, console: object): Promise<void> {
  // Deno makes these when they are first imported, from globals that are about to go.
  if (source.includes("node:crypto")) await import("node:crypto");
  if (source.includes("node:buffer")) await import("node:buffer");
  // Deno loads much of what stays when it is first looked at, and needs the rest for it: so look now.
  for (const name of KEPT) {
    const value: unknown = Reflect.get(globalThis, name);
    if (value !== undefined) Reflect.defineProperty(globalThis, name, { value, writable: true, configurable: true });
  }
  for (const name of Object.getOwnPropertyNames(globalThis)) {
    if (!KEPT.has(name) && !LANGUAGE.has(name)) Reflect.deleteProperty(globalThis, name);
  }
  Reflect.defineProperty(globalThis, "console", { value: Object.freeze(console) });
}
