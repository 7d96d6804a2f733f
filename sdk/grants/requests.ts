// Translates capability calls into permission requests (GrantRequest), which matcher.ts checks, and words the entry of
// `permissions` that would allow a denied request. Shared by the plugin host and the conformance kit.

import { isIPv6 } from "node:net";
import { AgentError } from "../errors.ts";
import type { Network } from "../network.ts";
import type { ListenAddress } from "../processes/types.ts";
import { legacyOptions } from "../standard/net/legacy-tls.ts";
import type { HeaderPairs, ProgramOptions, TlsOptions } from "../streams.ts";
import type { SystemCalls } from "../system-calls.ts";
import { codeLoadingVariables } from "./environment.ts";
import { normalizeArgument, normalizePath } from "./normalize.ts";

export type PathKind = "read" | "write" | "unix";

export interface PathRequest {
  readonly kind: PathKind;
  readonly path: string;
  /**
   * What the request is for; by default, the path itself. `content`: something below the path. `visible`: the path or
   * something below it. `tree`: everything below the path.
   */
  readonly scope?: "content" | "visible" | "tree";
  /** Set for a system call: the word with which a pattern must begin to grant it, such as `status`. */
  readonly use?: PathUse;
  /** The first path of a system call that has two. */
  readonly source?: string;
}

/** Separates the two paths of a pattern. */
export const PAIR_SEPARATOR = " -> ";

/** The words with which patterns for system calls begin. Each has its permission, and a verb for messages. */
const PATH_USES = {
  status: { kind: "read", verb: "examine" },
  content: { kind: "read", verb: "read a part of" },
  flush: { kind: "write", verb: "flush" },
  createFile: { kind: "write", verb: "create" },
  overwrite: { kind: "write", verb: "overwrite" },
  createDirectory: { kind: "write", verb: "create the directory" },
  changeMode: { kind: "write", verb: "change the mode of" },
  unlink: { kind: "write", verb: "remove" },
  removeEmptyDirectory: { kind: "write", verb: "remove the directory" },
  removeTree: { kind: "write", verb: "remove the tree" },
  move: { kind: "write", verb: "move", isPair: true },
  hardLink: { kind: "write", verb: "link", isPair: true },
  symbolicLink: { kind: "write", verb: "link", isPair: true },
  copyFile: { kind: "write", verb: "copy", isPair: true },
  copyTree: { kind: "write", verb: "copy the tree", isPair: true },
} as const;
type PathUse = keyof typeof PATH_USES;

const SYSTEM_CALL_USES = {
  status: "status",
  freeBytes: "status",
  canAccess: "status",
  realPath: "status",
  listNames: "status",
  treeSize: "status",
  readRange: "content",
  flush: "flush",
  probeWrites: "flush",
  createFile: "createFile",
  overwrite: "overwrite",
  createDirectory: "createDirectory",
  changeMode: "changeMode",
  unlink: "unlink",
  removeEmptyDirectory: "removeEmptyDirectory",
  removeTree: "removeTree",
  move: "move",
  hardLink: "hardLink",
  symbolicLink: "symbolicLink",
  copyFile: "copyFile",
  copyTree: "copyTree",
} as const satisfies Record<keyof SystemCalls, PathUse>;

export function isSystemCall(name: string): name is keyof SystemCalls {
  return Object.hasOwn(SYSTEM_CALL_USES, name);
}

/** Whether the first two arguments of the call are paths. */
export function hasTwoPaths(name: keyof SystemCalls): boolean {
  return "isPair" in PATH_USES[SYSTEM_CALL_USES[name]];
}

/** What the call does, for a message. */
export function verbOf(name: keyof SystemCalls): string {
  return PATH_USES[SYSTEM_CALL_USES[name]].verb;
}

