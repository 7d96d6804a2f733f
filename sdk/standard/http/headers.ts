// Converts HTTP headers between Node's formats and the host's.

import type { HeaderPairs } from "../../mod.ts";
import { systemError } from "../errors.ts";

/** Headers that are not passed on, because the host makes the connection and frames the body. */
const HOP_BY_HOP: ReadonlySet<string> = new Set(["connection", "keep-alive", "transfer-encoding", "expect"]);

export function endToEndHeaders(headers: HeaderPairs): HeaderPairs {
  return headers.filter(([name]) => !HOP_BY_HOP.has(name.toLowerCase()));
}

/** Headers of which Node.js keeps only the first value, according to its manual. */
const SINGLE_VALUED: ReadonlySet<string> = new Set(
  `age authorization content-length content-type etag expires from host if-modified-since if-unmodified-since last-modified location max-forwards
  proxy-authorization referer retry-after server user-agent`.split(/\s+/),
);

/** The headers in the form of `message.headersDistinct`. */
export function distinctHeaders(headers: HeaderPairs): Record<string, string[]> {
  const grouped = new Map<string, string[]>();
  for (const [name, value] of headers) grouped.set(name, [...(grouped.get(name) ?? []), value]);
  return Object.fromEntries(grouped);
}

/** The headers in the form of `message.headers`. `joinsAll`: the option `joinDuplicateHeaders`. */
export function headerObject(headers: HeaderPairs, joinsAll: boolean): Record<string, string | string[]> {
  const combine = (name: string, values: string[]): string | string[] => {
    if (name === "set-cookie") return values;
    return values.slice(0, SINGLE_VALUED.has(name) && !joinsAll ? 1 : undefined).join(name === "cookie" ? "; " : ", ");
  };
  return Object.fromEntries(
    Object.entries(distinctHeaders(headers)).map(([name, values]) => [name, combine(name, values)]),
  );
}

export function validateHeaderName(name: string): void {
  if (typeof name === "string" && /^[\w!#$%&'*+.^`|~-]+$/.test(name)) return;
  throw systemError("ERR_INVALID_HTTP_TOKEN", `Header name must be a valid HTTP token [${JSON.stringify(name)}]`);
}

export function validateHeaderValue(name: string, value: unknown): void {
  if (value === undefined) throw systemError("ERR_HTTP_INVALID_HEADER_VALUE", `The header "${name}" has no value`);
  if (/[^\t\x20-\x7e\x80-\xff]/.test(String(value)))
    throw systemError("ERR_INVALID_CHAR", `Invalid character in header content ["${name}"]`);
}
