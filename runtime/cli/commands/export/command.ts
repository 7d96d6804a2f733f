// Defines the `systole export` commands, which write plugins as agents for Pacemaker.

import { type Command, Option } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, verb } from "../../options.ts";
import type { ExportFenceFlags } from "./fence.ts";
import type { ExportFlags } from "./file.ts";

/** The manual pages are made on another machine, so they describe the default instead of showing it. */
const nodeOption = (): Option =>
  new Option("--node <path>", "the Node.js that starts it").default(process.execPath, "the one that runs this command");

export function exportCommand(io: CliIo): Command {
  return commandGroup("export", "export plugins as agents for Pacemaker", [
    verb("fence", "write a fence device as a fence agent for Pacemaker: one file, which needs only Node.js", [
      "systole export fence ipmi /usr/local/sbin",
      "systole export fence ipmi /usr/local/sbin --as fence_ipmilan",
      "systole export fence ./my-switch /usr/local/sbin",
    ])
      .argument("<device>", "a built-in fence device, or the file or directory of your own")
      .argument("<directory>", "where to write it")
      .option("--as <name>", "its name; with that of a known agent, it takes the options of that agent")
      .addOption(nodeOption())
      .option("--overwrite", "replace an existing file")
      .action(async (device: string, directory: string, options: ExportFenceFlags) =>
        (await import("./fence.ts")).exportFence(io, options, device, directory),
      ),
    verb("ocf", "write a resource agent as an OCF agent for Pacemaker: one file, which needs only Node.js", [
      "systole export ocf process /usr/lib/ocf/resource.d/systole",
      "systole export ocf ./my-agent /usr/lib/ocf/resource.d/my-company",
    ])
      .argument("<agent>", "a built-in agent, or the file or directory of your own")
      .argument("<directory>", "where to write it; its name is that of the agent")
      .addOption(nodeOption())
      .option("--overwrite", "replace an existing file")
      .action(async (agent: string, directory: string, options: ExportFlags) =>
        (await import("./ocf.ts")).exportOcf(io, options, agent, directory),
      ),
  ]);
}
