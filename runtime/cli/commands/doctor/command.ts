// Defines `systole doctor`, the health check of the cluster's machines.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { DoctorOptions } from "./handlers.ts";

export function doctorCommand(io: CliIo): Command {
  return nodeVerb("doctor", "check the health of all nodes, and suggest fixes", [
    "systole doctor",
    "systole doctor --json | jq .findings",
  ])
    .option("--config <file>", "the configuration to check if no node is running", "/etc/systole/node.json")
    .action(async (options: DoctorOptions) => {
      const { runDoctor } = await import("./handlers.ts");
      await runDoctor(io, options);
    });
}
