// Parses signal names and numbers: 15, TERM, sigterm.

import { constants } from "node:os";
import { STOP_SIGNALS } from "../../../sdk/parameters.ts";

/** Parses a signal. Undefined unless it is one that stops a program. */
export function stopSignal(written: string): (typeof STOP_SIGNALS)[number] | undefined {
  const name = written.trim().toUpperCase();
  return STOP_SIGNALS.find(
    (signal) => name === signal || `SIG${name}` === signal || name === `${constants.signals[signal]}`,
  );
}
