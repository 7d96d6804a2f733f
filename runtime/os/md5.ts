// MD5, for the digests of operation parameters in the resource history.

import { hash } from "node:crypto";

/** Of the UTF-8 bytes, as 32 lower-case hexadecimal digits. */
export function md5Hex(text: string): string {
  return hash("md5", text);
}
