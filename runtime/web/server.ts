// The web server of the console. docs/reference/web-security.md describes its guards.

import { createHash, X509Certificate } from "node:crypto";
import { statSync } from "node:fs";
import { isIP, type Socket } from "node:net";
import { hostname } from "node:os";
import { gzipSync } from "node:zlib";
import { getRequestListener } from "@hono/node-server";
import { type Handler, Hono } from "hono";
import { accepts } from "hono/accepts";
import { etag } from "hono/etag";
import { asLines } from "../model/one-line.ts";
import { epochMs, nowMs } from "../os/clock.ts";
import { SystoleError } from "../os/errors.ts";
import { isLoopback, urlHost } from "../os/http/address.ts";
import { openHttpServer, type TlsIdentity } from "../os/http/server.ts";
import { processOutput } from "../os/terminal.ts";
import { actionRoutes, demoRoutes } from "./actions/routes.ts";
import { type AssetName, assetPath, pageHtml, readAsset } from "./assets.ts";
import { ClusterTokens } from "./auth/cluster-tokens.ts";
import { type ProxyOptions, requireOwnHost, requireOwnOrigin, securityHeaders } from "./auth/origin.ts";
import { loginRoutes, requireSession } from "./auth/routes.ts";
import { Sessions } from "./auth/sessions.ts";
import { issueToken, type TokenRecord } from "./auth/token.ts";
import { TokenStore } from "./auth/token-store.ts";
import type { ApiEnv, ServerEnv } from "./context.ts";
import type { Role, SessionInfo } from "./contract.ts";
import type { DemoControls } from "./demo-controls.ts";
import { failureHandler } from "./failures.ts";
import { eventStream } from "./feed/event-stream.ts";
import { Feeds } from "./feed.ts";
import { jsonBody } from "./json-body.ts";
import { logRoutes } from "./log-routes.ts";
import { traceRoutes } from "./trace-routes.ts";

const MAX_BODY_BYTES = 1024 * 1024;
export const LINK_LIFETIME_HOURS = 24;

export interface WebOptions extends ProxyOptions {
  /** Control sockets. The console follows one: the coordinator's, or else any that answers. */
  readonly sockets: readonly string[];
  /** Default: 127.0.0.1. Any address but loopback needs `tls`. */
  readonly address?: string;
  /** Default: any free one. */
  readonly port?: number;
  readonly tls?: TlsIdentity | undefined;
  /** The control socket from which the cluster's tokens are read. Without it, they are not valid. */
  readonly tokenSocket?: string;
  /** Looks up a token that is stored on this machine. */
  readonly findToken?: (id: string) => TokenRecord | undefined;
  /** Receives logins and failed logins. */
  readonly logAccess?: (text: string) => void;
  /** Receives unexpected errors. Default: standard error. */
  readonly logError?: (text: string) => void;
  /** Only the demo passes this. */
  readonly demo?: DemoControls;
}

export interface WebServer {
  readonly url: string;
  /** A link that logs browsers in. Its token is not stored, so it ends with the server at the latest. */
  loginLink(name: string, role: Role): string;
  close(): Promise<void>;
}

const STREAM_HEADERS = {
  "content-type": "text/event-stream",
  "transfer-encoding": "chunked",
  "cache-control": "no-store",
  // nginx would hold the events back until its buffer is full.
  "x-accel-buffering": "no",
};

/** The routes that every viewer may use: the feed and the queries. */
function readRoutes(): Hono<ApiEnv> {
  return new Hono<ApiEnv>()
    .get("/feed", (c) => {
      const stream = eventStream((listener) => c.get("feed").subscribe(listener));
      return c.body(stream, 200, STREAM_HEADERS);
    })
    .post("/query/:name", async (c) => {
      return Response.json(await c.get("feed").query(c.req.param("name"), await c.req.json()));
    });
}

