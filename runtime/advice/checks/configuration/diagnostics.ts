// Turns the diagnostics of a configuration into problems.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { runToCompletion } from "../../../model/steps.ts";
import type { Diagnostic } from "../../../model/validate/diagnostic.ts";
import type { Problem } from "../../problem.ts";
import { diagnosticProblem, rulesOf } from "../../table.ts";
import { ineffectiveSettings } from "./ineffective.ts";
import { placedText } from "./list.ts";

/**
 * The problems for the diagnostics of a running cluster. It leaves out those that the status reports itself
 * (settings.ts), and those that concern only a configuration file.
 */
export function diagnosticProblems(cib: Element, diagnostics: readonly Diagnostic<string>[]): Problem[] {
  if (diagnostics.length === 0) return [];

  const placeOf = ({ code, path }: Diagnostic<string>) => `${code} ${path}`;
  const ineffective = new Set(
    runToCompletion(ineffectiveSettings(childNamed(cib, "configuration") ?? cib)).map(placeOf),
  );

  return diagnostics
    .filter((found) => !ineffective.has(placeOf(found)))
    .map((found) => diagnosticProblem(found, lineOf(found)))
    .filter((found) => found.code !== "setting-unused" && !rulesOf(found).isOfFile);
}

/** Prefixes the text with its element, except for a deprecation, whose text already names the resource. */
function lineOf(diagnostic: Diagnostic<string>): string {
  if (diagnostic.code === "deprecated-parameter") return diagnostic.text;
  return placedText(diagnostic, ({ id, element, text }) => `${id ?? element}: ${text}`);
}
