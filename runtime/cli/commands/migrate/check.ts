// Implements `systole migrate check`.

import { checkMigration } from "../../../migration/pacemaker/check/check.ts";
import { convertSurvey } from "../../../migration/pacemaker/convert/convert.ts";
import { surveyPacemaker } from "../../../migration/pacemaker/source/survey.ts";
import { refused } from "../../../os/errors.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import type { ChoiceFlags } from "./choice-options.ts";
import { choicesOf } from "./choices.ts";
import { formatCheck } from "./format-check.ts";

export interface CheckFlags extends ChoiceFlags {
  readonly json?: true;
}

export async function runCheck(io: CliIo, flags: CheckFlags): Promise<void> {
  const choices = await choicesOf(io, flags);
  const survey = await surveyPacemaker({ node: flags.node });
  const report = await checkMigration(survey, await convertSurvey(survey, choices));

  io.out(
    flags.json ? `${JSON.stringify({ ok: report.canMigrate, ...report })}\n` : formatCheck(report, renderOptions(io)),
  );
  if (!report.canMigrate) throw refused("migration-blocked", "");
}
