// Corrects the no-quorum advice when the peers are evidently running with another key, as after this node's removal and
// a key change. The usual advice, to continue without them, would be wrong then.

import type { QuorumState } from "../kernel/messages.ts";
import type { PeerReport } from "../node/network/worker-protocol.ts";

/** Replaces the reason if a peer has recently sent datagrams with another key, and none that could be decrypted. */
export function withDroppedPeers(quorumState: QuorumState, peers: readonly PeerReport[]): QuorumState {
  const running = peers.filter(
    ({ received, dropped, lastDrop }) => received === 0 && "wrong-key" in dropped && lastDrop,
  );
  if (quorumState.primary || running.length === 0) return quorumState;
  const what = `${running.map(({ name }) => name).join(", ")} ${running.length === 1 ? "runs" : "run"} with another cluster key`;
  const how = `If "systole member list" there does not show this node, it was removed from the cluster: stop it`;
  return { ...quorumState, reason: `No quorum, so nothing is started here: ${what}. ${how}.` };
}
