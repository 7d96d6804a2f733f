// Truncates the free text of an outgoing message. Reasons quote programs, names and values of any length, and a
// receiver drops the whole message for one that is too long.

import { sanitizeMessage } from "../../kernel/cib/content.ts";
import { isRecord } from "../../kernel/objects.ts";

const FREE_TEXT: ReadonlySet<string> = new Set(["reason", "text", "who", "why"]);
/** Their members are named by the user. */
const USER_DATA: ReadonlySet<string> = new Set(["parameters", "meta"]);

/**
 * For the messages of the services and of the RPC. Those of the kernel carry the CIB, and are sanitized where they are
 * made.
 */
export function withTruncatedTexts(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(withTruncatedTexts);
  if (!isRecord(value) || value instanceof Uint8Array) return value;

  const truncated = (name: string, member: unknown): unknown => {
    if (typeof member === "string") return FREE_TEXT.has(name) ? sanitizeMessage(member) : member;
    return USER_DATA.has(name) ? member : withTruncatedTexts(member);
  };
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, truncated(name, member)]));
}
