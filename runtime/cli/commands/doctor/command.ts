// Defines `systole doctor`, the health check of the cluster's machines.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { nodeVerb } from "../../options.ts";
import type { DoctorOptions } from "./handlers.ts";

export function doctorCommand(io: CliIo): Command {
  return nodeVerb("doctor", "look for what is wrong with the machines of the cluster, and say what mends it", [
    "systole doctor",
    "systole doctor --json | jq .findings",
  ])
    .option("--config <file>", "the configuration to look at where no node runs", "/etc/systole/node.json")
    .action(async (options: DoctorOptions) => {
      const { runDoctor } = await import("./handlers.ts");
      await runDoctor(io, options);
    });
}
