// Rules for refusing a change that adds or alters a resource, fence device or alert so that it cannot run, or is
// unsafe. The node enforces them (api/change-check.ts); clients apply the same rules for previews and for older
// nodes.

import type { Element } from "../../kernel/cib/element.ts";
import { idOf, subtree } from "../../model/cib/elements.ts";
import type { Diagnostic } from "../../model/validate/diagnostic.ts";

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
 * Whether a problem that a change introduces makes that change fail. Errors and unsafe settings always do. In a
 * targeted change, so do the warnings that are most likely typos. A whole configuration may have worked with those
 * elsewhere, and the plugin of a new resource may be installed later, so there only an existing resource must not lose
 * its agent.
 */
export function isBlocking(
  { severity, code, id = "" }: Diagnostic<string>,
  { isTargeted, existingIds }: CheckScope,
): boolean {
  if (severity === "error" || code === "not-promotable" || code === "unsafe-setting") return true;
  return isTargeted ? LIKELY_TYPOS.has(code) : NO_AGENT.has(code) && existingIds.has(id);
}

/**
 * The problems of the configuration `next` that did not exist before. Paths are ignored, because they change when a
 * resource joins a group or a clone. An unsafe setting also stays the same problem when its resource is renamed: each
 * one whose id is gone excuses the same setting under one other id.
 */
export function introduced<Problem extends Diagnostic<string>>(
  problems: readonly Problem[],
  before: readonly Diagnostic<string>[],
  next: Element,
): Problem[] {
  const keyOf = ({ id, text }: Diagnostic<string>): string => `${id} ${text}`;
  const old = new Set(before.map(keyOf));
  // If the old list was cut off, an error that is not in it may be old as well.
  const isCutOff = before.some(({ code, severity }) => code === "too-many-problems" && severity === "error");
  const added = problems.filter((problem) => !old.has(keyOf(problem)) && !(isCutOff && problem.severity === "error"));

  const withoutId = ({ id = "", text }: Diagnostic<string>): string => text.replace(`"${id}"`, "");
  const ids = new Set(subtree(next).map(idOf));
  const gone = before.filter(({ code, id = "" }) => code === "unsafe-setting" && !ids.has(id)).map(withoutId);
  return added.filter((problem) => {
    const at = gone.indexOf(withoutId(problem));
    if (at >= 0) gone.splice(at, 1);
    return at < 0;
  });
}
