// Encodes the placement, which an agent reads as `ctx.placement`, in the meta attributes of a call. The remote daemons
// of all releases accept those.
//
// The placement is added to each call, and not to the operation. So it is current in a recurring monitor, and enters no
// plan, digest or history.

import type { Placement } from "../../../sdk/mod.ts";
import type { AgentCall } from "../calls.ts";

export const PLACEMENT_PREFIX = "systole_placement_";
const EXCLUDED = `${PLACEMENT_PREFIX}excluded`;
const UNMANAGED = `${PLACEMENT_PREFIX}unmanaged`;
const WAS_UNMANAGED = `${PLACEMENT_PREFIX}was_unmanaged`;
const LACKS_QUORUM = `${PLACEMENT_PREFIX}lacks_quorum`;
const VIRTUAL_IPS = `${PLACEMENT_PREFIX}virtual_ips`;
const RESTART_TIMEOUT = `${PLACEMENT_PREFIX}restart_timeout`;
const NEVER_PROMOTED = `${PLACEMENT_PREFIX}never_promoted`;

export function placementMeta(placement: Placement): Record<string, string> {
  const { isExcluded, isUnmanaged, wasUnmanaged, virtualIps, restartTimeoutMs, isNeverPromoted } = placement;
  const meta: Record<string, string> = { [EXCLUDED]: `${isExcluded}` };
  if (isUnmanaged) meta[UNMANAGED] = "true";
  if (wasUnmanaged) meta[WAS_UNMANAGED] = "true";
  if (placement.lacksQuorum) meta[LACKS_QUORUM] = "true";
  if (virtualIps.length > 0) meta[VIRTUAL_IPS] = virtualIps.join(" ");
  if (restartTimeoutMs !== undefined) meta[RESTART_TIMEOUT] = `${restartTimeoutMs}`;
  if (isNeverPromoted) meta[NEVER_PROMOTED] = "true";
  return meta;
}

export function withPlacement(call: AgentCall, placement: Placement | undefined, wasUnmanaged = false): AgentCall {
  if (placement === undefined) return call;

  // Only a monitor is told "unmanaged". Any other verb shows that the cluster acts on the resource, as in the stop of a
  // deleted one.
  const isUnmanaged = placement.isUnmanaged && call.verb === "monitor";
  const meta = placementMeta({ ...placement, isUnmanaged, ...(wasUnmanaged && { wasUnmanaged }) });
  return { ...call, meta: { ...call.meta, ...meta } };
}

export function placementOf({ meta }: Pick<AgentCall, "meta">): Placement {
  return {
    isExcluded: meta[EXCLUDED] === "true",
    isUnmanaged: UNMANAGED in meta,
    ...(WAS_UNMANAGED in meta && { wasUnmanaged: true }),
    ...(LACKS_QUORUM in meta && { lacksQuorum: true }),
    virtualIps: meta[VIRTUAL_IPS]?.split(" ") ?? [],
    ...(RESTART_TIMEOUT in meta && { restartTimeoutMs: Number(meta[RESTART_TIMEOUT]) }),
    ...(NEVER_PROMOTED in meta && { isNeverPromoted: true }),
  };
}
