// Defines `systole config`: the whole configuration as a TypeScript file.

import { changeVerb, commandGroup, forceSwitchover, readVerb, WAIT_HELP, withSeveralHosts } from "../options.ts";
import type { SessionOptions } from "../session.ts";
import type { ApplyFlags } from "./handlers.ts";

const handlers = () => import("./handlers.ts");
const rollout = () => import("./rollout.ts");

const FILE = "a configuration in TypeScript, as systole config export writes it";

export const configCommand = commandGroup("config", "manage the whole configuration as a TypeScript file", [
  readVerb("export", "print the configuration of the cluster as a TypeScript file", [
    "systole config export > cluster.ts",
  ]).runs(handlers, "printFile", "export"),
  readVerb("plan", "show where the cluster differs from a file, and what would follow if it were applied", [
    "systole config plan cluster.ts",
  ])
    .argument("<file>", FILE)
    .epilogue("\nExit status: 0 if the cluster matches the file, 2 if it differs, any other on an error.")
    .configure(withSeveralHosts)
    .action(async (io, flags: SessionOptions, file) => {
      if (flags.hosts === undefined) await (await handlers()).planConfiguration(io, flags, file);
      else await (await rollout()).planSites(io, flags, flags.hosts, file);
    }),
  changeVerb("apply", "make the cluster match a file; asks before it interrupts a service or installs a plugin", [
    "systole config apply cluster.ts",
    "systole config apply cluster.ts --host berlin --host paris",
  ])
    .argument("<file>", FILE)
    .option("--yes", "do not ask; this approves the permissions of pinned plugins")
    .option("--wait", WAIT_HELP)
    .option("--force", "apply it even if its agents cannot run it, or a setting is unsafe")
    .addOption(forceSwitchover())
    .configure(withSeveralHosts)
    .action(async (io, flags: ApplyFlags, file) => {
      if (flags.hosts === undefined) await (await handlers()).applyConfiguration(io, flags, file);
      else await (await rollout()).applySites(io, flags, flags.hosts, file);
    }),
  readVerb("types", "print the type declarations for such a file: all agents of the cluster with their parameters", [
    "systole config types > systole.d.ts",
  ]).runs(handlers, "printFile", "types"),
]);
