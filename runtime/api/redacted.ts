// Redacts the files of a node report once more, with the secrets that the collecting node knows.

import type { NodeReportFile } from "../protocol/peer/node-report.ts";

/** In files other than the log, redacts only the exit reasons: a password that equals a name must not damage them. */
export function redactedFile({ name, text }: NodeReportFile, redact: (text: string) => string): NodeReportFile {
  return { name, text: name === "log.txt" ? redact(text) : text.replace(/(?<= exit-reason=")[^"]*/g, redact) };
}
