// Rules for refusing a change that adds or alters a resource, fence device or alert so that it cannot run. The node
// enforces them (api/change-check.ts); clients apply the same rules for previews and for older nodes.

import type { Diagnostic } from "../../model/validate/diagnostic.ts";
import type { ApiParams, Hello } from "./schema.ts";

const NO_AGENT: ReadonlySet<string> = new Set(["plugin-missing", "agent-unsupported"]);
const LIKELY_TYPOS: ReadonlySet<string> = new Set([
  ...NO_AGENT,
  "unknown-parameter",
  "missing-parameter",
  "unknown-secret",
  "embedded-reference",
]);

export interface CheckScope {
  /** The change edits single elements. Otherwise it replaces the whole configuration. */
  readonly isTargeted: boolean;
  /** Ids of the primitives that existed before the change. */
  readonly existingIds: { has(id: string): boolean };
}

/**
 * Whether a problem that a change introduces makes that change fail. Errors always do. In a targeted change, so do the
 * warnings that are most likely typos. A whole configuration may have worked with those elsewhere, and the plugin of a
 * new resource may be installed later, so there only an existing resource must not lose its agent.
 */
export function isBlocking(
  { severity, code, id = "" }: Diagnostic<string>,
  { isTargeted, existingIds }: CheckScope,
): boolean {
  if (severity === "error" || code === "not-promotable") return true;
  return isTargeted ? LIKELY_TYPOS.has(code) : NO_AGENT.has(code) && existingIds.has(id);
}

/** Parameters of `cib-change` for this node. An older node rejects `force`, and checks nothing anyway. */
export function changeParams(
  { checksChanges }: Pick<Hello, "checksChanges">,
  change: ApiParams<"cib-change">["change"],
  force: boolean,
): ApiParams<"cib-change"> {
  return checksChanges ? { change, force } : { change };
}
