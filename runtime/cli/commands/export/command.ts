// Defines the `systole export` commands, which write plugins as agents for Pacemaker.

import { Option } from "commander";
import { commandGroup, verb } from "../../options.ts";

/** The help describes the default instead of showing the path, because the man pages are built on another machine. */
const nodeOption = (): Option =>
  new Option("--node <path>", "the Node.js that starts it").default(process.execPath, "the one that runs this command");

export const exportCommand = commandGroup("export", "export plugins as agents for Pacemaker", [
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
    .runs(() => import("./fence.ts"), "exportFence"),
  verb("ocf", "write a resource agent as an OCF agent for Pacemaker: one file, which needs only Node.js", [
    "systole export ocf process /usr/lib/ocf/resource.d/systole",
    "systole export ocf ./my-agent /usr/lib/ocf/resource.d/my-company",
  ])
    .argument("<agent>", "a built-in agent, or the file or directory of your own")
    .argument("<directory>", "where to write it; its name is that of the agent")
    .addOption(nodeOption())
    .option("--overwrite", "replace an existing file")
    .runs(() => import("./ocf.ts"), "exportOcf"),
]);
