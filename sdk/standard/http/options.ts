// Normalizes the overloaded arguments of `http.request`.

import { Buffer } from "node:buffer";
import type { TlsOptions } from "../../mod.ts";
import { systemError, unsupported } from "../errors.ts";
import { hostTlsOptions, type NodeTlsOptions } from "../net/tls-options.ts";

export type HeaderValue = string | number | readonly string[];

interface NodeRequestOptions extends NodeTlsOptions {
  readonly protocol?: string | null;
  readonly host?: string | null;
  readonly hostname?: string | null;
  readonly port?: number | string | null;
  readonly path?: string | null;
  readonly method?: string;
  readonly auth?: string | null;
  readonly headers?: Readonly<Record<string, HeaderValue>> | readonly string[];
  readonly socketPath?: string;
  readonly timeout?: number;
  readonly signal?: AbortSignal;
  readonly agent?: { readonly options?: NodeRequestOptions } | boolean | null;
  readonly checkServerIdentity?: unknown;
  readonly createConnection?: (options: object) => unknown;
}

export interface RequestTarget {
  readonly protocol: string;
  readonly hostname: string;
  readonly port: number;
  readonly path: string;
  readonly method: string;
  readonly headers: readonly (readonly [string, HeaderValue])[];
  readonly tls: TlsOptions | undefined;
  readonly socketPath: string | undefined;
  readonly timeoutMs: number | undefined;
  readonly signal: AbortSignal | undefined;
  /** The caller's `createConnection`, for an upgrade. */
  readonly connect: () => unknown;
}

function optionsOf(argument: unknown): NodeRequestOptions {
  if (typeof argument !== "string" && !(argument instanceof URL))
    return typeof argument === "object" ? { ...argument } : {};
  const { protocol, hostname, port, pathname, search, username, password } = new URL(argument);
  const auth = username || password ? { auth: decodeURIComponent(`${username}:${password}`) } : {};
  return { protocol, hostname, port, path: pathname + search, ...auth };
}

function headersOf({ headers = {}, auth }: NodeRequestOptions): RequestTarget["headers"] {
  const pairs: (readonly [string, HeaderValue])[] = Array.isArray(headers)
    ? headers.flatMap((name, at) => (at % 2 === 0 ? [[name, headers[at + 1]] as const] : []))
    : Object.entries(headers);
  return auth ? [["Authorization", `Basic ${Buffer.from(auth).toString("base64")}`], ...pairs] : pairs;
}

/** `protocol`: that of the module. */
export function requestTarget(protocol: string, args: readonly unknown[]): RequestTarget {
  const given: NodeRequestOptions = Object.assign({}, ...args.map(optionsOf));
  if (given.protocol && given.protocol !== protocol)
    throw systemError("ERR_INVALID_PROTOCOL", `Protocol "${given.protocol}" not supported. Expected "${protocol}"`);
  const agent = typeof given.agent === "object" ? given.agent : null;
  // The host makes the connection, and would silently bypass the proxy.
  if (agent !== null && ("proxy" in agent || "connect" in agent))
    throw unsupported("An HTTP agent that makes its own connections", "Use undici, with a permission for the proxy.");
  const options = { ...given, ...definedMembers(agent?.options) };
  const isSecure = protocol === "https:";
  if (isSecure && options.checkServerIdentity !== undefined)
    throw unsupported("The option checkServerIdentity of https", "Use servername or ca.");
  const { ALPNProtocols: _, ...tls } = options;
  return {
    protocol,
    hostname: (given.hostname || given.host || "localhost").replace(/^\[(.*)\]$/, "$1"),
    port: Number(given.port) || (isSecure ? 443 : 80),
    path: given.path || "/",
    method: (given.method || "GET").toUpperCase(),
    headers: headersOf(given),
    tls: isSecure ? hostTlsOptions(tls) : undefined,
    socketPath: options.socketPath || undefined,
    timeoutMs: given.timeout ?? options.timeout,
    signal: given.signal,
    connect: () => given.createConnection?.({ ...options }),
  };
}

function definedMembers(options: NodeRequestOptions = {}): NodeRequestOptions {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

export function urlOf({ protocol, hostname, port }: RequestTarget, path: string): string {
  // Any other form could move the request to another host.
  if (!/^\/[!-\xff]*$/.test(path))
    throw unsupported(`The request path ${JSON.stringify(path)}`, "Begin it with a slash, and escape it.");
  return `${protocol}//${hostname.includes(":") ? `[${hostname}]` : hostname}:${port}${path}`;
}
