// A change of the whole CIB document, as cibadmin and crm_shadow make it, and the checks that it passes on a file and
// in the cluster alike.

import { withoutComments } from "../../kernel/cib/comment.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { compareVersions, formatVersion } from "../../kernel/cib/version.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import { mapChildren } from "../../model/cib/sections.ts";
import type { Diagnostic } from "../../model/validate/diagnostic.ts";
import { problemText, validateCib } from "../../model/validate.ts";
import { withStoredDeviceType } from "../agents/device-names.ts";
import { callFailed } from "./failures.ts";
import { renumberComments } from "./tree.ts";

export interface CibRequest {
  /**
   * `replace`: the input takes the place of what is there, and may be an old copy. `bump`: only the epoch rises.
   * `edit`: the input names what is to change.
   */
  readonly kind: "edit" | "replace" | "erase" | "bump";
  /** May be called again with a newer CIB. @throws ToolError */
  readonly transform: (cib: Element) => Element;
  /**
   * The <cib> document that a replacement was taken from. `isWhole`: all of it is the replacement, not just a section.
   * `isPiped`: it came from the standard input.
   */
  readonly origin?: { readonly cib: Element; readonly isWhole: boolean; readonly isPiped: boolean } | undefined;
  /** The version that a patch set was made for. */
  readonly source?: CibVersion | undefined;
  readonly force: boolean;
}

/**
 * Applies the request's transformation.
 * @throws ToolError if the result has errors that `before` does not have
 */
export function transformed(before: Element, { transform }: CibRequest): Element {
  const after = mapChildren(transform(before), (child) =>
    child.name === "configuration" ? renumberComments(child) : withoutComments(child),
  );
  requireNoNewErrors(before, after);
  return after;
}

/** @throws ToolError */
export function requireNoNewErrors(before: Element, after: Element): void {
  const keyOf = ({ code, id, text }: Diagnostic): string => `${code} ${id} ${text}`;
  const errors = schemaErrors(after);
  const old = new Set(errors.length === 0 ? [] : schemaErrors(before).map(keyOf));
  const added = errors.filter((problem) => !old.has(keyOf(problem)));
  if (added.length > 0) throw callFailed("invalidConfiguration", ...added.map(problemText));
}

/** The errors of a CIB. A missing section counts as an error, because Pacemaker's tools could not read such a CIB. */
function schemaErrors(cib: Element): Diagnostic[] {
  return validateCib(withStoredDeviceType(cib)).filter(
    ({ severity, code }) => severity === "error" || code === "missing-section",
  );
}

/** @throws ToolError if the version would go back */
export function requireNotOlder(wanted: CibVersion, present: CibVersion): void {
  if (compareVersions(wanted, present) >= 0) return;
  throw callFailed("old", `The input has version ${formatVersion(wanted)}, but the CIB has ${formatVersion(present)}.`);
}
