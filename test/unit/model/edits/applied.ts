// Applies planned edits to a CIB for the tests of commands, and asserts that a node would accept the result.

import assert from "node:assert/strict";
import { formatXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../../runtime/kernel/cib/element.ts";
import type { EditResult } from "../../../../runtime/model/edits/plan.ts";
import { validateCib } from "../../../../runtime/model/validate.ts";

/** The resulting CIB. A refusal or a validation error fails the test. */
export function after(cib: Element, result: EditResult): Element {
  assert.ok("edits" in result, "refused" in result ? result.refused : "");
  const edited = applyEdits(cib, result.edits);
  assert.ok(edited.ok, edited.ok ? "" : edited.reason);
  const errors = validateCib(edited.cib).filter((problem) => problem.severity === "error");
  assert.deepEqual(errors, []);
  return edited.cib;
}

/** A section of the configuration as XML. */
export function section(cib: Element, name: string): string {
  const found = childNamed(childNamed(cib, "configuration"), name);
  return found === undefined ? "" : formatXml(found);
}
