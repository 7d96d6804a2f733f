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

/** Afterwards the digest and the size of this CIB are free, and those of a later one cost only what has changed. */
export async function digestAhead(cib: Element): Promise<void> {
  const digestOf = createDigest(sha256Hex);
  await runInSlices(
    eachInSteps(undigested(sha256Hex, cib), (element) => {
      digestOf(element);
      bytesOf(element);
    }),
  );
}
