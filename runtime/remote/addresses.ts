// Tells the owner of a remote node about changes of its addresses, among which it looks for stray virtual IPs.

import { hash } from "node:crypto";
import { watchNetwork } from "../os/watch/network.ts";
import { ADDRESS_WAIT_MS, type LinkParams, type LinkResult } from "../protocol/remote/methods.ts";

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
