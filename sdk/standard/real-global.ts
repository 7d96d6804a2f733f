// The global object itself. In a bundle, `globalThis` is the view of globals.ts; the bundler declares this name at its
// top.

declare const systoleGlobal: typeof globalThis | undefined;

export const realGlobal: typeof globalThis = typeof systoleGlobal === "undefined" ? globalThis : systoleGlobal;
