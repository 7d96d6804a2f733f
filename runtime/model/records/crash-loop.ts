// The number of failures in a row of a resource on a node, as a transient node attribute beside its fail count.

const CRASHES_PREFIX = "systole-crashes-";

/** So many failures in a row are a crash loop. */
export const CRASH_LOOP_FAILURES = 5;
/** A failure follows the previous one in a row if it is found within this time plus the monitor's interval. */
const ROW_GAP_SECONDS = 60;

/** The name of the attribute. It is absent below 2 failures, and means nothing without a fail count. */
export function crashesAttribute(resource: string): string {
  return `${CRASHES_PREFIX}${resource}`;
}

export function readCrashes(value: string | undefined): number {
  return /^[1-9]\d{0,8}$/.test(value ?? "") ? Number(value) : 1;
}

/**
 * The attribute's value after another failure, or null to delete it because a new row begins. `sinceLastSeconds` is
 * undefined for the first failure.
 */
export function nextCrashes(
  value: string | undefined,
  sinceLastSeconds: number | undefined,
  intervalMs: number,
): string | null {
  return sinceLastSeconds !== undefined && isInRow(sinceLastSeconds, intervalMs) ? `${readCrashes(value) + 1}` : null;
}

export function isInRow(sinceLastSeconds: number, intervalMs: number): boolean {
  return sinceLastSeconds <= ROW_GAP_SECONDS + intervalMs / 1000;
}
