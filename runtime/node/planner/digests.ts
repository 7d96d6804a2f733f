// Digests of the CIB. The kernel needs them when a view forms, which is when nobody has time. They are remembered with each element, so the host makes them
// beforehand, a few at a time.

import { hash } from "node:crypto";
import { createDigest, undigested } from "../../kernel/cib/digest.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { eachInSteps } from "../../model/steps.ts";
import { inTurns } from "../../os/turns.ts";

/** The kernel's hash. */
export function sha256Hex(text: string): string {
  return hash("sha256", text, "hex");
}

/** Afterwards the digest of this CIB costs nothing, and that of a later one what has changed. */
export async function digestAhead(cib: Element): Promise<void> {
  await inTurns(eachInSteps(undigested(sha256Hex, cib), createDigest(sha256Hex)));
}
