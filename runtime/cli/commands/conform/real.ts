// Implements `systole conform --real`: reads its flags, and prints the verdicts.

import { statSync } from "node:fs";
import { dirname } from "node:path";
import { formatReport } from "../../../../sdk/testing/conformance/summary.ts";
import { sourceOfPlugin, type TrustFlags } from "../../../authoring/plugin-file.ts";
import type { RealReport } from "../../../authoring/real-service/messages.ts";
import { checkRealService } from "../../../authoring/real-service/run.ts";
import { CHECKS } from "../../../authoring/real-service/verdicts.ts";
import { given } from "../../../kernel/objects.ts";
import { didYouMean } from "../../../model/nearest.ts";
import { EXIT, SystoleError } from "../../../os/errors.ts";
import { CommandExit } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { parseParameters } from "../../pairs.ts";

export interface RealFlags extends TrustFlags {
  readonly json?: true;
  readonly params?: readonly string[];
  /**
   * The parameters in which a second instance differs. True if the flag has no value: both have the same parameters.
   */
  readonly sibling?: readonly string[] | true;
  readonly setup?: string;
  readonly rule?: string[];
  readonly skip?: string[];
}

function checkRuleNames(names: readonly string[]): void {
  const known = Object.keys(CHECKS);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown === undefined) return;
  const hint = didYouMean(unknown, known) || ` It has ${known.join(", ")}.`;
  throw new SystoleError("usage", `--real has no rule ${unknown}.${hint}`);
}

/** The directory of a local plugin, as a list. Empty for a bundled agent. */
function pluginDirectories(spec: string): string[] {
  const facts = statSync(spec, { throwIfNoEntry: false });
  if (facts === undefined) return [];
  return [facts.isDirectory() ? spec : dirname(spec)];
}

function formatRealReport(report: RealReport): string {
  const kept = report.verdicts.flatMap(({ is, rule }) => (is === "kept" ? [rule] : []));
  const lack = report.needs === undefined ? "" : ` Its service cannot start here without ${report.needs}.`;
  return `${kept.length === 0 ? "" : `Kept: ${kept.join(", ")}\n\n`}${formatReport(report)}${lack}`;
}

/** Sets the exit code to 1 if a rule is violated, or if the service needs a real machine. */
export async function conformReal(io: CliIo, flags: RealFlags, spec: string): Promise<void> {
  const { json, rule: rules, skip: skipped = [], setup } = flags;
  checkRuleNames([...(rules ?? []), ...skipped]);
  const parameters = parseParameters(flags.params ?? [], "usage");
  const sibling = flags.sibling === true ? {} : flags.sibling && parseParameters(flags.sibling, "usage");
  const { source } = await sourceOfPlugin("resource-agent", spec, flags);

  const showProgress = (rule: string): void => {
    if (io.outIsTerminal && !json) io.err(`Checking ${rule}\n`);
  };
  const report = await checkRealService(
    { source, parameters, skipped, ...given({ sibling, setup, rules }) },
    pluginDirectories(spec),
    showProgress,
  );

  const ok = report.needs === undefined && report.verdicts.every(({ is }) => is !== "broken");
  io.out(`${json ? JSON.stringify({ ok, reports: [report] }) : formatRealReport(report)}\n`);
  if (!ok) throw new CommandExit(EXIT.failed);
}
