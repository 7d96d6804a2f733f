// The one list of the checks of a configuration, behind every change, `cib verify` and `doctor`. The check of agents
// and parameters is apart, because a node makes it. See docs/internals/problems.md.

import type { Element } from "../../../kernel/cib/element.ts";
import type { ProblemCode } from "../../../kernel/error-codes.ts";
import type { EventCode } from "../../../kernel/event-codes.ts";
import { isPartialView } from "../../../model/acl/partial.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import type { Diagnostic } from "../../../model/validate/diagnostic.ts";
import { missingGrants } from "./missing-grants.ts";
import { ignoredOptions } from "./unused.ts";

export type ConfigurationDiagnostic = Diagnostic<ProblemCode | EventCode>;

/**
 * Each depth includes the one before, and costs more. `options`: for every command. `definitions`: for one that
 * defines a resource, a device or an alert. `all`: for a whole configuration.
 */
export type Depth = "options" | "definitions" | "all";

/** The place of a finding whose text names its subject. */
export const UNPLACED = { element: "configuration", path: "/cib/configuration" };

/** Words a diagnostic with its place in a file. */
export type Format = (diagnostic: Diagnostic<string>) => string;

export function placedText(diagnostic: Diagnostic<string>, format: Format): string {
  return diagnostic.path === UNPLACED.path ? diagnostic.text : format(diagnostic);
}

/** One of `ignoredOptions`. A running cluster has these as the problem `setting-unused`. */
export function isIgnoredOption({ code, path }: Diagnostic<string>): boolean {
  return code === "unknown-option" && path === UNPLACED.path;
}

/** `planEpochMs`: when the next plan would be made. */
export async function configurationDiagnostics(
  cib: Element,
  moment: Moment,
  depth: Depth = "all",
  planEpochMs = moment.nowEpochSeconds * 1_000,
): Promise<ConfigurationDiagnostic[]> {
  const options = ignoredOptions(configurationAt(cib, moment)).map(
    (text): ConfigurationDiagnostic => ({ severity: "warning", code: "unknown-option", ...UNPLACED, text }),
  );
  if (depth === "options") return [...(await missingGrants(cib)), ...options];

  const validated = (await import("../../../model/validate.ts")).validateCib(cib);
  if (validated.some(({ severity }) => severity === "error")) return [...validated, ...options];

  const { mistakesIn } = await import("./mistakes.ts");
  const findings = [...validated, ...mistakesIn(cib, moment), ...(await missingGrants(cib)), ...options];
  if (depth === "definitions" || isPartialView(cib)) return findings;

  // The scheduler is large. It finds some of the mistakes in operations too, and its code is the released one.
  const scheduled = (await import("./scheduler-problems.ts")).schedulerProblems(cib, validated, planEpochMs);
  const paths = new Set(scheduled.map(({ path }) => path));
  return [...findings.filter(({ code, path }) => code !== "operation" || !paths.has(path)), ...scheduled];
}
