// The real global object. In a plugin's bundle, `globalThis` is the proxy of globals.ts, so the bundler declares the
// real one as `systoleGlobal` at the top of the bundle.

declare const systoleGlobal: typeof globalThis | undefined;

export const realGlobal: typeof globalThis = typeof systoleGlobal === "undefined" ? globalThis : systoleGlobal;
