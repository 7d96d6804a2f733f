// Defines the `systole member` commands.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { SessionOptions } from "../../session.ts";
import type { AddFlags } from "./handlers.ts";

export function memberCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return commandGroup("member", "the nodes of the cluster: list, add and remove them while services run", [
    nodeVerb("list", "show all nodes with their addresses and votes", ["systole member list"]).action(
      async (options: SessionOptions) => (await handlers()).runList(io, options),
    ),
    nodeVerb("add", "add a node: all nodes add it to their configuration files and accept it at once", [
      "systole member add n4 --address 192.0.2.4",
      "systole member add n4 --address 192.0.2.4 --address 198.51.100.4:7500",
    ])
      .argument("<node>", "its name")
      .requiredOption(
        "--address <address>",
        "its address, one for each link; by default with the port of the other nodes",
        collect,
      )
      .option("--votes <number>", "its votes; 1 by default")
      .action(async (node: string, options: AddFlags) => (await handlers()).runAdd(io, options, node)),
    nodeVerb("remove", "remove a node that has stopped: the other nodes no longer accept it", [
      "systole member remove n4",
    ])
      .argument("<node>", "its name")
      .action(async (node: string, options: SessionOptions) => (await handlers()).runRemove(io, options, node)),
  ]);
}