/** Requests for the paths of a system call, and for the users that it names. */
export function systemCallRequests(
  name: keyof SystemCalls,
  paths: readonly string[],
  ...users: readonly (string | undefined)[]
): GrantRequest[] {
  const use = SYSTEM_CALL_USES[name];
  const { kind } = PATH_USES[use];
  const plain = paths.map(absolutePath);
  const [source = "", target = ""] = plain;
  const requests: GrantRequest[] = hasTwoPaths(name)
    ? [{ kind, path: target, use, source }]
    : plain.map((path) => ({ kind, path, use }));

  for (const user of users) if (user !== undefined) requests.push({ kind: "user", user });
  return requests;
}

/** The words with which patterns of `network` begin, each with a verb for messages. */
const NETWORK_VERBS = {
  read: "read the interface",
  address: "add, remove or announce",
  probe: "probe",
  routes: "change the routes of",
} as const;

export interface NetworkRequest {
  readonly kind: "network";
  readonly use: keyof typeof NETWORK_VERBS;
  /** `*` for a call that concerns all interfaces. */
  readonly device: string;
  readonly address?: string;
}

const NETWORK_USES = {
  read: "read",
  find: "read",
  usedByCluster: "read",
  routes: "read",
  add: "address",
  remove: "address",
  announce: "address",
  probe: "probe",
  replaceRoutes: "routes",
} as const satisfies Record<keyof Network, NetworkRequest["use"]>;

export function isNetworkCall(name: string): name is keyof Network {
  return Object.hasOwn(NETWORK_USES, name);
}

/** Requests for a call of `ctx.network`. Its arguments are an interface and its addresses, or only addresses. */
export function networkRequests(name: keyof Network, [first, second]: readonly unknown[]): GrantRequest[] {
  const use = NETWORK_USES[name];
  const device = typeof first === "string" ? first : "*";
  if (use === "read" || use === "routes") return [{ kind: "network", use, device }];

  const entries: readonly unknown[] = Array.isArray(second) ? second : [];
  const addresses = entries.map((entry) => String(name === "add" ? Reflect.get(Object(entry), "address") : entry));
  return addresses.map((address) => ({ kind: "network", use, device, address }));
}

/** An access that needs a permission. */
export type GrantRequest =
  | { readonly kind: "run" | "daemon"; readonly program: string; readonly args: readonly string[] }
  | { readonly kind: "shell"; readonly script: string }
  | { readonly kind: "env"; readonly variable: string }
  | { readonly kind: "user"; readonly user: string }
  | { readonly kind: "group"; readonly group: string }
  | { readonly kind: "limits"; readonly limit: string }
  | { readonly kind: "net"; readonly url: string; readonly isProxy?: true }
  | { readonly kind: "net"; readonly address: string; readonly port: number; readonly protocol: "tcp" | "udp" }
  /** A DNS query. */
  | { readonly kind: "net"; readonly name: string }
  | { readonly kind: "legacyTls" }
  | { readonly kind: "listen"; readonly address: string; readonly port: number }
  | NetworkRequest
  | PathRequest
  | { readonly kind: "attributes"; readonly name: string }
  | { readonly kind: "processes"; readonly marker: string };

/** Requests for the user of a program, and for environment variables that affect which code it runs. */
export function programRequests({ env, user }: Pick<ProgramOptions, "env" | "user">): GrantRequest[] {
  const variables = codeLoadingVariables(env).map((variable): GrantRequest => ({ kind: "env", variable }));
  return user === undefined ? variables : [...variables, { kind: "user", user }];
}

/** Requests for the options that only a daemon has. */
export function daemonRequests(group: string | undefined, limits: object = {}): GrantRequest[] {
  const requests = Object.entries(limits).map(
    ([name, value]): GrantRequest => ({ kind: "limits", limit: `${name}=${value}` }),
  );
  return group === undefined ? requests : [...requests, { kind: "group", group }];
}

