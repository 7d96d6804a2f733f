// Defines `systole config`: the whole configuration as a TypeScript file.

import type { Command } from "commander";
import type { CliIo } from "../io.ts";
import { changeVerb, commandGroup, forceSwitchover, nodeVerb, WAIT_HELP } from "../options.ts";
import type { SessionOptions } from "../session.ts";
import type { ApplyFlags } from "./handlers.ts";

const FILE = "a configuration in TypeScript, as systole config export writes it";

export function configCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  const plan = nodeVerb(
    "plan",
    "show where the cluster differs from a file, and what would follow if it were applied",
    ["systole config plan cluster.ts"],
  ).argument("<file>", FILE);
  plan.addHelpText(
    "after",
    "\nExit status: 0 if the cluster matches the file, 2 if it differs, any other on an error.",
  );

  return commandGroup("config", "manage the whole configuration as a TypeScript file", [
    nodeVerb("export", "print the configuration of the cluster as a TypeScript file", [
      "systole config export > cluster.ts",
    ]).action(async (options: SessionOptions) => (await handlers()).printFile(io, options, "export")),
    plan.action(async (file: string, options: SessionOptions) =>
      (await handlers()).planConfiguration(io, options, file),
    ),
    changeVerb("apply", "make the cluster match a file; asks before it interrupts a service or installs a plugin", [
      "systole config apply cluster.ts",
    ])
      .argument("<file>", FILE)
      .option("--yes", "do not ask; this approves the permissions of pinned plugins")
      .option("--wait", WAIT_HELP)
      .option("--force", "apply it even if its agents cannot run it")
      .addOption(forceSwitchover())
      .action(async (file: string, options: ApplyFlags) => (await handlers()).applyConfiguration(io, options, file)),
    nodeVerb("types", "print the type declarations for such a file: all agents of the cluster with their parameters", [
      "systole config types > systole.d.ts",
    ]).action(async (options: SessionOptions) => (await handlers()).printFile(io, options, "types")),
  ]);
}
