// Serves the page, its script and its style sheet. They are the same for everybody, and need no session.

import { createHash } from "node:crypto";
import { statSync } from "node:fs";
import { gzipSync } from "node:zlib";
import { type Handler, Hono } from "hono";
import { accepts } from "hono/accepts";
import { etag } from "hono/etag";
import { type AssetName, assetPath, pageHtml, readAsset } from "./assets.ts";

export function pageRoutes(): Hono {
  // All URLs are relative, so that a proxy can serve the console below any path.
  const page = pageHtml('<link rel="stylesheet" href="console.css">', '<script src="console.js"></script>');
  return new Hono()
    .get("/", (c) => c.html(page, 200, { "cache-control": "no-cache" }))
    .get("/console.js", etag(), serveAsset("console.js", "text/javascript"))
    .get("/console.css", etag(), serveAsset("console.css", "text/css"));
}

/**
 * Compresses the file once for each build. Browsers revalidate it, so that an upgrade never leaves them an old script.
 */
function serveAsset(name: AssetName, type: string): Handler {
  let cached: ReturnType<typeof load> | undefined;
  return (c) => {
    const { mtimeMs } = statSync(assetPath(name));
    if (cached?.mtimeMs !== mtimeMs) cached = load(name, mtimeMs);
    c.header("content-type", `${type}; charset=utf-8`);
    c.header("cache-control", "no-cache");
    c.header("vary", "accept-encoding");
    c.header("etag", cached.tag);
    if (accepts(c, { header: "Accept-Encoding", supports: ["gzip"], default: "identity" }) !== "gzip")
      return c.body(cached.text);
    return c.body(cached.gzipped, 200, { "content-encoding": "gzip" });
  };
}

function load(name: AssetName, mtimeMs: number) {
  const text = readAsset(name);
  const tag = `W/"${createHash("sha256").update(text).digest("base64url")}"`;
  return { mtimeMs, text, tag, gzipped: new Uint8Array(gzipSync(text)) };
}
