// Allow-list of the Node.js modules that a bundle may import. None of them reaches files, sockets, processes or
// threads.

/** Names without `node:`. */
export const ALLOWED_MODULES: ReadonlySet<string> = new Set([
  ...["assert", "assert/strict", "async_hooks", "buffer", "constants", "crypto", "diagnostics_channel", "events"],
  ...["path", "path/posix", "path/win32", "perf_hooks", "punycode", "querystring", "readline", "stream"],
  ...["stream/consumers", "stream/promises", "stream/web", "string_decoder", "url", "util", "util/types", "zlib"],
]);

export const ALLOWED_TEXT = [...ALLOWED_MODULES].map((name) => `node:${name}`).join(", ");
