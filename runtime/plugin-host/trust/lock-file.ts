// Writes a copy of the plugin lock to the state directory, for operators. It is never read: the CIB is authoritative.

import { writeFileAtomic } from "../../os/atomic-file.ts";
import { errorText } from "../../os/errors.ts";
import type { PluginLogLine } from "../types.ts";

/** A failure is only logged. */
export function writeLockFile(file: string, text: string, log: (line: PluginLogLine) => void): void {
  try {
    writeFileAtomic(file, text, { mode: 0o600 });
  } catch (error) {
    const why = `${file} could not be written: ${errorText(error)}. It is only a copy of the lock in the CIB.`;
    log({ level: "warn", text: why });
  }
}
