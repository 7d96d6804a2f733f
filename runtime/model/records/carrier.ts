// The state of the network link that a resource with `follow-carrier` needs, as a transient node attribute. The
// attribute is absent while the link is up and steady.

export const FOLLOW_CARRIER = "follow-carrier";
export const CARRIER_PREFIX = "systole-carrier-";

/**
 * `unsteady`: the link lost its carrier a moment ago, or has not had it back for long. `down`: the link has no carrier,
 * or does not exist.
 */
export type CarrierState = "unsteady" | "down";

export function carrierAttribute(resource: string): string {
  return `${CARRIER_PREFIX}${resource}`;
}

export function readCarrier(value: string | undefined): CarrierState | undefined {
  return value === "unsteady" || value === "down" ? value : undefined;
}
