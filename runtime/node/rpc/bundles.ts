// Transfers plugin bundles between nodes. The caller verifies the digest, so it does not matter which node responds.
//
// A fetch yields the bytes, "fetching" if a peer has not answered in time and may still have them, or undefined if no
// peer has the bundle.

import type { NodeId } from "../../kernel/membership/view.ts";
import { given } from "../../kernel/objects.ts";
import { unlessAborted, withDeadline } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import type { FetchedBundle } from "../../plugin-host/contracts.ts";
import { RPC_METHODS, type RpcResult } from "../../protocol/peer/rpc.ts";
import type { PeerRpc } from "./peer-rpc.ts";

const WAIT_MS = RPC_METHODS.bundle.timeoutMs;
/** A request that has had no response for this much longer counts as lost, and is sent again. */
const LATE_RESPONSE_MS = 25_000;

interface OpenRequest {
  readonly response: Promise<RpcResult<"bundle"> | undefined>;
  /** Drops a response that no fetch comes for. */
  expiry?: NodeJS.Timeout;
}

export function serveBundles(
  rpc: PeerRpc,
  read: (sha512: string) => Uint8Array | undefined,
  logError: (text: string) => void,
): void {
  rpc.serve("bundle", async ({ sha512 }) => {
    try {
      return given({ bytes: read(sha512) });
    } catch (error) {
      logError(`Another node requested a plugin's bundle, which cannot be read: ${errorText(error)}`);
      return {};
    }
  });
}

/**
 * Returns a function that tries one peer after the other and never rejects. It waits only briefly for each, because an
 * operation may wait for it. A request outlasts that wait: the next fetch takes its response, instead of making a busy
 * peer send megabytes again.
 */
export function bundleFetcher(rpc: PeerRpc): (sha512: string) => Promise<FetchedBundle> {
  const requests = new Map<string, OpenRequest>();

  const ask = async (peer: NodeId, sha512: string): Promise<FetchedBundle> => {
    const key = `${peer} ${sha512}`;
    const request = requests.get(key) ?? { response: rpc.call(peer, "bundle", { sha512 }, LATE_RESPONSE_MS) };
    requests.set(key, request);
    clearTimeout(request.expiry);

    const response = await withDeadline(WAIT_MS, (signal) => unlessAborted(request.response, signal)).catch(
      () => "late" as const,
    );
    if (response === "late") {
      request.expiry = setTimeout(() => requests.delete(key), WAIT_MS + LATE_RESPONSE_MS).unref();
      return "fetching";
    }
    requests.delete(key);
    return response === undefined ? "fetching" : response.bytes;
  };

  const fetch = async (sha512: string): Promise<FetchedBundle> => {
    let outcome: FetchedBundle;
    for (const peer of rpc.peers) {
      const fetched = await ask(peer, sha512);
      if (fetched instanceof Uint8Array) return fetched;
      outcome ??= fetched;
    }
    return outcome;
  };

  const pending = new Map<string, Promise<FetchedBundle>>();
  return (sha512) => {
    const fetched = pending.get(sha512) ?? fetch(sha512).finally(() => pending.delete(sha512));
    pending.set(sha512, fetched);
    return fetched;
  };
}
