// The status of a node without quorum says how to go on without the others. That advice is wrong where they are plainly running: this node has
// another key, for example because it was removed from the cluster before a key change.

import type { Standing } from "../kernel/messages.ts";
import type { PeerReport } from "../node/network/worker-protocol.ts";

/** The standing with another reason, if a node has lately sent datagrams with another key, and none that could be read. */
export function withDroppedPeers(standing: Standing, peers: readonly PeerReport[]): Standing {
  const running = peers.filter(
    ({ received, dropped, lastDrop }) => received === 0 && "wrong-key" in dropped && lastDrop,
  );
  if (standing.primary || running.length === 0) return standing;
  const what = `${running.map(({ name }) => name).join(", ")} ${running.length === 1 ? "runs" : "run"} with another cluster key`;
  const how = `If "systole member list" there does not show this node, it was removed from the cluster: stop it`;
  return { ...standing, reason: `No quorum, so nothing is started here: ${what}. ${how}.` };
}
