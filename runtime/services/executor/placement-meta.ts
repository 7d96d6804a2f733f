// Carries `ctx.placement` in the meta attributes of a call, which the daemons of all releases accept. It is added to each
// call, and not to the operation: so it is current in a recurring monitor, and enters no plan, digest or history.

import type { Placement } from "../../../sdk/mod.ts";
import type { AgentCall } from "../calls.ts";

export const PLACEMENT_PREFIX = "systole_placement_";
const EXCLUDED = `${PLACEMENT_PREFIX}excluded`;
const UNMANAGED = `${PLACEMENT_PREFIX}unmanaged`;
const WAS_UNMANAGED = `${PLACEMENT_PREFIX}was_unmanaged`;
const VIRTUAL_IPS = `${PLACEMENT_PREFIX}virtual_ips`;

export function placementMeta({
  isExcluded,
  isUnmanaged,
  wasUnmanaged,
  virtualIps,
}: Placement): Record<string, string> {
  const meta: Record<string, string> = { [EXCLUDED]: `${isExcluded}` };
  if (isUnmanaged) meta[UNMANAGED] = "true";
  if (wasUnmanaged) meta[WAS_UNMANAGED] = "true";
  if (virtualIps.length > 0) meta[VIRTUAL_IPS] = virtualIps.join(" ");
  return meta;
}

export function withPlacement(call: AgentCall, placement: Placement | undefined, wasUnmanaged = false): AgentCall {
  if (placement === undefined) return call;

  // Any other verb shows that the cluster acts on the resource, as in the stop of a deleted one.
  const isUnmanaged = placement.isUnmanaged && call.verb === "monitor";
  const { isExcluded, virtualIps } = placement;
  const meta = placementMeta({ isExcluded, isUnmanaged, virtualIps, ...(wasUnmanaged && { wasUnmanaged }) });
  return { ...call, meta: { ...call.meta, ...meta } };
}

export function placementOf({ meta }: Pick<AgentCall, "meta">): Placement {
  return {
    isExcluded: meta[EXCLUDED] === "true",
    isUnmanaged: UNMANAGED in meta,
    ...(WAS_UNMANAGED in meta && { wasUnmanaged: true }),
    virtualIps: meta[VIRTUAL_IPS]?.split(" ") ?? [],
  };
}
