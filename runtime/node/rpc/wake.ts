// Asks a member to prepare for a move, above all by starting the processes of its idle agents, so that clients need not
// wait for that.

import type { View } from "../../kernel/membership/view.ts";
import { resultWithin } from "../../os/deadline.ts";
import { expectBurst } from "../../os/processes/own-memory.ts";
import { RPC_METHODS } from "../../protocol/peer/rpc.ts";
import type { AgentsWoken, WakeAgents } from "../../services/messages.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export async function wakeAgents(rpc: Pick<PeerRpc, "call">, request: WakeAgents, view?: View): Promise<AgentsWoken> {
  const { node, isPlanned } = request;
  const isMember = view?.members.some(({ id }) => id === node);
  // A call to this node itself has no timeout.
  const answer = isMember && resultWithin(RPC_METHODS.wake.timeoutMs, rpc.call(node, "wake", {}));
  // The coordinator is on the path of every move. In a recovery, clients would wait for its pause.
  await Promise.all([answer, isPlanned && expectBurst()]);
  return { type: "agents-woken", node };
}
