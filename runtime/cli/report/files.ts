// Renders the files of a report archive.

import { statusOfReport } from "../../advice/status/status-of-report.ts";
import type { DescribedChange, ReportData, ReportTime } from "../../client/report/data.ts";
import { formatXml } from "../../formats/xml.ts";
import { asLines, escapeControls } from "../../model/one-line.ts";
import { formatInstant } from "../../model/values/iso8601.ts";
import { atMoment } from "../../node/diagnostics/node-report.ts";
import { buildVersion } from "../../os/version.ts";
import { changeLines } from "../commands/cib/history.ts";
import { findingLines } from "../commands/doctor/handlers.ts";
import { lineOf } from "../commands/events/handlers.ts";
import { describeChanges } from "../render/changes.ts";
import { renderStatus } from "../render/status.ts";
import type { RenderOptions } from "../render/text.ts";

export interface ArchivedFile {
  readonly path: string;
  readonly text: string;
}

/** `systole explain` and `systole simulate` read this file of a report. */
export const REPORT_CIB = "cib.xml";

const CONTENTS = `  cib.xml        configuration and status of the cluster
  status.txt     what "systole status" shows, and the same as JSON
  doctor.txt     what "systole doctor" finds
  events.txt     events of all nodes, and the same as JSON lines
  history.txt    changes of the configuration
  nodes/NAME/    of each node: machine, configuration file, the end of its log, and the inputs of its last plans (plans/*.xml)

Read it with:
  systole explain REPORT --resource NAME
  systole simulate REPORT --run
  systole simulate nodes/NAME/plans/TIME.xml --run     (after tar xzf REPORT)
`;

const PLAIN: RenderOptions = { width: 120, colour: false, unicode: false };

function diffLines({ diff }: DescribedChange): readonly string[] {
  return diff === undefined ? [] : describeChanges(diff.changes, diff.before, PLAIN).lines;
}

function lines(texts: readonly string[], otherwise: string): string {
  return escapeControls(asLines(texts.length === 0 ? [otherwise] : texts));
}

function about({ cluster, takenEpochMs, silent }: ReportData, { sinceEpochMs, untilEpochMs }: ReportTime): string {
  const [taken, since, until] = [takenEpochMs, sinceEpochMs, untilEpochMs].map((at) =>
    formatInstant(Math.floor(at / 1000)),
  );
  const missing = silent.length === 0 ? "" : `These nodes did not respond, or only in part: ${silent.join(", ")}.\n`;
  return `Report of the cluster ${cluster}, made by Systole ${buildVersion()} at ${taken}.
Its events are from ${since} to ${until}. Passwords, keys and tokens are replaced by ******.
${missing}
${CONTENTS}`;
}

/** The files of the archive. `directory` is its top-level directory. */
export function reportFiles(data: ReportData, time: ReportTime, directory: string): ArchivedFile[] {
  const { cib, takenEpochMs, status, history, events, findings, nodes } = data;
  const described = status && statusOfReport(status, [...events]);
  const files: Readonly<Record<string, string>> = {
    [REPORT_CIB]: formatXml(atMoment(cib, takenEpochMs), { indent: "  " }),
    "README.txt": about(data, time),
    "doctor.txt": lines(findings.flatMap(findingLines), "No problems found."),
    "events.txt": lines(events.map(lineOf), "No events in that period."),
    "events.jsonl": events.map((event) => `${JSON.stringify(event)}\n`).join(""),
    "history.txt": lines(
      history.flatMap((change) => [...changeLines(change), ...diffLines(change)]),
      "The configuration was never changed.",
    ),
    ...(described && {
      "status.txt": lines(renderStatus(described, PLAIN), ""),
      "status.json": `${JSON.stringify(described, undefined, 2)}\n`,
    }),
  };

  return [
    ...Object.entries(files).map(([name, text]) => ({ path: `${directory}/${name}`, text })),
    ...nodes.flatMap(({ node, files: nodeFiles }) =>
      nodeFiles.map(({ name, text }) => ({ path: `${directory}/nodes/${node}/${name}`, text })),
    ),
  ];
}
