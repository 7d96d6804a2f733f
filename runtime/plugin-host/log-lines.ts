// Splits an entry of a plugin's log, such as a stack trace, into its lines.

import type { PluginLogLine } from "./types.ts";

export function lineByLine(log: (line: PluginLogLine) => void): (entry: PluginLogLine) => void {
  return (entry) => {
    for (const text of entry.text.split("\n")) log({ ...entry, text });
  };
}
