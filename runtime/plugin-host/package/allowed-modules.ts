// The modules of Node that a bundle may import: pure computation, nothing that reaches a file, a socket, a process or a thread.

/** By their names behind `node:`. */
export const ALLOWED_MODULES: ReadonlySet<string> = new Set([
  ...["assert", "assert/strict", "async_hooks", "buffer", "constants", "crypto", "diagnostics_channel", "events"],
  ...["path", "path/posix", "path/win32", "perf_hooks", "punycode", "querystring", "readline", "stream"],
  ...["stream/consumers", "stream/promises", "stream/web", "string_decoder", "url", "util", "util/types", "zlib"],
]);

/** For messages. */
export const ALLOWED_TEXT = [...ALLOWED_MODULES].map((name) => `node:${name}`).join(", ");