/** The request for finding the process that listens on an address. It is the same as that for connecting there. */
export function listenerRequest(address: ListenAddress): GrantRequest {
  if (address.protocol === "unix") return { kind: "unix", path: absolutePath(address.path) };
  return { kind: "net", address: address.host, port: address.port, protocol: address.protocol };
}

/** The request for a process by its pid. Its marker has no `=`, so no pattern for an environment variable grants it. */
export function pidRequest(pid: number): GrantRequest {
  return { kind: "processes", marker: `pid ${pid}` };
}

/** Requests for the other commands of a pipeline. */
export function pipelineRequests(pipeline: readonly (readonly string[])[] = []): GrantRequest[] {
  return pipeline.map(([program = "", ...args]) => ({ kind: "run", program, args }));
}

/**
 * Whether a program may use this working directory without a read permission: it is `/`, or the operator named it in a
 * parameter. Any other needs the permission, because it decides which files, settings and scripts the program uses.
 */
export function isFreeDirectory(directory: string, params: Readonly<Record<string, unknown>>): boolean {
  const isNamed = (value: unknown): boolean =>
    typeof value === "string" && normalizeArgument(value) === normalizeArgument(directory);
  return directory === "/" || Object.values(params).flat().some(isNamed);
}

/** Normalizes a path. Throws AgentError unless it is absolute. */
export function absolutePath(path: string): string {
  if (path.startsWith("/") && !path.includes("\0")) return normalizePath(path);
  throw new AgentError("arguments", `${path} is not an absolute path.`, { systemCode: "EINVAL" });
}

/** Throws AgentError unless it is an HTTP(S) URL. */
export function httpUrl(url: string): URL {
  if (URL.canParse(url) && /^https?:/i.test(url)) return new URL(url);
  throw new AgentError("arguments", `${url} is not an http or https URL.`, { systemCode: "ERR_INVALID_URL" });
}

/** Begins a pattern of `net` that grants a proxy. */
export const PROXY_PREFIX = "proxy ";

