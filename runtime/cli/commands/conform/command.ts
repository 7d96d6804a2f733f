// Defines `systole conform`, the conformance check for plugins.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { verb } from "../../options.ts";

export function conformCommand(io: CliIo): Command {
  return verb("conform", "run the conformance checks on a plugin, without a cluster", [
    "systole conform my-agent/my-agent.ts",
  ])
    .argument(
      "<file>",
      "the plugin's file or directory; parameters and fake world come from the test beside it (my-agent.test.ts)",
    )
    .option("--full-trust", "check a plugin that asks for full trust; its code runs with your rights")
    .action(async (file: string, options: { json?: true; fullTrust?: true }) => {
      const { conform } = await import("./handlers.ts");
      await conform(io, options, file);
    });
}
