// Finds what a coordinator of this release would make of a running cluster's CIB.

import type { Problem } from "../../advice/problem.ts";
import { diagnosticProblem, errorProblem, problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { fenceDevicesOf } from "../../model/cib/resources.ts";
import { commandLine } from "../../model/command-line.ts";
import { named } from "../../model/status/format.ts";
import { problemText } from "../../model/validate.ts";
import { momentNow } from "../../os/time-zone.ts";
import { isDisruptive, scheduleNow } from "../change/plan.ts";
import { verifyCib } from "../cib/verify.ts";
import { leftRunning, withoutEnded } from "../left-running.ts";

/** What this release's scheduler would do. In an idle cluster, each action is a difference between the two releases. */
export function planProblems(cib: Element): Problem[] {
  const devices = fenceDevicesOf(configurationAt(cib, momentNow())).map(({ id }) => id);
  const problems = scheduleNow(withoutEnded(cib))
    .summary.filter(({ subject, interrupts, blocked }) => (interrupts || !blocked) && !devices.includes(subject))
    .map((action) => {
      const { kind, verb, subject, detail } = action;
      const text = `An upgraded coordinator would ${verb.toLowerCase()} ${subject}${detail && ` (${detail})`}.`;
      return problem(isDisruptive(action) || kind === "shutdown" ? "would-interrupt" : "would-start", text, subject);
    });

  const unmanaged = [...new Set(leftRunning(cib).flatMap(({ resources }) => resources))];
  if (unmanaged.length === 0) return problems;

  const text = `Nothing is planned for what is unmanaged or in maintenance: ${named(unmanaged)}. Use --plan to preview the command that ends this.`;
  return [...problems, problem("unmanaged", text)];
}

export async function verifyProblems(cib: Element): Promise<Problem[]> {
  return (await verifyCib(cib)).map((diagnostic) => {
    const { severity, code, element, id = "", text } = diagnostic;
    if (severity === "error") return errorProblem(code, problemText(diagnostic));

    if (code === "constraint-enforced") {
      // Never advise removing a ticket constraint: without it, a service could run at two sites.
      const words = element === "rsc_ticket" ? ["ticket", "list"] : ["constraint", "remove", id];
      return { ...diagnosticProblem(diagnostic, text), command: commandLine(...words) };
    }

    // Replace the text of a missing grant, because the command in it is only one step of the repair.
    const repair = `${id} cannot replicate on a remote node without a grant, so a failover can lose its data. Repair it before the upgrade: see docs/topics/remote-grants.md.`;
    return diagnosticProblem(diagnostic, code === "grant-missing" ? repair : text);
  });
}
