// The report in which a promoted instance says what would happen if its node were lost, and the parser of that report.
// Shared by the node, the conformance kit and the failover prediction.

/**
 * Why no replica could be promoted. `status` shows any cause but `no-replica` as a problem.
 * - `no-replica`: no replica with data is running
 * - `out-of-sync`: all replicas lack too many writes
 * - `followers-absent`: a replica that may have the newest writes is missing
 */
export type FailoverCause = "no-replica" | "out-of-sync" | "followers-absent";

/** Writes wait until `count` replicas have confirmed them. */
export interface WriteQuorum {
  readonly count: number;
  /** The nodes whose replicas confirm writes now. */
  readonly nodes: readonly string[];
}

/**
 * What would happen if the node of this promoted instance were lost now. It feeds predictions only: the promotion
 * scores decide the real failover.
 */
export interface FailoverReport {
  /** The nodes whose replicas could be promoted. Each counts only while it runs and has a positive promotion score. */
  readonly candidates: readonly string[];
  /** Why there is no candidate. It completes "because ...", and has no changing numbers. */
  readonly reason?: string;
  /** The kind of that reason, if one fits. */
  readonly cause?: FailoverCause;
  /** The nodes whose replicas must take part in the election. */
  readonly dependsOn?: readonly string[];
  /** Set if writes would hang without enough replicas. */
  readonly writeQuorum?: WriteQuorum;
  /** A failover can lose the last acknowledged writes. */
  readonly isAsynchronous?: boolean;
}

const CAUSES: readonly FailoverCause[] = ["no-replica", "out-of-sync", "followers-absent"];
const MAX_NODES = 64;
const MAX_NAME_LENGTH = 255;

function membersOf(value: unknown): Record<string, unknown> {
  return typeof value === "object" ? { ...value } : {};
}

/** Parses a list of node names. Sorts it, so that a mere change of order is not published as a new report. */
function parseNodes(value: unknown): string[] | undefined {
  const isName = (name: unknown): name is string => typeof name === "string" && name.length <= MAX_NAME_LENGTH;
  return Array.isArray(value) && value.length <= MAX_NODES && value.every(isName) ? value.toSorted() : undefined;
}

function parseWriteQuorum(value: unknown): WriteQuorum | undefined {
  const { count, nodes: written } = membersOf(value);
  const nodes = parseNodes(written);
  return typeof count === "number" && Number.isInteger(count) && count > 0 && nodes ? { count, nodes } : undefined;
}

/**
 * Parses a report. Returns undefined if any member is invalid or unknown, because the other members alone could promise
 * too much.
 */
export function parseFailoverReport(value: unknown): FailoverReport | undefined {
  const written = membersOf(value);
  const { reason, isAsynchronous } = written;
  const candidates = parseNodes(written["candidates"]);
  if (candidates === undefined) return undefined;

  const cause = CAUSES.find((known) => known === written["cause"]);
  const dependsOn = parseNodes(written["dependsOn"]);
  const writeQuorum = parseWriteQuorum(written["writeQuorum"]);
  const report = {
    candidates,
    ...(typeof reason === "string" && reason.trim() !== "" ? { reason } : {}),
    ...(cause === undefined ? {} : { cause }),
    ...(dependsOn === undefined ? {} : { dependsOn }),
    ...(writeQuorum === undefined ? {} : { writeQuorum }),
    ...(typeof isAsynchronous === "boolean" ? { isAsynchronous } : {}),
  };
  return Object.keys(written).every((name) => written[name] === undefined || name in report) ? report : undefined;
}
