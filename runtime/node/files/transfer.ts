// Both ends of the transfer of contents between members. It goes in short pieces, each on request, so that the messages
// of a failover wait behind at most one.

import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { DIGESTS_PER_REQUEST, PIECE_BYTES } from "../../protocol/peer/files.ts";
import type { RpcParams, RpcResult } from "../../protocol/peer/rpc.ts";
import type { PeerRpc } from "../rpc/peer-rpc.ts";
import { type ContentStore, digestOf } from "./store.ts";

/** What a member sends to all its peers together. More would delay the heartbeats of its network thread. */
const BYTES_PER_MS = 500;

/** Answers the requests for pieces one at a time, with a pause after each. */
export function pacedReader(store: Pick<ContentStore, "readPiece">, timers: Pick<Timers, "after">) {
  const inTurn = concurrencyLimit(1);
  let pause: Promise<void> | undefined;
  return (request: RpcParams<"contents">) =>
    inTurn(async () => {
      await pause;
      const response = await readPieces(store, request);
      const bytes = response.pieces.reduce((sum, piece) => sum + piece.bytes.length, 0);
      pause = new Promise((resolve) => timers.after(bytes / BYTES_PER_MS, resolve));
      return response;
    });
}

/** One piece for each of the first digests. A content that is missing has an empty one. */
async function readPieces(
  store: Pick<ContentStore, "readPiece">,
  { digests, offset }: RpcParams<"contents">,
): Promise<RpcResult<"contents">> {
  const pieces = [];
  let room = PIECE_BYTES;
  for (const digest of digests) {
    const bytes = await store.readPiece(digest, pieces.length === 0 ? offset : 0, room);
    room -= bytes.length;
    pieces.push({ bytes, isLast: room > 0 });
    if (room === 0) break;
  }
  return { pieces };
}

/** Yields those of the contents that the peer has intact, a few at a time. It ends when the peer does not respond. */
export async function* fetchFrom(rpc: Pick<PeerRpc, "call">, peer: NodeId, wanted: readonly string[]) {
  const digests = [...wanted];
  let begun: Uint8Array[] = [];
  while (digests.length > 0) {
    const offset = begun.reduce((sum, { length }) => sum + length, 0);
    const response = await rpc.call(peer, "contents", { digests: digests.slice(0, DIGESTS_PER_REQUEST), offset });
    if (response === undefined) return;

    const contents: Uint8Array[] = [];
    for (const { bytes, isLast } of response.pieces) {
      begun.push(bytes);
      if (!isLast) break;

      const content = Buffer.concat(begun);
      begun = [];
      if (digestOf(content) === digests.shift()) contents.push(content);
    }
    if (contents.length > 0) yield contents;
  }
}
