// Turns the diagnostics of a configuration into problems.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { runToCompletion } from "../../../model/steps.ts";
import type { Diagnostic } from "../../../model/validate/diagnostic.ts";
import type { Problem } from "../../problem.ts";
import { diagnosticProblem } from "../../table.ts";
import { ineffectiveSettings } from "./ineffective.ts";
import { isIgnoredOption, placedText } from "./list.ts";

/** Of a running cluster, without those that the checks of its settings report. */
export function diagnosticProblems(cib: Element, diagnostics: readonly Diagnostic<string>[]): Problem[] {
  if (diagnostics.length === 0) return [];

  const placeOf = ({ code, path }: Diagnostic<string>) => `${code} ${path}`;
  const ineffective = new Set(
    runToCompletion(ineffectiveSettings(childNamed(cib, "configuration") ?? cib)).map(placeOf),
  );

  // Only a file can lack a section: the cluster adds it wherever Pacemaker's tools read the CIB.
  return diagnostics
    .filter((found) => found.code !== "missing-section" && !isIgnoredOption(found) && !ineffective.has(placeOf(found)))
    .map((found) => diagnosticProblem(found, lineOf(found)));
}

/** The text of a deprecation names its resource. */
function lineOf(diagnostic: Diagnostic<string>): string {
  if (diagnostic.code === "deprecated-parameter") return diagnostic.text;
  return placedText(diagnostic, ({ id, element, text }) => `${id ?? element}: ${text}`);
}
