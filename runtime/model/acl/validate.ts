// Validates a changed copy of a user's view. The node validates the whole CIB.

import type { Element } from "../../kernel/cib/element.ts";
import { type Diagnostic, problemKey, validateCib } from "../validate.ts";
import { isPartialView } from "./partial.ts";

/** What a partial view has already, such as a reference to a hidden resource, is no fault of the copy. */
export function validateChangedView(changed: Element, view: Element): Diagnostic[] {
  const known = new Set(isPartialView(view) ? validateCib(view).map(problemKey) : []);
  return validateCib(changed).filter((problem) => !known.has(problemKey(problem)));
}
