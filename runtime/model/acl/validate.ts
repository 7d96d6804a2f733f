// Validates a changed copy of a user's view. The node validates the whole CIB.

import type { Element } from "../../kernel/cib/element.ts";
import { type Diagnostic, problemKey, validateCib } from "../validate.ts";
import { isPartialView } from "./partial.ts";

/**
 * Returns the diagnostics of `changed`, except those that a partial view had already, such as a reference to a hidden
 * resource.
 */
export function validateChangedView(changed: Element, view: Element): Diagnostic[] {
  const known = new Set(isPartialView(view) ? validateCib(view).map(problemKey) : []);
  return validateCib(changed).filter((problem) => !known.has(problemKey(problem)));
}
