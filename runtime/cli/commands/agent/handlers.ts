// Implements `systole agent run`: connects the run of an operation to the terminal.

import { type RunFlags, runAgent } from "../../../authoring/agent/run.ts";
import type { RunIo } from "../../../authoring/agent/run-io.ts";
import { askForName } from "../../confirm.ts";
import type { CliIo } from "../../io.ts";
import { parseParameters } from "../../pairs.ts";
import { TracePrinter } from "./trace.ts";

function printDebuggerAddress(io: CliIo, address: string): void {
  const { host, port } = new URL(address);
  io.err(
    [
      `Waiting for a debugger at ${address}`,
      `  Chrome:  open chrome://inspect and choose the process at ${host}.`,
      `  VS Code: start { "type": "node", "request": "attach", "port": ${port} } from launch.json.`,
      "It stops when the agent is loaded. Set your breakpoints, then continue. Timeouts are disabled; press Ctrl-C to exit.",
      "For the debugger, the agent runs without bubblewrap. As long as it runs, every program on this machine can debug it.\n",
    ].join("\n"),
  );
}

/** Returns the exit code. */
export async function runAgentCommand(io: CliIo, flags: RunFlags, verb: string, spec: string): Promise<number> {
  const parameters = parseParameters(flags.params ?? [], "request-invalid");
  const runIo: RunIo = {
    env: io.env,
    trace: new TracePrinter(io, flags.json === true),
    warn: (text) => io.err(text),
    confirmPowerOff: (target) => askForName(io, "the target", target, "Unsaved data is lost.", "nothing was switched"),
    onDebuggerListening: (address) => printDebuggerAddress(io, address),
  };
  return await runAgent(runIo, { verb, spec, parameters, flags });
}
