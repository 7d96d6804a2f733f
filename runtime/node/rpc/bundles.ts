// Transfers plugin bundles between nodes. The caller verifies the digest, so it does not matter which node responds.

import { given } from "../../kernel/objects.ts";
import { errorText } from "../../os/errors.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export function serveBundles(
  rpc: PeerRpc,
  read: (sha512: string) => Uint8Array | undefined,
  logError: (text: string) => void,
): void {
  rpc.serve("bundle", async ({ sha512 }) => {
    try {
      return given({ bytes: read(sha512) });
    } catch (error) {
      logError(`Another node asked for a plugin's bytes, and they cannot be read: ${errorText(error)}`);
      return {};
    }
  });
}

/** Returns a function that tries one peer after the other and never rejects. Concurrent fetches of one digest share their requests. */
export function bundleFetcher(rpc: PeerRpc): (sha512: string) => Promise<Uint8Array | undefined> {
  const pending = new Map<string, Promise<Uint8Array | undefined>>();
  const fetch = async (sha512: string): Promise<Uint8Array | undefined> => {
    for (const peer of rpc.peers) {
      const bytes = (await rpc.call(peer, "bundle", { sha512 }))?.bytes;
      if (bytes !== undefined) return bytes;
    }
    return undefined;
  };
  return (sha512) => {
    const fetched = pending.get(sha512) ?? fetch(sha512).finally(() => pending.delete(sha512));
    pending.set(sha512, fetched);
    return fetched;
  };
}
