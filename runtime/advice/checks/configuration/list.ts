// Runs all checks of a configuration, for every change, for `cib verify` and for `doctor`. Only the check of agents and
// parameters is elsewhere, because it needs the plugins of a node. See docs/internals/problems.md.

import type { Element } from "../../../kernel/cib/element.ts";
import type { ProblemCode } from "../../../kernel/error-codes.ts";
import type { EventCode } from "../../../kernel/event-codes.ts";
import { isPartialView } from "../../../model/acl/partial.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { type Diagnostic, UNPLACED } from "../../../model/validate/diagnostic.ts";
import { missingGrants } from "./missing-grants.ts";
import { ignoredOptions } from "./unused.ts";

export type ConfigurationDiagnostic = Diagnostic<ProblemCode | EventCode>;

/**
 * How much is checked. Each depth includes the previous one, and costs more. `options` is for every command,
 * `definitions` for a command that defines a resource, a device or an alert, and `all` for a whole configuration.
 */
export type Depth = "options" | "definitions" | "all";

/** Words a diagnostic with its place in a file. */
export type Format = (diagnostic: Diagnostic<string>) => string;

export function placedText(diagnostic: Diagnostic<string>, format: Format): string {
  return diagnostic.path === UNPLACED.path ? diagnostic.text : format(diagnostic);
}

/** Lists the errors and warnings of a CIB. `planEpochMs`: when the scheduler would make its next plan. */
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

  // The scheduler is large, so it is loaded only here. It finds some of the same problems in operations. Its diagnostic
  // then wins, because scripts may match on its code.
  const scheduled = (await import("./scheduler-problems.ts")).schedulerProblems(cib, validated, planEpochMs);
  const paths = new Set(scheduled.map(({ path }) => path));
  return [...findings.filter(({ code, path }) => code !== "operation" || !paths.has(path)), ...scheduled];
}
