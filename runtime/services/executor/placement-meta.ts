// Carries `ctx.placement` in the meta attributes of a call, which the daemons of all releases accept. It is added to each
// call, and not to the operation: so it is current in a recurring monitor, and enters no plan, digest or history.

import type { Placement } from "../../../sdk/mod.ts";
import type { AgentCall } from "../calls.ts";

export const PLACEMENT_PREFIX = "systole_placement_";
const EXCLUDED = `${PLACEMENT_PREFIX}excluded`;
const UNMANAGED = `${PLACEMENT_PREFIX}unmanaged`;
const WAS_UNMANAGED = `${PLACEMENT_PREFIX}was_unmanaged`;
const VIRTUAL_IPS = `${PLACEMENT_PREFIX}virtual_ips`;
const RESTART_TIMEOUT = `${PLACEMENT_PREFIX}restart_timeout`;

export function withPlacement(call: AgentCall, placement: Placement | undefined, wasUnmanaged = false): AgentCall {
  if (placement === undefined) return call;

  const { isExcluded, isUnmanaged, virtualIps, restartTimeoutMs } = placement;
  const meta: Record<string, string> = { ...call.meta, [EXCLUDED]: `${isExcluded}` };
  // Any other verb shows that the cluster acts on the resource, as in the stop of a deleted one.
  if (isUnmanaged && call.verb === "monitor") meta[UNMANAGED] = "true";
  if (wasUnmanaged) meta[WAS_UNMANAGED] = "true";
  if (virtualIps.length > 0) meta[VIRTUAL_IPS] = virtualIps.join(" ");
  if (restartTimeoutMs !== undefined) meta[RESTART_TIMEOUT] = `${restartTimeoutMs}`;
  return { ...call, meta };
}

export function placementOf({ meta }: Pick<AgentCall, "meta">): Placement {
  return {
    isExcluded: meta[EXCLUDED] === "true",
    isUnmanaged: UNMANAGED in meta,
    ...(WAS_UNMANAGED in meta && { wasUnmanaged: true }),
    virtualIps: meta[VIRTUAL_IPS]?.split(" ") ?? [],
    ...(RESTART_TIMEOUT in meta && { restartTimeoutMs: Number(meta[RESTART_TIMEOUT]) }),
  };
}
