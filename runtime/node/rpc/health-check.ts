// Runs the health check on all members, and compares their clocks with this node's.

import type { NodeId } from "../../kernel/membership/view.ts";
import { epochMs } from "../../os/clock.ts";
import type { MachineResult } from "../../protocol/peer/health-check.ts";
import type { RpcParams } from "../../protocol/peer/rpc.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export function serveHealthCheck(
  rpc: PeerRpc,
  version: string,
  check: (options: RpcParams<"checkup">) => Promise<readonly MachineResult[]>,
  clock = epochMs,
): void {
  rpc.serve("checkup", async (options) => {
    const heardEpochMs = clock();
    const findings = await check(options);
    return { version, findings, heardEpochMs, saidEpochMs: clock() };
  });
}

/** How far the clock of a peer is ahead. The offset lies between two bounds; this is the value nearest to 0. */
export function clockOffsetMs(
  sentMs: number,
  peer: { readonly heardEpochMs: number; readonly saidEpochMs: number },
  receivedMs: number,
): number {
  const atLeast = peer.saidEpochMs - receivedMs;
  const atMost = peer.heardEpochMs - sentMs;
  return atLeast > 0 ? atLeast : Math.min(0, atMost);
}

/** Sorted by node id. */
export function collectHealthChecks(
  rpc: PeerRpc,
  clock = epochMs,
  paramsFor = (_: NodeId): RpcParams<"checkup"> => ({}),
) {
  return Promise.all(
    rpc.members.map(async (from) => {
      const sentMs = clock();
      const result = await rpc.call(from, "checkup", paramsFor(from));
      if (result === undefined) return { from };
      const clockAheadMs = from === rpc.self ? 0 : clockOffsetMs(sentMs, result, clock());
      return { from, answer: { version: result.version, findings: result.findings, clockAheadMs } };
    }),
  );
}
