// Entry point of the `systole` program.

import { processIo } from "./io.ts";
import { runCli } from "./program.ts";

/** The launcher awaits this (runtime/launcher/). */
export const finished = runCli(process.argv.slice(2), processIo()).then((code) => {
  // process.exit would truncate output that is still buffered for a pipe. Only a daemon keeps the process alive.
  process.exitCode = code;
});
