// The parameter digest (op-digest) by which the scheduler detects configuration changes.

import { memoize } from "../../kernel/objects.ts";
import { digestText, filterForDigest } from "../../model/history/digest-text.ts";
import type { Operation } from "../operation.ts";

/** Returns a function that computes an operation's digest once, because each digest is needed several times. */
export function cachingDigest(md5Hex: (text: string) => string): (operation: Operation) => string {
  return memoize((operation) => digestOf(operation, md5Hex));
}

/** The digest of the parameters and meta attributes. It must match the scheduler's computation. */
function digestOf(operation: Operation, md5Hex: (text: string) => string): string {
  const all = new Map(Object.entries(operation.parameters));
  for (const [name, value] of Object.entries(operation.meta)) all.set(`CRM_meta_${name}`, value);
  return md5Hex(digestText(filterForDigest(all)));
}
