// Writes a copy of the plugin lock to the state directory, for operators. It is never read: the CIB is authoritative.

import { renameSync, writeFileSync } from "node:fs";
import { errorText } from "../../os/errors.ts";
import type { PluginLogLine } from "../types.ts";

/** A failure is only logged. */
export function writeLockFile(file: string, text: string, log: (line: PluginLogLine) => void): void {
  try {
    writeFileSync(`${file}.new`, text, { mode: 0o600 });
    renameSync(`${file}.new`, file);
  } catch (error) {
    const why = `${file} could not be written: ${errorText(error)}. What counts stands in the CIB.`;
    log({ level: "warn", text: why });
  }
}
