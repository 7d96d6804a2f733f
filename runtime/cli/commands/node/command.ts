// Defines `systole standby`, `online`, `maintenance`, `stop`, `attribute` and `fence`.

import { Option } from "commander";
import type { ModeOptions } from "../../../client/nodes/nodes.ts";
import { commandGroup, forceSwitchover, nodeVerb, readVerb, waitVerb, withIdleWait } from "../../options.ts";
import { levelCommand } from "../fence-device/command.ts";

const nodes = () => import("../../../client/nodes/nodes.ts");
const handlers = () => import("./handlers.ts");
const fencing = () => import("../fencing/handlers.ts");

export const nodeCommands = [
  waitVerb("standby", "put a node in standby: move all resources off it", [
    "systole standby node2",
    "systole standby node2 --lifetime 2h",
  ])
    .argument("[node]", "name of the node; by default the local node")
    .option("--lifetime <duration>", "end the standby after this time, such as 30min or PT1H")
    .changes(nodes, "standby", ({ lifetime }: ModeOptions, node) => [node, { lifetime }]),
  waitVerb("online", "take a node out of standby", ["systole online node2"])
    .argument("[node]", "name of the node; by default the local node")
    .changes(nodes, "online"),
  waitVerb("maintenance", "suspend resource management on a node or the whole cluster", [
    "systole maintenance on",
    "systole maintenance on --lifetime 2h",
    "systole maintenance off --node node2",
  ])
    .argument("<on|off>", "whether maintenance is on")
    .option("--node <node>", "only this node; without it, the whole cluster")
    .option("--lifetime <duration>", "end the maintenance after this time, unless that would start or stop anything")
    .runs(handlers, "runMaintenance"),
  nodeVerb("stop", "move all resources off the local node, and stop it", [
    "systole stop",
    "systole stop --keep-services",
  ])
    .option("--keep-services", "the services keep running, unmanaged, until the node is back")
    .addOption(forceSwitchover().hideHelp())
    .option("--no-wait", "do not wait until the process has exited")
    .addOption(
      new Option("--force", "ignore the promoted instance's veto and, with --keep-services, a loss of quorum").implies({
        forceSwitchover: true,
      }),
    )
    .configure((command) => command.setOptionValue("forceFlag", "--force"))
    .runs(handlers, "runStop"),
];

const transient = new Option("--transient", "a transient attribute, which is deleted when the node leaves");
const dampening = new Option(
  "--dampening <duration>",
  "with --transient: the delay during which the changes of several nodes are collected",
);
const utilization = new Option("--utilization", "a capacity of the node instead of an attribute");

export const attributeCommand = commandGroup("attribute", "manage node attributes, for rules and constraints", [
  readVerb("get", "show the attributes of a node", ["systole attribute get node1", "systole attribute get node1 rack"])
    .argument("<node>", "its name")
    .argument("[name]", "only this one; its value alone is printed")
    .addOption(utilization)
    .runs(handlers, "runGetAttribute"),
  waitVerb("set", "set an attribute of a node", [
    "systole attribute set node1 rack r7",
    "systole attribute set node1 memory 64000 --utilization",
  ])
    .argument("<node>", "its name")
    .argument("<name>", "its name")
    .argument("<value>", "the new value")
    .addOption(transient)
    .addOption(dampening)
    .addOption(utilization)
    .runs(handlers, "runSetAttribute"),
  waitVerb("delete", "delete an attribute of a node", ["systole attribute delete node1 rack"])
    .argument("<node>", "its name")
    .argument("<name>", "its name")
    .addOption(transient)
    .addOption(dampening)
    .addOption(utilization)
    .runs(handlers, "runSetAttribute", undefined),
]);

export const fenceCommand = nodeVerb("fence", "fence a node, or confirm that it is powered off", [
  "systole fence node3",
  "systole fence node3 --action reboot --yes",
])
  .argument("<node>", "its name")
  .addOption(new Option("--action <action>", "the fencing action").choices(["off", "reboot", "on"]).default("off"))
  .option("--yes", "do not ask for confirmation")
  .configure(withIdleWait)
  .runs(fencing, "runFence")
  .subcommands([
    nodeVerb("confirm", "confirm manually that a node is powered off, when no fence device can", [
      "systole fence confirm node3",
    ])
      .argument("<node>", "its name")
      .option("--yes", "do not ask for confirmation")
      .configure(withIdleWait)
      .runs(fencing, "runConfirm"),
    levelCommand,
  ]);
