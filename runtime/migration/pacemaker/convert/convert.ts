// Converts a surveyed Pacemaker cluster to what Systole needs to take it over without a restart of its services. It
// resolves host names and looks for device files, and does no other I/O.

import { carriedState } from "../../../client/cib/carried-state.ts";
import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { metaEdits } from "../../../model/edits/meta.ts";
import { BLOT, createCibRedactor, isDistinctive } from "../../../model/secrets.ts";
import { STATELESS } from "../../../model/unfenced.ts";
import type { ConfigFile } from "../../../protocol/config-schema.ts";
import { type LocalHost, localHost } from "../../import/local-host.ts";
import { surveyedCib } from "../source/survey.ts";
import type { Choices, Conversion, MigrationNote, Survey } from "../types.ts";
import { Draft } from "./draft.ts";
import { convertNodeFile, surveyedCorosync } from "./node-file.ts";
import { problemFindings } from "./problems.ts";
import { convertQuorum } from "./quorum.ts";
import { remoteNodeFindings } from "./remote-nodes.ts";
import { convertSecrets } from "./secrets.ts";
import { membershipFindings, stateFindings } from "./state.ts";
import { checkDevices, convertWatchdog } from "./watchdog.ts";

/** Redacts the CIB's passwords from the findings. A finding about a parameter may quote its value. */
export function withoutPasswords(findings: readonly MigrationNote[], cib: Element): MigrationNote[] {
  const passwords = createCibRedactor(childNamed(cib, "configuration") ?? cib, new Set()).secrets.filter(isDistinctive);
  return findings.map((finding) => ({
    ...finding,
    text: passwords.reduce((text, password) => text.replaceAll(password, BLOT), finding.text),
  }));
}

function withWatchdog(nodeFile: ConfigFile, device: string | undefined): ConfigFile {
  return device === undefined ? nodeFile : { ...nodeFile, watchdog: { device, ...nodeFile.watchdog } };
}

export async function convertSurvey(
  survey: Survey,
  choices: Choices,
  local: LocalHost = localHost(),
): Promise<Conversion> {
  const surveyed = surveyedCib(survey);
  const draft = new Draft(surveyed, survey.epochMs);
  const wasInMaintenance = draft.properties.maintenance;
  const state = carriedState(surveyed);
  draft.report(
    ...membershipFindings(surveyed),
    ...remoteNodeFindings(surveyed),
    ...stateFindings(state, survey.epochMs),
  );

  const imported = await convertNodeFile(draft, survey, choices, local);
  const timing = { detectionTimeoutMs: imported?.detectionTimeoutMs ?? 0, watchdog: imported?.watchdog };
  const device = convertWatchdog(draft, survey.sbd, choices, timing);
  if (device !== undefined) checkDevices(draft, imported?.watchdog?.device ?? device, local.hasFile);

  for (const id of choices.stateless ?? []) draft.edit(metaEdits(draft.cib, id, [[STATELESS, "true"]]));
  const quorum = imported && convertQuorum(draft, withWatchdog(imported, device), surveyedCorosync(survey), choices);

  const secrets = convertSecrets(draft, survey);
  draft.report(...problemFindings(draft, survey, surveyed, choices));
  draft.setProperty("maintenance-mode", "true");

  return {
    ...state,
    nodeFile: quorum?.nodeFile,
    cib: draft.cib,
    secrets,
    mode: quorum?.mode ?? "none",
    wasInMaintenance,
    findings: withoutPasswords(draft.findings, surveyed),
  };
}
