// Names of signals, from whatever an administrator or a plugin calls them: 15, TERM, sigterm.

import { constants } from "node:os";
import { STOP_SIGNALS } from "../../../sdk/parameters.ts";

/** The name of a signal that can stop a program; undefined if it is none. */
export function stopSignal(written: string): (typeof STOP_SIGNALS)[number] | undefined {
  const name = written.trim().toUpperCase();
  return STOP_SIGNALS.find(
    (signal) => name === signal || `SIG${name}` === signal || name === `${constants.signals[signal]}`,
  );
}
