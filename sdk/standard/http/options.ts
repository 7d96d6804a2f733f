// Normalizes the overloaded arguments of `http.request`.

import { Buffer } from "node:buffer";
import type { TlsOptions } from "../../mod.ts";
import { systemError, unsupported } from "../errors.ts";
import type { RouteOptions } from "../net/options.ts";
import { hostTlsOptions, type NodeTlsOptions } from "../net/tls-options.ts";
import { checkOptions } from "../options.ts";
import type { AgentLimits } from "./agent.ts";
import { AGENT, checkHttpProtocols, REQUEST } from "./option-tables.ts";

export type HeaderValue = string | number | readonly string[];

interface NodeAgent extends AgentLimits {
  readonly protocol?: string;
  readonly defaultPort?: number;
  readonly options?: NodeRequestOptions;
}

interface NodeRequestOptions extends NodeTlsOptions, RouteOptions {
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
  readonly agent?: NodeAgent | boolean | null;
  readonly _defaultAgent?: NodeAgent;
  readonly defaultPort?: number | string;
  readonly uniqueHeaders?: readonly (string | readonly string[])[];
  readonly joinDuplicateHeaders?: boolean;
  readonly maxHeaderSize?: number;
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
  readonly route: RouteOptions;
  readonly agent: AgentLimits;
  /** In lower case: the headers whose values are sent in one line. */
  readonly uniqueHeaders: readonly string[];
  readonly joinsDuplicateHeaders: boolean;
  readonly maxHeaderBytes: number | undefined;
  /** The caller's `createConnection`, for an upgrade. */
  readonly connect: (() => unknown) | undefined;
}

function optionsOf(argument: unknown): NodeRequestOptions {
  if (typeof argument !== "string" && !(argument instanceof URL))
    return typeof argument === "object" ? { ...argument } : {};
  const { protocol, hostname, port, pathname, search, username, password } = new URL(argument);
  const auth = username || password ? { auth: decodeURIComponent(`${username}:${password}`) } : {};
  return { protocol, hostname, port, path: pathname + search, ...auth };
}

function headersOf({ headers, auth }: NodeRequestOptions): RequestTarget["headers"] {
  const pairs: (readonly [string, HeaderValue])[] = Array.isArray(headers)
    ? headers.flatMap((name, at) => (at % 2 === 0 ? [[name, valuesIn(headers, name)] as const] : []))
    : Object.entries(headers ?? {});
  return auth ? [["Authorization", `Basic ${Buffer.from(auth).toString("base64")}`], ...pairs] : pairs;
}

/** All values of a header in a flat list of names and values, where a name may repeat. */
function valuesIn(headers: readonly string[], name: string): string[] {
  return headers.filter((_, at) => at % 2 === 1 && headers[at - 1]?.toLowerCase() === name.toLowerCase());
}

function agentOf({ agent, _defaultAgent }: NodeRequestOptions): NodeAgent {
  const chosen = agent === false ? {} : typeof agent === "object" && agent !== null ? agent : (_defaultAgent ?? {});

  // Refuse an agent that connects by itself, such as a proxy agent. The host makes the connection, and would silently
  // bypass the proxy.
  if ("proxy" in chosen || "connect" in chosen || "createConnection" in chosen)
    throw unsupported("An HTTP agent that makes its own connections", "Use undici, with a permission for its peer.");
  checkOptions("http.Agent", AGENT, chosen.options);
  return chosen;
}

/** Merges the arguments of `http.request`. The protocol is that of the option `_defaultAgent`, which client.ts sets. */
export function requestTarget(args: readonly unknown[]): RequestTarget {
  const given: NodeRequestOptions = Object.assign({}, ...args.map(optionsOf));
  const protocol = given._defaultAgent?.protocol ?? "http:";
  if (given.protocol && given.protocol !== protocol)
    throw systemError("ERR_INVALID_PROTOCOL", `Protocol "${given.protocol}" not supported. Expected "${protocol}"`);
  checkOptions("http.request", REQUEST, given);

  const agent = agentOf(given);
  const options = { ...given, ...definedMembers(agent.options) };
  const isSecure = protocol === "https:";
  if (isSecure && options.checkServerIdentity !== undefined)
    throw unsupported("The option checkServerIdentity of https", "Use servername or ca.");
  const tls = isSecure ? hostTlsOptions(options) : undefined;
  checkHttpProtocols(tls?.alpn);
  return {
    protocol,
    hostname: (given.hostname || given.host || "localhost").replace(/^\[(.*)\]$/, "$1"),
    port: Number(given.port || given.defaultPort || agent.defaultPort) || (isSecure ? 443 : 80),
    path: given.path || "/",
    method: (given.method || "GET").toUpperCase(),
    headers: headersOf(given),
    tls,
    socketPath: options.socketPath || undefined,
    timeoutMs: given.timeout ?? options.timeout,
    signal: given.signal,
    route: options,
    agent,
    uniqueHeaders: (given.uniqueHeaders ?? []).flat().map((name) => name.toLowerCase()),
    joinsDuplicateHeaders: given.joinDuplicateHeaders === true,
    maxHeaderBytes: given.maxHeaderSize,
    connect: given.createConnection && (() => given.createConnection?.({ ...options })),
  };
}

function definedMembers(options: NodeRequestOptions = {}): NodeRequestOptions {
  return Object.fromEntries(Object.entries(options).filter(([, value]) => value !== undefined));
}

export function urlOf({ protocol, hostname, port }: RequestTarget, path: string): string {
  // A path that does not begin with a slash could move the request to another host.
  if (!/^\/[!-\xff]*$/.test(path))
    throw unsupported(`The request path ${JSON.stringify(path)}`, "Begin it with a slash, and escape it.");
  // The host normalizes a path before it checks and sends it, so such a path would not arrive as it was written.
  if (/^[^?]*(\/(\.|%2e){1,2}([/?]|$)|\\)|#/i.test(path))
    throw unsupported("A request path with a dot segment, a backslash or #", "Normalize it, or use node:net.");
  return `${protocol}//${hostname.includes(":") ? `[${hostname}]` : hostname}:${port}${path}`;
}
