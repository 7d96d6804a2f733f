// Runs the health check on all members, and compares their clocks with this node's.

import { epochMs } from "../../os/clock.ts";
import type { Finding } from "../../protocol/peer/health-check.ts";
import type { PeerRpc } from "./peer-rpc.ts";

export function serveHealthCheck(
  rpc: PeerRpc,
  version: string,
  check: () => Promise<readonly Finding[]>,
  clock = epochMs,
): void {
  rpc.serve("checkup", async () => {
    const heardEpochMs = clock();
    const findings = await check();
    return { version, findings, heardEpochMs, saidEpochMs: clock() };
  });
}

/** Sorted by node id. See `checkupSchema` for the members. */
export function collectHealthChecks(rpc: PeerRpc, clock = epochMs) {
  return Promise.all(
    rpc.members.map(async (from) => {
      const sentMs = clock();
      const result = await rpc.call(from, "checkup", {});
      if (result === undefined) return { from };
      // The offset lies between these bounds. Report the value nearest to 0.
      const [atLeast, atMost] = [result.saidEpochMs - clock(), result.heardEpochMs - sentMs];
      const clockAheadMs = from === rpc.self ? 0 : atLeast > 0 ? atLeast : Math.min(0, atMost);
      return { from, answer: { version: result.version, findings: result.findings, clockAheadMs } };
    }),
  );
}
