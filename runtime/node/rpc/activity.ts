// Asks the coordinator what it is doing, so that every node can show it.

import type { QuorumState } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { runClock } from "../../os/clock.ts";
import { MAX_ACTIVITY_ITEMS } from "../../protocol/peer/activity.ts";
import type { RpcResult } from "../../protocol/peer/rpc.ts";
import type { NodeMachine } from "../../services/node-machine.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export function serveActivity(rpc: PeerRpc, machine: NodeMachine): void {
  const bounded = <Item>(items: readonly Item[]) => items.slice(0, MAX_ACTIVITY_ITEMS);
  rpc.serve("activity", async () => {
    const { transition, inFlight, awaitedOperations } = machine;
    const nowMs = runClock.nowMs();
    return {
      ...given({ transition: transition && { ...transition, moves: bounded(transition.moves) } }),
      inFlight: bounded(inFlight).map(({ what, sinceMs }) => ({ what, sinceMs: Math.max(0, nowMs - sinceMs) })),
      operations: bounded(awaitedOperations).map(({ action, resource, node }) => ({ action, resource, node })),
    };
  });
}

/** Undefined if there is no coordinator, or it is silent. */
export async function collectActivity(
  rpc: Pick<PeerRpc, "call">,
  standing: QuorumState | undefined,
): Promise<RpcResult<"activity"> | undefined> {
  return standing && (await rpc.call(standing.coordinator, "activity", {}));
}
