// A problem of the cluster with its cause and its fix, and the helpers that word one.

export type ProblemCode =
  | "no-quorum"
  | "not-primary"
  | "no-fence-device"
  | "fencing-disabled"
  | "fence-failed"
  | "node-unclean"
  | "node-offline"
  | "node-unreachable"
  | "node-left-running"
  | "node-changing"
  | "node-restricted"
  | "unfenceable"
  | "failover-at-risk"
  | "resource-blocked"
  | "resource-failed"
  | "resource-stopped"
  | "resources-waiting"
  | "resources-unprobed"
  | "no-primary"
  | "resource-degraded"
  | "resource-failures"
  | "other";

export interface Problem {
  readonly code: ProblemCode;
  /** As in `systole status --check`: 1 is a warning, 2 is critical. */
  readonly level: 1 | 2;
  readonly title: string;
  /** Absent if the status does not tell. For `resource-stopped`, the scheduler does. */
  readonly cause?: string;
  /** When the cause occurred. */
  readonly epochMs?: number;
  readonly fix?: string;
  /** The first step of the fix. It never fences a node, confirms a fence or accepts a loss. */
  readonly command?: string;
  readonly node?: string;
  readonly resource?: string;
  /** The fix ends with a cleanup of `resource`. */
  readonly needsCleanup?: true;
}

const MAX_NAMED = 5;

/** "a, b, c, d, e and 7 more" */
export function named(names: readonly string[]): string {
  const more = names.length - MAX_NAMED;
  return names.slice(0, MAX_NAMED).join(", ") + (more > 0 ? ` and ${more} more` : "");
}

/** Adds the final period if it is missing. */
export function sentence(text: string): string {
  return /[.!?]$/.test(text) ? text : `${text}.`;
}

/** Messages say what happened first, and then what to do. */
export function splitMessage(text: string): { readonly first: string; readonly rest?: string } {
  const end = text.indexOf(". ");
  return end < 0 ? { first: text.replace(/\.$/, "") } : { first: text.slice(0, end), rest: text.slice(end + 2) };
}
