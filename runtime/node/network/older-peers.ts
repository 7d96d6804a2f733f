// Tells the network which feature level the configuration demands of its peers.

import type { Element } from "../../kernel/cib/element.ts";
import { requiredLevel } from "../../model/records/required-level.ts";
import type { NetworkLink } from "./worker-link.ts";

/** Call the result whenever the CIB may have changed. */
export function refuseOlderPeers(
  node: { readonly cib: Element },
  network: Pick<NetworkLink, "requireLevel">,
): () => void {
  let told: number | undefined;

  return () => {
    const level = requiredLevel(node.cib);
    if (level !== told) network.requireLevel(level);
    told = level;
  };
}
