// Selects the configuration problems that a change warns of: for a command, the problems that it adds; for a whole
// file, all of them.

import {
  type ConfigurationDiagnostic,
  configurationDiagnostics,
  type Depth,
  type Format,
  placedText,
} from "../../advice/checks/configuration/list.ts";
import type { Problem } from "../../advice/problem.ts";
import { diagnosticProblem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { subtree } from "../../model/cib/elements.ts";
import { configSection } from "../../model/cib/sections.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { CibPair } from "./types.ts";

/**
 * The problems that `find` reports after the change, but not before. Paths are ignored, because they change when a
 * resource joins a group or a clone.
 */
async function added(
  { before, after }: CibPair,
  find: (cib: Element) => Promise<ConfigurationDiagnostic[]>,
): Promise<ConfigurationDiagnostic[]> {
  const keyOf = ({ id, text }: ConfigurationDiagnostic): string => `${id} ${text}`;
  const findings = before === after ? [] : await find(after);
  const known = new Set(findings.length === 0 ? [] : (await find(before)).map(keyOf));
  return findings.filter((finding) => !known.has(keyOf(finding)));
}

/** Errors are left out because they refuse the change, and `constraint-enforced` because the plan shows its effect. */
function isWarning({ severity, code }: ConfigurationDiagnostic): boolean {
  return severity === "warning" && code !== "constraint-enforced";
}

/** The units and init scripts that this machine lacks. The check is slow to load, so it is skipped if none is used. */
async function missingServices(cib: Element): Promise<ConfigurationDiagnostic[]> {
  const isService = ({ attributes }: Element) => ["lsb", "systemd", "service"].includes(attributes["class"] ?? "");
  if (!subtree(configSection(cib, "resources")).some(isService)) return [];
  return (await import("../cib/programs.ts")).missingServices(cib);
}

/** `host` is that of the connection. The units of this machine say nothing about another one. */
export async function commandWarnings(
  change: CibPair,
  depth: Exclude<Depth, "all">,
  host?: string,
): Promise<Problem[]> {
  const findings = await added(change, async (cib) => [
    ...(await configurationDiagnostics(cib, momentNow(), depth)),
    ...(depth === "options" || host !== undefined ? [] : await missingServices(cib)),
  ]);

  // A missing fence device is left out, because the command's wait and the status report it.
  return findings
    .filter((finding) => isWarning(finding) && finding.code !== "no-fence-device")
    .map((finding) => diagnosticProblem(finding, finding.text));
}

export async function fileWarnings(change: CibPair, format: Format): Promise<Problem[]> {
  const find = (cib: Element) => configurationDiagnostics(cib, momentNow());
  // If ACLs hide a part of the CIB, report only new problems: the hidden elements would count as missing.
  const findings = isPartialView(change.before) ? await added(change, find) : await find(change.after);

  // Unknown options and missing services may be intended, so they are reported only by the change that adds them.
  const { unknownOptions } = await import("../../advice/checks/configuration/mistakes.ts");
  const doubts = await added(change, async (cib) => [...unknownOptions(cib), ...(await missingServices(cib))]);

  return [...findings, ...doubts]
    .filter(isWarning)
    .map((finding) => diagnosticProblem(finding, placedText(finding, format)));
}
