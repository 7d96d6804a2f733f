// Tells the member that owns a remote node when the node's IP addresses change. The member searches them for virtual
// IPs that should not be there.

import { hash } from "node:crypto";
import { watchNetwork } from "../os/watch/network.ts";
import { ADDRESS_WAIT_MS, type LinkParams, type LinkResult } from "../protocol/remote/methods.ts";

/** Resolves when the digest of the addresses differs from the known one, or with `known` after a timeout. */
export function awaitAddresses(known: LinkParams<"addresses">): Promise<LinkResult<"addresses">> {
  return new Promise((resolve) => {
    const respond = (result: LinkResult<"addresses">): void => {
      clearTimeout(timer);
      unsubscribe();
      resolve(result);
    };

    const timer = setTimeout(() => respond(known), ADDRESS_WAIT_MS).unref();
    const unsubscribe = watchNetwork(({ addresses }) => {
      const digest = hash("sha256", JSON.stringify(addresses));
      if (digest !== known.digest) respond({ digest, addresses });
    });
  });
}
