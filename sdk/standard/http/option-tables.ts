// The option tables of `node:http` and `fetch`.

import type { AgentOptions, RequestOptions } from "node:http";
import { unsupported } from "../errors.ts";
import { CONNECT } from "../net/options.ts";
import { type OptionTable, refused } from "../options.ts";

/** The host's limit. */
const MAX_HEADER_BYTES = 64 * 1024;
const { family, hints, localAddress, localPort, lookup } = CONNECT;
const ROUTE = { family, hints, localAddress, localPort, lookup };

export const REQUEST: OptionTable<RequestOptions> = {
  ...ROUTE,
  _defaultAgent: "supported",
  agent: "supported",
  auth: "supported",
  defaultPort: "supported",
  headers: "supported",
  host: "supported",
  hostname: "supported",
  joinDuplicateHeaders: "supported",
  method: "supported",
  path: "supported",
  port: "supported",
  protocol: "supported",
  signal: "supported",
  socketPath: "supported",
  timeout: "supported",
  uniqueHeaders: "supported",
  // Supported only for a protocol upgrade. request.ts checks that, because it shows only when the request is sent.
  createConnection: "supported",
  insecureHTTPParser: refused("Connect to such a server with node:net.", [false]),
  maxHeaderSize: refused(`The limit is ${MAX_HEADER_BYTES} bytes.`, (bytes) => Number(bytes) <= MAX_HEADER_BYTES),
  setHost: refused("Every request has a Host header.", [true]),
};

const PER_REQUEST = refused("Give it in the request.");

export const AGENT: OptionTable<AgentOptions> = {
  ...ROUTE,
  maxSockets: "supported",
  maxTotalSockets: "supported",
  timeout: "supported",
  host: PER_REQUEST,
  port: PER_REQUEST,
  onread: CONNECT.onread,
  autoSelectFamily: CONNECT.autoSelectFamily,
  autoSelectFamilyAttemptTimeout: CONNECT.autoSelectFamilyAttemptTimeout,
  noDelay: CONNECT.noDelay,
  // Each request has a connection of its own.
  keepAlive: "harmless",
  keepAliveInitialDelay: "harmless",
  keepAliveMsecs: "harmless",
  maxFreeSockets: "harmless",
  scheduling: "harmless",
};

export const FETCH: OptionTable<RequestInit> = {
  method: "supported",
  headers: "supported",
  body: "supported",
  duplex: "supported",
  redirect: "supported",
  signal: "supported",
  integrity: refused("Compare a hash of the body with node:crypto.", [""]),
  referrer: refused("Set the header Referer.", ["", "about:client"]),
  dispatcher: refused('Use the option tls, or import { fetch } from "undici".'),
  // They concern browsers.
  credentials: "harmless",
  keepalive: "harmless",
  mode: "harmless",
  referrerPolicy: "harmless",
  window: "harmless",
};

/** The node speaks only HTTP/1.1, and offers only that. */
export function checkHttpProtocols(protocols: readonly string[] | undefined): void {
  if (protocols?.some((name) => name !== "http/1.1"))
    throw unsupported("ALPN with another protocol than http/1.1 in an HTTP request", "Use node:tls.");
}
