// The state of the link that a resource with `follow-carrier` needs, as a transient node attribute. It is absent while
// the link is well.

export const FOLLOW_CARRIER = "follow-carrier";
export const CARRIER_PREFIX = "systole-carrier-";

/**
 * `unsteady`: it has lost its carrier a moment ago, or has not had it back for long. `down`: it has none, or does not
 * exist.
 */
export type CarrierState = "unsteady" | "down";

export function carrierAttribute(resource: string): string {
  return `${CARRIER_PREFIX}${resource}`;
}

export function readCarrier(value: string | undefined): CarrierState | undefined {
  return value === "unsteady" || value === "down" ? value : undefined;
}
