// The program behind Pacemaker's command names: `pacemaker-tools.mjs TOOL [OPTION...]`.

import { systemCode } from "../os/errors.ts";
import { processOutput } from "../os/terminal.ts";
import { runTool } from "./run.ts";

// Scripts pipe the output into `grep -q` and `head`.
process.stdout.on("error", (error) => {
  if (systemCode(error) !== "EPIPE") throw error;
  process.exit();
});

const [name = "", ...args] = process.argv.slice(2);

/** The launcher awaits this (runtime/launcher/). */
export const finished = runTool(name, args, {
  env: process.env,
  stdin: { [Symbol.asyncIterator]: () => process.stdin[Symbol.asyncIterator]() },
  // Scripts read all of the tools' output.
  print: processOutput.data,
  printError: processOutput.err,
}).then((code) => {
  process.exitCode = code;
});