/** The routes below /api. They run behind the guards, which admit a reader only to those of `readRoutes`. */
function apiRoutes({ demo }: WebOptions, closing: AbortSignal): Hono<ApiEnv> {
  const api = new Hono<ApiEnv>();
  api.get("/session", (c) => c.json({ viewer: c.get("viewer"), demo: demo !== undefined } satisfies SessionInfo));
  api.route("/", readRoutes());
  api.route("/", traceRoutes());
  api.route("/", logRoutes());
  api.route("/", actionRoutes(closing));
  if (demo !== undefined) api.route("/demo", demoRoutes(demo));
  return api;
}

/** Serves the page, its script and its style sheet. They are the same for everybody, and need no session. */
function pageRoutes(): Hono {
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

/** @throws SystoleError `tls-required`, and those of `openHttpServer` */
export async function startWeb(options: WebOptions): Promise<WebServer> {
  const { address = "127.0.0.1", port = 0, tls, logError = (text) => processOutput.err(asLines([text])) } = options;
  if (tls === undefined && !isLoopback(address)) {
    const text = `${address} is not a loopback address, so tokens would cross the network unencrypted. Give --cert and --key, or use an SSH tunnel.`;
    throw new SystoleError("tls-required", text);
  }

  const { tokenSocket, publicUrl, logAccess: log = () => {} } = options;
  const tokens = new TokenStore(
    tokenSocket === undefined ? undefined : new ClusterTokens(tokenSocket, log),
    options.findToken,
  );
  const sessions = new Sessions({ findToken: (id) => tokens.find(id), epochMs, nowMs, log });

  const app = new Hono<ServerEnv>();
  // Create the feeds only after the port is open, so that a server that cannot start never connects to a node. No
  // request can arrive before the routes are added, because that happens in the same turn of the event loop.
  const server = await openHttpServer({ name: "the console", address, port, tls }, getRequestListener(app.fetch));
  const certificate = tls && new X509Certificate(tls.cert);
  const feeds = new Feeds(options.sockets, options.demo);
  const closing = new AbortController();

  app.use(securityHeaders, requireOwnHost(certificate, options));
  app.route("/", pageRoutes());
  app.route("/api", guarded(apiRoutes(options, closing.signal), { sessions, tokens, feeds }, server.markAuthenticated));
  app.all("*", () => {
    throw new SystoleError("not-found", "The console has nothing at this address.");
  });
  app.onError(failureHandler(logError));

  const url = `${tls ? "https" : "http"}://${urlHost(linkHost(address, certificate))}:${server.port}`;
  return {
    url,
    loginLink(name, role) {
      const { token, record } = issueToken({ name, role }, epochMs(), LINK_LIFETIME_HOURS * 3_600_000);
      tokens.addLink(record);
      // A browser does not send the fragment, so the token is in no request line.
      return `${publicUrl ?? `${url}/`}#token=${token}`;
    },
    async close() {
      closing.abort();
      tokens.close();
      await Promise.all([server.close(), feeds.close()]);
    },
  };
}

function guarded(
  api: Hono<ApiEnv>,
  { sessions, tokens, feeds }: { sessions: Sessions; tokens: TokenStore; feeds: Feeds },
  onAuthenticated: (socket: Socket) => void,
): Hono<ServerEnv> {
  return new Hono<ServerEnv>()
    .use(async (c, next) => {
      await next();
      c.header("cache-control", "no-store");
    })
    .use(requireOwnOrigin)
    .route("/", loginRoutes(sessions, tokens))
    .use(requireSession(sessions, tokens, feeds, onAuthenticated), jsonBody(MAX_BODY_BYTES))
    .route("/", api);
}

/** A host that the certificate is valid for, if possible. */
function linkHost(address: string, certificate: X509Certificate | undefined): string {
  if (certificate === undefined) return address;
  const certified = [...(certificate.subjectAltName ?? "").matchAll(/(?:DNS|IP Address):([\w.:-]+)/g)];
  const isValid = (host: string) => (isIP(host) ? certificate.checkIP(host) : certificate.checkHost(host));
  return [address, hostname()].find(isValid) ?? certified[0]?.[1] ?? address;
}
