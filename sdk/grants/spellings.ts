// One thing has many spellings: /run//x and /run/x, 2001:DB8:0::1 and 2001:db8::1, http://h:80 and http://h/. What a plugin asks for is
// compared with what the operator wrote after both were brought into one spelling, so that an ordinary parameter is never denied.

import { isIPv4, isIPv6 } from "node:net";
import { posix } from "node:path";

/** A piece of a pattern that stands for any text; no parameter can contain it. */
export const ANY = "\uE000";
/** The same as a URL spells it. */
const ANY_IN_URL = "%EE%80%80";

/** The text of a parameter within a pattern. An IPv6 address stands in brackets there, so that its colons begin no port. */
export function asPiece(value: unknown, isAddress: boolean): string {
  const text = String(value).replaceAll(ANY, "").replaceAll(ANY_IN_URL, "");
  return isAddress && isIPv6(text) ? `[${text}]` : text;
}

/** A path as files.ts opens it: nothing doubled, nothing that leads back, no slash at the end. */
export function plainPath(path: string): string {
  const plain = posix.normalize(path);
  return plain.length > 1 && plain.endsWith("/") ? plain.slice(0, -1) : plain;
}

/** A word of a command. Of a path only what changes nothing is left out: a slash at the end, or `..`, may mean something to the program. */
export function plainWord(word: string): string {
  return word.startsWith("/") ? word.replace(/\/(\.?\/)+/g, "/") : word;
}

/** What a name or an IPv4 address is made of, in whatever spelling. */
const PLAIN_HOST = /^[^\s/\\@?#:%[\]]+$/;

/**
 * A host as a URL has it: names in lower case and ASCII, addresses in their shortest spelling, an embedded IPv4 address as itself. In a URL 127.1 is
 * an address, elsewhere it is a name, which has to be looked up.
 */
export function plainHost(written: string, inUrl = false): string {
  const bare = written.replace(/^\[+|\]+$/g, "").toLowerCase();
  const [address = "", zone] = bare.split("%", 2);
  if (isIPv6(address)) {
    const short = new URL(`http://[${address}]`).hostname.slice(1, -1);
    const [, high, low] = /^::ffff:([0-9a-f]+):([0-9a-f]+)$/.exec(short) ?? [];
    if (high !== undefined && low !== undefined) return fromWords(Number.parseInt(high, 16), Number.parseInt(low, 16));
    return zone === undefined ? short : `${short}%${zone}`;
  }
  if (!PLAIN_HOST.test(bare) || bare.includes(ANY)) return bare;
  const host = URL.canParse(`http://${bare}`) ? new URL(`http://${bare}`).hostname : bare;
  if (!inUrl && isIPv4(host)) return bare;
  return host.length > 1 && host.endsWith(".") ? host.slice(0, -1) : host;
}

function fromWords(high: number, low: number): string {
  return [high >> 8, high & 255, low >> 8, low & 255].join(".");
}

/** The path of a URL as it goes over the wire; stars of a pattern stay. */
export function plainUrlPath(path: string): string {
  const whole = `http://h/${path.replace(/^\//, "")}`;
  return URL.canParse(whole) ? new URL(whole).pathname.replaceAll(ANY_IN_URL, ANY) : path;
}
