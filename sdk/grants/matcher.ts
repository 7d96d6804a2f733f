// Decides whether a plugin's permissions allow a request. Shared by the plugin host and the conformance kit; plugins do
// not import it.
//
// Patterns come from the manifest (the plugin's `permissions`). A pattern is first expanded: its placeholders are
// filled in, and each `*` becomes the character ANY. Parameters are filled in as literal text: a `*` in a parameter is
// never a wildcard, so a parameter cannot widen a permission.

import { isIP } from "node:net";
import { posix } from "node:path";
import type { Permissions } from "../permissions.ts";
import { ANY, normalizeArgument, normalizeHost, normalizePath, normalizeUrlPath, toLiteral } from "./normalize.ts";
import {
  type GrantRequest,
  type NetworkRequest,
  needsFlag,
  PAIR_SEPARATOR,
  type PathRequest,
  PROXY_PREFIX,
} from "./requests.ts";

/** The parameters and the built-in placeholders. */
type Values = Readonly<Record<string, unknown>>;

/** No valid argument, path or address is longer. */
const MAX_SUBJECT_LENGTH = 131_072;

/** Limit for the expansion of list parameters. */
const MAXIMUM_EXPANSIONS = 256;

const PLACEHOLDER = /\{([A-Za-z][\w-]*)\}/g;

export function placeholders(pattern: string): string[] {
  return [...pattern.matchAll(PLACEHOLDER)].map(([, name]) => name ?? "");
}

/** One value for a scalar parameter, several for a list, none if it is unset. */
function valuesOf(value: unknown, isAddress: boolean): string[] {
  if (value === undefined || value === null || value === "") return [];
  if (Array.isArray(value)) return value.flatMap((element) => valuesOf(element, isAddress));
  return [toLiteral(value, isAddress)];
}

/** Fills in placeholders and turns the manifest's wildcards into ANY. `isAddress`: the pattern is a network address. */
function expand(piece: string, values: Values, isAddress = false): string[] {
  let expanded = [""];
  let position = 0;
  for (const match of piece.matchAll(PLACEHOLDER)) {
    const before = piece.slice(position, match.index).replaceAll("*", ANY);
    const choices = valuesOf(values[match[1] ?? ""], isAddress);
    expanded = expanded
      .flatMap((start) => choices.map((choice) => start + before + choice))
      .slice(0, MAXIMUM_EXPANSIONS);
    position = match.index + match[0].length;
  }
  const rest = piece.slice(position).replaceAll("*", ANY);
  return expanded.map((start) => start + rest);
}

/**
 * Glob match, in which ANY matches any text that has no character of `without`.
 *
 * A regular expression with several wildcards could backtrack catastrophically on a plugin's long input, so each
 * literal is matched at its first occurrence. That is always as good as a later one: a forbidden character is either
 * inside a literal, or the next wildcard can cover the literal and everything before it.
 */
function globMatches(expanded: string, subject: string, without: string): boolean {
  const [first = "", ...rest] = expanded.split(ANY);
  const last = rest.pop();
  if (last === undefined) return subject === first;
  if (subject.length > MAX_SUBJECT_LENGTH) return false;
  if (subject.length < first.length + last.length || !subject.startsWith(first) || !subject.endsWith(last))
    return false;

  const end = subject.length - last.length;
  const isWildcardText = (from: number, to: number): boolean =>
    without === "" || ![...without].some((character) => subject.slice(from, to).includes(character));

  let position = first.length;
  for (const piece of rest) {
    const found = subject.indexOf(piece, position);
    if (found < 0 || found + piece.length > end || !isWildcardText(position, found)) return false;
    position = found + piece.length;
  }
  return isWildcardText(position, end);
}

/** Matches one argument. A wildcard matches neither an option nor a `..` segment. */
function argumentMatches(expanded: string, word: string): boolean {
  if (!expanded.includes(ANY)) return normalizeArgument(expanded) === normalizeArgument(word);
  if (!globMatches(expanded, word, "")) return false;
  return !(expanded.startsWith(ANY) && word.startsWith("-")) && !/(^|\/)\.\.(\/|$)/.test(word);
}

function commandMatches(pattern: string, program: string, args: readonly string[], values: Values): boolean {
  const [first = "", ...rest] = pattern.trim().split(/\s+/);
  if (
    !expand(first, values).some((expanded) => globMatches(normalizeArgument(expanded), normalizeArgument(program), "/"))
  )
    return false;
  // A program alone allows any arguments.
  if (rest.length === 0) return true;

  const open = rest.at(-1) === "...";
  const words = open ? rest.slice(0, -1) : rest;
  if (open ? args.length < words.length : args.length !== words.length) return false;
  return words.every((word, index) =>
    expand(word, values).some((expanded) => argumentMatches(expanded, args[index] ?? "")),
  );
}

