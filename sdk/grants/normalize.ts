// Normalizes paths, hosts and URLs (/run//x and /run/x, 2001:DB8:0::1 and 2001:db8::1, http://h:80 and http://h/).
// Requests and patterns are compared in normal form, so that an ordinary parameter is never denied.

import { isIPv4, isIPv6 } from "node:net";
import { posix } from "node:path";
import { shortestAddress } from "../standard/net/addresses.ts";

/** Stands for `*` in an expanded pattern. It is a private-use character, and is stripped from parameters. */
export const ANY = "\uE000";
const ANY_IN_URL = "%EE%80%80";

/**
 * Whether a pattern contains ANY itself. It would match like `*`, but the operator who approves it would see no
 * wildcard.
 */
export function hasHiddenWildcard(pattern: string): boolean {
  return pattern.includes(ANY) || pattern.includes(ANY_IN_URL);
}

/** A parameter as a pattern literal. An IPv6 address gets brackets, so that its colons are not read as a port. */
export function toLiteral(value: unknown, isAddress: boolean): string {
  const text = String(value).replaceAll(ANY, "").replaceAll(ANY_IN_URL, "");
  return isAddress && isIPv6(text) ? `[${text}]` : text;
}

/** Normalizes a path as the host does before it opens a file: without repeated slashes, `..` or a trailing slash. */
export function normalizePath(path: string): string {
  const plain = posix.normalize(path);
  return plain.length > 1 && plain.endsWith("/") ? plain.slice(0, -1) : plain;
}

/** Only collapses repeated slashes and `.` in a path argument. A trailing slash or `..` may matter to the program. */
export function normalizeArgument(word: string): string {
  return word.startsWith("/") ? word.replace(/\/(\.?\/)+/g, "/") : word;
}

/** A host name or an IPv4 address, in any spelling. */
const PLAIN_HOST = /^[^\s/\\@?#:%[\]]+$/;

/**
 * Normalizes a host: lower-case ASCII for a name, the shortest form for an address, and plain IPv4 for an IPv4-mapped
 * address. `inUrl` matters for a spelling such as 127.1, which is an address in a URL, and a name elsewhere.
 */
export function normalizeHost(written: string, inUrl = false): string {
  const bare = written.replace(/^\[+|\]+$/g, "").toLowerCase();
  const [address = "", zone] = bare.split("%", 2);
  if (isIPv6(address)) {
    const short = shortestAddress(address);
    const [, high, low] = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(short) ?? [];
    if (high !== undefined && low !== undefined) return toIPv4(Number.parseInt(high, 16), Number.parseInt(low, 16));
    return zone === undefined ? short : `${short}%${zone}`;
  }
  if (!PLAIN_HOST.test(bare) || bare.includes(ANY)) return bare;
  const host = URL.canParse(`http://${bare}`) ? new URL(`http://${bare}`).hostname : bare;
  if (!inUrl && isIPv4(host)) return bare;
  return host.length > 1 && host.endsWith(".") ? host.slice(0, -1) : host;
}

function toIPv4(high: number, low: number): string {
  return [high >> 8, high & 255, low >> 8, low & 255].join(".");
}

/** The path of a URL as it is sent. Wildcards are preserved. */
export function normalizeUrlPath(path: string): string {
  const whole = `http://h/${path.replace(/^\//, "")}`;
  return URL.canParse(whole) ? new URL(whole).pathname.replaceAll(ANY_IN_URL, ANY) : path;
}
