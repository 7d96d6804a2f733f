// Defines the `systole member` commands.

import { Option } from "commander";
import { commandGroup, nodeVerb, readVerb, withIdleWait, withIfMissing } from "../../options.ts";
import { collect } from "../../pairs.ts";

const handlers = () => import("./handlers.ts");

export const memberCommand = commandGroup("member", "list, add, change, replace and remove cluster nodes", [
  readVerb("list", "show all nodes with their addresses and votes", ["systole member list"]).runs(handlers, "runList"),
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
    .configure(withIfMissing)
    .configure(withIdleWait)
    .runs(handlers, "runAdd"),
  nodeVerb("address", "change the addresses of nodes, once all nodes have reached them there", [
    "systole member address n2 198.51.100.2",
    "systole member address n1 2001:db8::1 n2 2001:db8::2",
  ])
    .argument("<node>", "its name")
    .argument("<address...>", "one address for each link, by default with its present port; further nodes may follow")
    .addOption(
      new Option(
        "--file <file>",
        "only rewrite this configuration file: for a cluster that cannot form at its old addresses",
      ).conflicts("host"),
    )
    .configure(withIdleWait)
    .runs(handlers, "runAddress"),
  nodeVerb("replace", "print a token with which a new machine replaces a node that is down", [
    "systole member replace n2",
  ])
    .argument("<node>", "its name")
    .option("--for <duration>", "how long the token is valid", "1h")
    .option(
      "--accept-loss",
      "if this node has no quorum alone: continue with its configuration, though the lost node's may be newer",
    )
    .runs(handlers, "runReplace"),
  nodeVerb("remove", "remove a node that has stopped: the other nodes no longer accept it", [
    "systole member remove n4",
  ])
    .argument("<node>", "its name")
    .configure(withIdleWait)
    .runs(handlers, "runRemove"),
]);
