// Redacts the files of a node report once more, with the secrets that the collecting node knows.

import type { NodeReportFile } from "../protocol/peer/node-report.ts";

/**
 * Redacts all of the log. In other files it redacts only the exit reasons, or a password that equals the name of a node
 * or resource would garble that name everywhere.
 */
export function redactedFile({ name, text }: NodeReportFile, redact: (text: string) => string): NodeReportFile {
  return { name, text: name === "log.txt" ? redact(text) : text.replace(/(?<= exit-reason=")[^"]*/g, redact) };
}
