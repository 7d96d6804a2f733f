// The program behind Pacemaker's command names: `pacemaker-tools.mjs [--relay] TOOL [OPTION...]`. With `--relay`, it
// first offers the call to the node (relay.ts).

import { systemCode } from "../os/errors.ts";
import { processOutput } from "../os/terminal.ts";
import type { ToolIo } from "./process-context.ts";
import { runTool } from "./run.ts";

// Scripts pipe the output into `grep -q` and `head`.
process.stdout.on("error", (error) => {
  if (systemCode(error) !== "EPIPE") throw error;
  process.exit();
});

const io: ToolIo = {
  env: process.env,
  stdin: { [Symbol.asyncIterator]: () => process.stdin[Symbol.asyncIterator]() },
  // Scripts read all of the tools' output.
  print: processOutput.data,
  printError: processOutput.err,
};

async function main(words: readonly string[]): Promise<void> {
  const relays = words[0] === "--relay";
  const [name = "", ...args] = words.slice(relays ? 1 : 0);
  const relayed = relays ? await (await import("./relay.ts")).relayTool(name, args, io) : undefined;
  process.exitCode = relayed ?? (await runTool(name, args, io));
}

/** The launcher awaits this (runtime/launcher/). */
export const finished = main(process.argv.slice(2));
