// Asks a member to start the processes of its idle agents before resources move there, so that the move need not wait
// for them.

import type { NodeId, View } from "../../kernel/membership/view.ts";
import { resultWithin } from "../../os/deadline.ts";
import { RPC_METHODS } from "../../protocol/peer/rpc.ts";
import type { AgentsWoken } from "../../services/messages.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export async function wakeAgents(rpc: Pick<PeerRpc, "call">, node: NodeId, view?: View): Promise<AgentsWoken> {
  const isMember = view?.members.some(({ id }) => id === node);
  // A call to this node itself has no timeout.
  if (isMember) await resultWithin(RPC_METHODS.wake.timeoutMs, rpc.call(node, "wake", {}));
  return { type: "agents-woken", node };
}
