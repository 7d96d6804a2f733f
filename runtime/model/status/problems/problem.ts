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
  | "role-changing"
  | "override"
  | "other";

export interface Problem {
  readonly code: ProblemCode;
  /** As in `systole status --check`: 1 is a warning, 2 is critical. */
  readonly level: 1 | 2;
  readonly title: string;
  /** Its wording where it takes one line, if that is not composed of the other members. */
  readonly message?: string;
  /** It is intended, past or about to pass, so `doctor` only notes it. */
  readonly isBenign?: true;
  /** The health check of a node's machine looks for it, too. */
  readonly topic?: "space" | "clock";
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

/** A warning from a message, which says what happened first, and then what to do. */
export function fromMessage(code: ProblemCode, message: string): Problem & { readonly message: string } {
  const end = message.indexOf(". ");
  if (end < 0) return { code, level: 1, message, title: message.replace(/\.$/, "") };
  return { code, level: 1, message, title: message.slice(0, end), fix: message.slice(end + 2) };
}
