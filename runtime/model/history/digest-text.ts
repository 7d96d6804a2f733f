// The text whose MD5 is an operation's digest. Its bytes must not change: stored digests decide restarts.

import { sortInPlace } from "../../kernel/objects.ts";
import { compareText } from "../values/text.ts";

const ESCAPES: Readonly<Record<string, string>> = {
  "&": "&amp;",
  "<": "&lt;",
  ">": "&gt;",
  '"': "&quot;",
  "\t": "&#9;",
  "\n": "&#10;",
  "\r": "&#13;",
};

/** Escapes the value of an XML attribute. Stored digests depend on the exact result. */
export function escapeAttribute(text: string): string {
  return /[&<>"\t\n\r]/.test(text)
    ? text.replace(/[&<>"\t\n\r]/g, (character) => ESCAPES[character] ?? character)
    : text;
}

/** The text whose MD5 is the digest of a set of parameters, or of those in it that count. */
export function digestText(parameters: ReadonlyMap<string, string>, counts?: (name: string) => boolean): string {
  let text = " <parameters";
  for (const name of sortInPlace([...parameters.keys()], compareText)) {
    if (counts?.(name) !== false) text += ` ${name}="${escapeAttribute(parameters.get(name) ?? "")}"`;
  }
  return `${text}/>\n`;
}

/** The name under which an agent receives a meta attribute. */
export function metaName(name: string): string {
  return name.includes("-") ? `CRM_meta_${name.replaceAll("-", "_")}` : `CRM_meta_${name}`;
}

const INTERVAL = metaName("interval");
const TIMEOUT = metaName("timeout");
const NEVER_DIGESTED = new Set(["id", "crm_feature_set", "op-digest", "on_node", "on_node_uuid", "pcmk_external_ip"]);

/** Keeps only the agent's parameters, and the timeout of a recurring operation. */
export function filterForDigest(all: ReadonlyMap<string, string>): Map<string, string> {
  const kept = new Map<string, string>();
  const interval = Number(all.get(INTERVAL) ?? 0);
  all.forEach((value, name) => {
    const isKept = name.startsWith("CRM_meta_") ? interval > 0 && name === TIMEOUT : !NEVER_DIGESTED.has(name);
    if (isKept) kept.set(name, value);
  });
  return kept;
}
