// Validates values of `ctx.record`, on a node and in the fakes.

import { AgentError } from "../errors.ts";

const MAX_RECORD_BYTES = 16 * 1024;

/** Throws AgentError `generic` for a value that cannot be stored. */
export function checkRecordValue(value: string): void {
  const bytes = new TextEncoder().encode(value).length;
  if (bytes > MAX_RECORD_BYTES)
    throw new AgentError("generic", `The record has ${bytes} bytes; at most ${MAX_RECORD_BYTES} can be kept.`);
  // The record is stored in a CIB attribute, and XML cannot represent these.
  if (/[\p{Cc}\p{Cs}\ufffe\uffff]/u.test(value))
    throw new AgentError("generic", "The record has line breaks or other control characters; write it as JSON.");
}
