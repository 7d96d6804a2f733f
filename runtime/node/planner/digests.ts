// Precomputes CIB digests. The kernel needs them when a view forms, which is on the failover path. Digests are cached
// for each element, so the host computes them ahead, a few at a time.

import { hash } from "node:crypto";
import { createDigest, undigested } from "../../kernel/cib/digest.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { bytesOf } from "../../kernel/cib/size.ts";
import { eachInSteps } from "../../model/steps.ts";
import { runInSlices } from "../../os/concurrency.ts";

export function sha256Hex(text: string): string {
  return hash("sha256", text, "hex");
}

/**
 * Fills the caches of digest and size for this CIB, in time slices. For a later CIB, only the changed elements are then
 * computed.
 */
export async function digestAhead(cib: Element): Promise<void> {
  const digestOf = createDigest(sha256Hex);
  await runInSlices(
    eachInSteps(undigested(sha256Hex, cib), (element) => {
      digestOf(element);
      bytesOf(element);
    }),
  );
}
