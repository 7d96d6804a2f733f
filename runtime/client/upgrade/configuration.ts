// Finds what a coordinator of this release would make of a running cluster's CIB.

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
import { blocker, type UpgradeFinding, unchecked, warning } from "./types.ts";

/** In a cluster at rest, each action is a difference between the two releases. */
export function planFindings(cib: Element): UpgradeFinding[] {
  const devices = fenceDevicesOf(configurationAt(cib, momentNow())).map(({ id }) => id);
  const findings = scheduleNow(withoutEnded(cib))
    .summary.filter(({ subject, interrupts, blocked }) => (interrupts || !blocked) && !devices.includes(subject))
    .map((action) => {
      const { kind, verb, subject, detail } = action;
      const text = `An upgraded coordinator would ${verb.toLowerCase()} ${subject}${detail && ` (${detail})`}.`;
      return isDisruptive(action) || kind === "shutdown"
        ? blocker("would-interrupt", text)
        : warning("would-start", text);
    });

  const unmanaged = [...new Set(leftRunning(cib).flatMap(({ resources }) => resources))];
  if (unmanaged.length === 0) return findings;

  const text = `Nothing is planned for what is unmanaged or in maintenance: ${named(unmanaged)}. Use --plan to preview the command that ends this.`;
  return [...findings, unchecked("unmanaged", text)];
}

/** The other warnings of `cib verify` are as true before the upgrade as after it, so they are left to `doctor`. */
export async function verifyFindings(cib: Element): Promise<UpgradeFinding[]> {
  return (await verifyCib(cib)).flatMap((finding) => {
    const { severity, code, element, id = "", text } = finding;
    if (severity === "error") return blocker(code, problemText(finding));

    if (code === "constraint-enforced") {
      // Without its ticket constraint, a service could run at two sites.
      const words = element === "rsc_ticket" ? ["ticket", "list"] : ["constraint", "remove", id];
      return blocker(code, text, commandLine(...words));
    }

    // The command in the finding's text is only one step of the repair.
    if (code === "grant-missing") {
      const repair = `${id} cannot replicate on a remote node without a grant, so a failover can lose its data. Repair it before the upgrade: see docs/remote-grants.md.`;
      return warning(code, repair);
    }
    return [];
  });
}