/** Throws AgentError unless it is the URL of an HTTP proxy. The message omits it, because it may have a password. */
export function proxyUrl(proxy: string): URL {
  if (URL.canParse(proxy) && /^https?:\/\/[^/\\?#\s]+\/?$/i.test(proxy)) return new URL(proxy);

  const text =
    "The proxy is not an http or https URL without a path. Percent-encode special characters in its password.";
  throw new AgentError("arguments", text, { systemCode: "ERR_INVALID_URL" });
}

/** The request for using a proxy. It omits the credentials in the URL, because requests are logged. */
export function proxyRequest(proxy: string): GrantRequest {
  return { kind: "net", url: proxyUrl(proxy).origin, isProxy: true };
}

export function tlsRequests(tls: TlsOptions): GrantRequest[] {
  return legacyOptions(tls).length > 0 ? [{ kind: "legacyTls" }] : [];
}

/** Whether a boolean permission grants the request, rather than a pattern. */
export function needsFlag(request: GrantRequest): request is Extract<GrantRequest, { kind: "shell" | "legacyTls" }> {
  return request.kind === "shell" || request.kind === "legacyTls";
}

/** Requests for the URL and for each virtual host that a Host header or a TLS server name would select. */
export function httpRequests(url: string, headers: HeaderPairs, tls: TlsOptions | undefined): GrantRequest[] {
  const { protocol, host, hostname, port, pathname, search } = httpUrl(url);
  const hosts = headers.filter(([name]) => name.toLowerCase() === "host").map(([, value]) => value);
  const name = protocol === "https:" ? tls?.serverName : undefined;
  if (name !== undefined) hosts.push(`${isIPv6(name) ? `[${name}]` : name}${port === "" ? "" : `:${port}`}`);
  const others = hosts
    .filter((other) => ![host, hostname].includes(other.toLowerCase()))
    .map((other) => {
      const virtualUrl = `${protocol}//${other}${pathname}${search}`;
      if (URL.canParse(virtualUrl) && !/[/\\?#@]/.test(other)) return virtualUrl;
      throw new AgentError("arguments", `${JSON.stringify(other)} is not a host of a request.`, {
        systemCode: "EINVAL",
      });
    });
  return [url, ...others].map((target) => ({ kind: "net", url: target }));
}

/** A pattern cannot contain whitespace, so such an argument becomes a wildcard. */
function argumentPattern(argument: string): string {
  return argument === "" || /\s/.test(argument) ? "*" : argument;
}

/** The narrowest pattern that allows the request. */
export function exactLine(request: GrantRequest): string {
  return request.kind === "run" || request.kind === "daemon"
    ? [request.program, ...request.args.map(argumentPattern)].join(" ")
    : describeRequest(request).line;
}

/** The wildcard suffix for the request's scope. */
export function scopeSuffix({ path, scope }: PathRequest): string {
  const stars = scope === "content" ? "*" : scope === "tree" ? "**" : "";
  return stars === "" || path === "/" ? stars : `/${stars}`;
}

/** The request as a verb phrase, and as a pattern. */
export function describeRequest(request: GrantRequest): { readonly action: string; readonly line: string } {
  switch (request.kind) {
    case "run":
      return { action: `run ${[request.program, ...request.args].join(" ")}`, line: request.program };
    case "daemon":
      return { action: `start the daemon ${request.program}`, line: request.program };
    case "shell":
      return { action: `run the shell script ${request.script}`, line: request.script };
    case "legacyTls":
      return { action: "use legacy TLS", line: "true" };
    case "env": {
      const [name = ""] = request.variable.split("=");
      return { action: `set ${name} for a program, which decides what code runs`, line: request.variable };
    }
    case "user":
      return { action: `run programs as the user ${request.user}`, line: request.user };
    case "group":
      return { action: `start a daemon with the group ${request.group}`, line: request.group };
    case "limits":
      return { action: `set the limit ${request.limit}`, line: request.limit };
    case "net": {
      if ("isProxy" in request) return { action: `use the proxy ${request.url}`, line: PROXY_PREFIX + request.url };
      if ("url" in request) return { action: `fetch ${request.url}`, line: request.url };
      if ("name" in request) return { action: `resolve ${request.name}`, line: request.name };
      const endpoint = `${request.address}:${request.port}/${request.protocol}`;
      return { action: `use ${endpoint}`, line: endpoint };
    }
    case "listen": {
      const endpoint = `${request.address}:${request.port}/tcp`;
      return { action: `listen on ${endpoint}`, line: endpoint };
    }
    case "network": {
      const subject = request.address === undefined ? request.device : `${request.address} on ${request.device}`;
      return { action: `${NETWORK_VERBS[request.use]} ${subject}`, line: `${request.use} ${subject}` };
    }
    case "unix":
      return { action: `connect to the Unix socket ${request.path}`, line: request.path };
    case "read":
    case "write": {
      const { use, path, source } = request;
      const paths = source === undefined ? [path] : [source, path];
      if (use !== undefined)
        return { action: `${PATH_USES[use].verb} ${paths.join(" to ")}`, line: `${use} ${paths.join(PAIR_SEPARATOR)}` };

      const line = request.path + scopeSuffix(request);
      return { action: request.scope === "content" ? `list ${request.path}` : `${request.kind} ${line}`, line };
    }
    case "attributes":
      return { action: `use the node attribute ${request.name}`, line: request.name };
    case "processes":
      return {
        action: `see and kill processes with ${request.marker}`,
        line: request.marker.replace(/^pid \d+$/, "pid *"),
      };
  }
}

/** The last sentence of a denial. */
export function allowedBy(request: GrantRequest): string {
  const value = needsFlag(request) ? "true" : `[${JSON.stringify(describeRequest(request).line)}]`;
  return `Allowed by: permissions: { ${request.kind}: ${value} }.`;
}
