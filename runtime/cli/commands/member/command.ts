// Defines the `systole member` commands.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { family, nodeVerb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { SessionOptions } from "../../session.ts";
import type { AddFlags } from "./handlers.ts";

export function memberCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return family("member", "the nodes of the cluster: list, add and remove them while services run", [
    nodeVerb("list", "show all nodes with their addresses and votes", ["systole member list"]).action(
      async (options: SessionOptions) => (await handlers()).runList(io, options),
    ),
    nodeVerb("add", "add a node: all nodes take it into their configuration files and listen to it at once", [
      "systole member add n4 --address 192.0.2.4",
      "systole member add n4 --address 192.0.2.4 --address 198.51.100.4:7500",
    ])
      .argument("<node>", "its name")
      .requiredOption(
        "--address <address>",
        "its address, one for each link; the port is that of the others if you name none",
        collect,
      )
      .option("--votes <number>", "its votes; 1 if you do not say it")
      .action(async (node: string, options: AddFlags) => (await handlers()).runAdd(io, options, node)),
    nodeVerb("remove", "remove a node that has stopped: no node listens to it any more", ["systole member remove n4"])
      .argument("<node>", "its name")
      .action(async (node: string, options: SessionOptions) => (await handlers()).runRemove(io, options, node)),
  ]);
}
