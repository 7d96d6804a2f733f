// Defines `systole dev`, which live-reloads a plugin in a running cluster.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { changeVerb } from "../../options.ts";
import type { DevFlags } from "./handlers.ts";

export function devCommand(io: CliIo): Command {
  return changeVerb("dev", "load each change of a plugin into a running cluster, until Ctrl-C", [
    "systole dev ./my-agent",
  ])
    .argument("<package>", "a file or a directory")
    .option("--yes", "approve all permissions that it asks for, now and later")
    .option("--full-trust", "for a plugin in the node's trustedPlugins: have that node alone load each change")
    .option("--allow-older-nodes", "continue even if it may use features that nodes of an older release lack")
    .action(async (spec: string, options: DevFlags) => (await import("./handlers.ts")).develop(io, options, spec));
}
