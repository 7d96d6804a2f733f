// Converts HTTP headers between Node's formats and the host's.

import type { HeaderPairs } from "../../mod.ts";
import { systemError } from "../errors.ts";

/** The host makes the connection and frames the body. */
const HOP_BY_HOP: ReadonlySet<string> = new Set(["connection", "keep-alive", "transfer-encoding", "expect"]);

export function endToEndHeaders(headers: HeaderPairs): HeaderPairs {
  return headers.filter(([name]) => !HOP_BY_HOP.has(name.toLowerCase()));
}

/** As `message.headers` has them. */
export function headerObject(headers: HeaderPairs): Record<string, string | string[]> {
  const grouped = new Map<string, string[]>();
  for (const [name, value] of headers) grouped.set(name, [...(grouped.get(name) ?? []), value]);
  return Object.fromEntries(
    [...grouped].map(([name, values]) => [name, name === "set-cookie" ? values : values.join(", ")]),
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