const DEFAULT_PORTS: Readonly<Record<string, string>> = { "http:": "80", "https:": "443" };

/** A pattern of digits, dots and wildcards, such as `192.0.2.*`. */
const IPV4_PATTERN = /^(?=.*\d)[\d.\uE000]+$/;

/**
 * Matches two normalized hosts. A pattern such as `192.0.2.*` matches only addresses, and not the name
 * `192.0.2.example.com`. The zone of an IPv6 address is ignored unless the pattern has one, so that
 * `fe80::1%x.example.com` cannot match `*.example.com`.
 */
function hostMatches(expanded: string, host: string): boolean {
  if (!expanded.includes(ANY)) return expanded === host;
  if (IPV4_PATTERN.test(expanded) && isIP(host) !== 4) return false;
  return globMatches(expanded, expanded.includes("%") ? host : host.replace(/%.*/s, ""), "");
}

/** Matches scheme, `host:port` and path of a URL pattern. */
function urlMatches(expanded: string, url: URL): boolean {
  const match = /^(\w+:)\/\/(?:[^/\\?#]*@)?([^/\\?#]*)([^?#]*)/.exec(expanded.trim());
  if (match === null) return false;
  const [, scheme = "", authority = "", path = ""] = match;
  if (scheme.toLowerCase() !== url.protocol) return false;

  const port = /:(\d+|\uE000)$/.exec(authority);
  const host = port === null ? authority : authority.slice(0, port.index);
  if (!hostMatches(normalizeHost(host, true), normalizeHost(url.hostname, true))) return false;

  const wanted = url.port === "" ? (DEFAULT_PORTS[url.protocol] ?? "") : url.port;
  if (!globMatches(port?.[1] ?? DEFAULT_PORTS[url.protocol] ?? "", wanted, "")) return false;

  const wantedPath = normalizeUrlPath(path);
  // The path must match both as it is sent and as a lax server would read it, so that an encoded `..` cannot leave the
  // pattern.
  return urlPathMatches(wantedPath, url.pathname) && globMatches(laxPath(wantedPath), laxPath(url.pathname), "?#");
}

/** A wildcard stays within its segment, but one at the end also covers the segments below. */
function urlPathMatches(expanded: string, path: string): boolean {
  const depth = expanded.endsWith(ANY) ? expanded.split("/").length : undefined;
  return globMatches(expanded, path.split("/", depth).join("/"), "/");
}

/**
 * Whether the URL's query has exactly the pattern's fields, in any order. Placeholders are filled in after the pattern
 * is split, so that a parameter cannot add a field.
 */
function queryMatches(pattern: string, { searchParams }: URL, values: Values): boolean {
  if (pattern === "*") return true;

  const fits = (piece: string, text: string) =>
    expand(piece, values).some((expanded) => globMatches(expanded, text, ""));
  const unmatched = [...searchParams];
  for (const [name, value] of new URLSearchParams(pattern)) {
    const index = unmatched.findIndex((field) => fits(name, field[0]) && fits(value, field[1]));
    if (index < 0) return false;
    unmatched.splice(index, 1);
  }
  return unmatched.length === 0;
}

/** Servers percent-decode a path once or twice, some before they check for `..`. */
const MAX_DECODINGS = 4;

/** Overlong UTF-8 encodings of dots and slashes, which some servers accept. */
const OVERLONG: Readonly<Record<string, string>> = { "%c0%ae": ".", "%e0%80%ae": ".", "%c0%af": "/", "%e0%80%af": "/" };

/** The path as a lax server would interpret it. Some strip `;` parameters before they check for `..`. */
function laxPath(path: string): string {
  let decoded = path;
  for (let turn = 0; turn < MAX_DECODINGS; turn += 1) {
    decoded = decoded.replace(/%(25|2e|2f|3b|5c)/gi, (code) => String.fromCharCode(Number.parseInt(code.slice(1), 16)));
  }
  const plain = decoded.replace(/%(c0|e0%80)%a[ef]/gi, (code) => OVERLONG[code.toLowerCase()] ?? code);
  return posix.normalize(plain.replaceAll("\\", "/").replace(/;[^/]*/g, ""));
}

function endpointMatches(expanded: string, host: string, port: string, protocol: "tcp" | "udp"): boolean {
  const match = /^(.*):([^:/]+)\/(tcp|udp)$/.exec(expanded);
  if (match === null || match[3] !== protocol) return false;
  return hostMatches(normalizeHost(match[1] ?? ""), normalizeHost(host)) && globMatches(match[2] ?? "", port, "");
}

/** Matches the host of an endpoint, of a URL, or a name alone. */
function nameMatches(expanded: string, name: string): boolean {
  const [, host = ""] = /^(?:\w+:\/\/(?:[^/\\?#]*@)?)?([^/\\?#]*)/.exec(expanded.trim()) ?? [];
  const bare = expanded.includes("/") ? host.replace(/:(\d+|\uE000)$/, "") : host;
  return hostMatches(normalizeHost(bare), normalizeHost(name));
}

function netMatches(pattern: string, request: GrantRequest & { kind: "net" }, values: Values): boolean {
  // A `proxy` pattern matches only the use of a proxy, and other patterns never do. So a grant for a URL allows no
  // CONNECT, and a grant for a proxy allows no request to the proxy itself.
  if (pattern.startsWith(PROXY_PREFIX) !== "isProxy" in request) return false;

  const expanded = expand("isProxy" in request ? pattern.slice(PROXY_PREFIX.length) : pattern, values, true);
  if ("name" in request) return expanded.some((expansion) => nameMatches(expansion, request.name));
  if (!("url" in request)) {
    return expanded.some((expansion) =>
      endpointMatches(expansion, request.address, `${request.port}`, request.protocol),
    );
  }

  const url = new URL(request.url);
  const query = /\?([^#]*)/.exec(pattern)?.[1];
  if (query !== undefined && !queryMatches(query, url, values)) return false;

  const port = url.port === "" ? (DEFAULT_PORTS[url.protocol] ?? "") : url.port;
  return expanded.some((expansion) =>
    expansion.includes("://") ? urlMatches(expansion, url) : endpointMatches(expansion, url.hostname, port, "tcp"),
  );
}

/** Matches `USE DEVICE` or `USE ADDRESS on DEVICE`. */
function networkMatches(pattern: string, { use, device, address }: NetworkRequest, values: Values): boolean {
  const [, granted, addresses, devices = ""] = /^(\w+) (?:(\S+) on )?(\S+)$/.exec(pattern) ?? [];
  if (granted !== use || !expand(devices, values).some((expanded) => globMatches(expanded, device, ""))) return false;
  if (address === undefined || addresses === undefined) return address === addresses;

  // A parameter may list several addresses with their prefix lengths. A prefix length never grants a whole subnet.
  const words = expand(addresses, values).flatMap((expanded) => expanded.match(/(?<!\S)[^\s/]+/g) ?? []);
  return words.includes(address) || words.some((word) => hostMatches(normalizeHost(word), normalizeHost(address)));
}

/** Splits an absolute path. The first segment is always empty, and `/` has no other. */
function segmentsOf(path: string): string[] {
  return path === "/" ? [""] : path.split("/");
}

/** Fills in a path pattern. `everything`: the pattern ends with `/**`, which is cut off the expansions. */
function expandPath(pattern: string, values: Values): { everything: boolean; expansions: string[] } {
  const everything = pattern.endsWith("/**");
  const expansions = expand(everything ? pattern.slice(0, -3) : pattern, values);
  return { everything, expansions: expansions.map((expansion) => expansion && normalizePath(expansion)) };
}

/** The prefix that lets a pattern for a system call match below any directory. */
const ANY_DIRECTORY = "/**/";

/** Matches one path of a system call. Unlike in other patterns, `/srv/**` also matches `/srv` itself. */
function callPathMatches(pattern: string, path: string, values: Values): boolean {
  const isFloating = pattern.startsWith(ANY_DIRECTORY);
  const { everything, expansions } = expandPath(isFloating ? pattern.slice(ANY_DIRECTORY.length - 1) : pattern, values);
  const [, ...requested] = segmentsOf(path);

  return expansions.some((expanded) => {
    const depth = segmentsOf(expanded).length - 1;
    const lastStart = requested.length - depth;
    // Compare the pattern with `depth` segments of the path, from `start` on. Only a floating pattern may begin below
    // the root, and only one with `/**` may end before the path does.
    for (let start = 0; start <= (isFloating ? lastStart : Math.min(0, lastStart)); start += 1) {
      if (!everything && start < lastStart) continue;
      const part = ["", ...requested.slice(start, start + depth)].join("/");
      if (globMatches(expanded === "/" ? "" : expanded, part, "/")) return true;
    }
    return false;
  });
}

function systemCallMatches(line: string, { use, source, path }: PathRequest, values: Values): boolean {
  if (!line.startsWith(`${use} `)) return false;

  const patterns = line.slice(`${use} `.length).split(PAIR_SEPARATOR);
  const paths = source === undefined ? [path] : [source, path];
  return (
    patterns.length === paths.length &&
    patterns.every((pattern, index) => callPathMatches(pattern, paths[index] ?? "", values))
  );
}

/**
 * The expansions of a pattern that grant the request, cut to the depth of its path and without `/**`. The pattern
 * `/srv/a/conf` grants that path `itself`, and the `content` of `/srv/a`, such as a listing. Only a pattern with `/**`
 * (`everything`) grants a whole `tree`.
 */
function matchingPaths(pattern: string, { path, scope }: PathRequest, values: Values): string[] {
  // A pattern that begins with a word, as in `status /srv/**`, is for system calls only.
  if (/^\w+ /.test(pattern)) return [];

  const { everything, expansions } = expandPath(pattern, values);
  const requested = segmentsOf(path);
  return expansions.flatMap((expanded) => {
    const granted = segmentsOf(expanded);
    // Which scopes of a request (see PathRequest) the two depths allow.
    const itself = everything ? requested.length > granted.length : requested.length === granted.length;
    const content = everything || requested.length < granted.length;
    const tree = everything && requested.length >= granted.length;
    if (!{ itself, content, tree, visible: itself || content }[scope ?? "itself"]) return [];

    const depth = Math.min(requested.length, granted.length);
    const common = granted.slice(0, depth).join("/");
    return globMatches(common, requested.slice(0, depth).join("/"), "/") ? [common] : [];
  });
}

/** The literal directory prefix of a pattern, before its first wildcard. */
function literalPrefix(expanded: string): string {
  const star = expanded.indexOf(ANY);
  return star < 0 ? expanded : expanded.slice(0, Math.max(0, expanded.lastIndexOf("/", star)));
}

/**
 * The values for patterns of attributes: `{resource}` loses its instance number. Clone instances share an attribute,
 * and attribute names cannot contain a colon.
 */
function forAttributes(values: Values): Values {
  const { resource } = values;
  return typeof resource === "string" ? { ...values, resource: resource.replace(/:\d+$/, "") } : values;
}

function allows(
  pattern: string,
  request: Exclude<GrantRequest, { kind: "shell" | "legacyTls" }>,
  values: Values,
): boolean {
  switch (request.kind) {
    case "run":
    case "daemon":
      return commandMatches(pattern, request.program, request.args, values);
    case "env":
      return expand(pattern, values).some((expanded) => globMatches(expanded, request.variable, ""));
    case "user":
      return expand(pattern, values).some((expanded) => globMatches(expanded, request.user, ""));
    case "group":
      return expand(pattern, values).some((expanded) => globMatches(expanded, request.group, ""));
    case "limits":
      return expand(pattern, values).some((expanded) => globMatches(expanded, request.limit, ""));
    case "net":
      return netMatches(pattern, request, values);
    case "listen":
      return expand(pattern, values, true).some((expanded) =>
        endpointMatches(expanded, request.address, `${request.port}`, "tcp"),
      );
    case "network":
      return networkMatches(pattern, request, values);
    case "read":
    case "write":
    case "unix":
      return request.use === undefined
        ? matchingPaths(pattern, request, values).length > 0
        : systemCallMatches(pattern, request, values);
    case "attributes":
      return expand(pattern, forAttributes(values)).some((expanded) => globMatches(expanded, request.name, ""));
    case "processes":
      return expand(pattern, values).some((expanded) => globMatches(expanded, request.marker, ""));
  }
}

/** The host name in a pattern of `net`, before or after its expansion. */
function hostNameIn(pattern: string): string {
  return /^(?:[^/]*:\/\/(?:[^/\\?#]*@)?)?([^/\\?#:]*)/.exec(pattern.trim())?.[1] ?? "";
}

/** Whether a pattern of `net` yields exactly this host name from a placeholder. */
export function isParameterHost(permissions: Permissions, name: string, values: Values): boolean {
  return (permissions.net ?? [])
    .filter((pattern) => placeholders(hostNameIn(pattern)).length > 0)
    .flatMap((pattern) => expand(pattern, values, true))
    .some((expanded) => normalizeHost(hostNameIn(expanded)) === normalizeHost(name));
}

/** The permission that grants a request; undefined if there is none. */
export function findGrant(
  permissions: Permissions,
  request: GrantRequest,
  values: Values,
): { readonly kind: keyof Permissions; readonly pattern?: string } | undefined {
  if (needsFlag(request)) return permissions[request.kind] === true ? { kind: request.kind } : undefined;

  const pattern = permissions[request.kind]?.find((candidate) => allows(candidate, request, values));
  if (pattern !== undefined) return { kind: request.kind, pattern };

  // A shell can start any command anyway.
  return permissions.shell === true && request.kind === "run" ? { kind: "shell" } : undefined;
}

/** The longest prefix of a granted path that the manifest or a parameter names literally. */
export function grantedLiteralPrefix(permissions: Permissions, request: PathRequest, values: Values): string {
  const found = (permissions[request.kind] ?? []).flatMap((pattern) => matchingPaths(pattern, request, values));
  return found.map(literalPrefix).reduce((longest, prefix) => (prefix.length > longest.length ? prefix : longest), "");
}
