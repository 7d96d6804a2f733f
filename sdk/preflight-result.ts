// The result of `preflight`, and its parser. Shared by the node and the conformance kit.

/**
 * What a node lacks. The node reports "unknown" instead of "not ready" while a resource that could supply it does not
 * run there.
 * - `file`: a file, directory or device
 * - `address`: a local IP address
 * - `interface`: a network interface
 * - `local`: something that no resource supplies, such as a package, a user or a free port
 */
export type PreflightCause = "file" | "address" | "interface" | "local";

/** A start on this node would fail. */
export interface NotReady {
  /** One sentence: what is wrong, and what to do. */
  readonly notReady: string;
  /** Without it, any resource that this one depends on could be the cause. */
  readonly cause?: PreflightCause;
  /** For the cause `file`: its absolute path. Without it, any file system could be the cause. */
  readonly path?: string;
}

/** The result of `preflight`. `unknown` says what cannot be checked before a start. */
export type PreflightResult = "ready" | NotReady | { readonly unknown: string };

const CAUSES: readonly PreflightCause[] = ["file", "address", "interface", "local"];

export function isSentence(text: unknown): text is string {
  return typeof text === "string" && text.trim() !== "";
}

/** Returns undefined for an invalid result. */
export function parsePreflightResult(result: unknown): PreflightResult | undefined {
  if (result === "ready") return result;
  if (typeof result !== "object" || result === null) return undefined;

  const { notReady, unknown, cause: written, path }: Record<string, unknown> = { ...result };
  if (notReady === undefined) return isSentence(unknown) ? { unknown } : undefined;

  const cause = CAUSES.find((one) => one === written);
  if (!isSentence(notReady) || cause !== written) return undefined;
  if (path === undefined) return cause === undefined ? { notReady } : { notReady, cause };
  return cause === "file" && isSentence(path) && path.startsWith("/") ? { notReady, cause, path } : undefined;
}
