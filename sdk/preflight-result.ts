// The result of `preflight`, and its parser. Shared by the node and the conformance kit.

/**
 * What a node lacks for a start. If another resource could supply the missing thing and does not run on that node, the
 * node reports "unknown" instead of "not ready".
 * - `file`: a file, directory or device
 * - `address`: a local IP address
 * - `interface`: a network interface
 * - `service`: a server on this node, where nothing listens now
 * - `name`: the address of a host name, which does not resolve
 * - `local`: something that no resource supplies, such as a package, a user or a free port
 */
export type PreflightCause = "file" | "address" | "interface" | "service" | "name" | "local";

/** A start on this node would fail. */
export interface NotReady {
  /** One sentence: what is wrong, and what to do. */
  readonly notReady: string;
  /**
   * The kind of thing that the node lacks. If it is omitted, any resource that this one depends on could be the cause.
   */
  readonly cause?: PreflightCause;
  /** For the cause `file`: its absolute path. Without it, any file system could be the cause. */
  readonly path?: string;
  /** For the cause `address`: those that the node lacks. Without them, any virtual IP could be the cause. */
  readonly addresses?: readonly string[];
}

/**
 * The result of `preflight`. `unknown` says what cannot be checked before a start, and may name what the node lacks.
 * Add `needsStart` if the check found nothing doubtful and only a start can tell more: the failover verdict can then
 * still be `survives`.
 */
export type PreflightResult =
  | "ready"
  | NotReady
  | ({ readonly unknown: string; readonly needsStart?: boolean } & Omit<NotReady, "notReady">);

const CAUSES: readonly PreflightCause[] = ["file", "address", "interface", "service", "name", "local"];
const MAX_ADDRESSES = 64;

export function isSentence(text: unknown): text is string {
  return typeof text === "string" && text.trim() !== "";
}

function isAddressList(list: unknown): list is string[] {
  return Array.isArray(list) && list.length <= MAX_ADDRESSES && list.every(isSentence);
}

/** Parses the members that say what the node lacks. Returns undefined if they are invalid. */
function parseLack({
  cause: written,
  path,
  addresses,
}: Record<string, unknown>): Omit<NotReady, "notReady"> | undefined {
  const cause = CAUSES.find((known) => known === written);
  if (cause !== written) return undefined;

  if (path !== undefined)
    return cause === "file" && isSentence(path) && path.startsWith("/") ? { cause, path } : undefined;
  if (cause === "address" && isAddressList(addresses)) return { cause, addresses };
  return cause === undefined ? {} : { cause };
}

/** Returns undefined for an invalid result. */
export function parsePreflightResult(result: unknown): PreflightResult | undefined {
  if (result === "ready") return result;
  if (typeof result !== "object" || result === null) return undefined;

  const { notReady, unknown, needsStart, ...others }: Record<string, unknown> = { ...result };
  const lack = parseLack(others);
  if (notReady !== undefined) return isSentence(notReady) && lack !== undefined ? { notReady, ...lack } : undefined;
  return isSentence(unknown) ? { unknown, ...lack, ...(needsStart === true && { needsStart }) } : undefined;
}
