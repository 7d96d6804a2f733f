// Defines `systole standby`, `online`, `maintenance`, `stop`, `attribute` and `fence`.

import { type Command, Option } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, forceSwitchover, nodeVerb, planVerb, waitVerb } from "../../options.ts";
import type { SessionOptions } from "../../session.ts";
import { levelCommand } from "../fence-device/command.ts";
import type { FenceFlags } from "../fencing/handlers.ts";
import type { AttributeFlags, StopNodeFlags } from "./handlers.ts";

const handlers = () => import("./handlers.ts");

export function nodeCommands(io: CliIo): Command[] {
  return [
    waitVerb("standby", "put a node in standby: move all resources off it", ["systole standby node2"])
      .argument("[node]", "name of the node; by default the local node")
      .action(async (node: string | undefined, options: SessionOptions) =>
        (await handlers()).runStandby(io, options, node),
      ),
    waitVerb("online", "take a node out of standby", ["systole online node2"])
      .argument("[node]", "name of the node; by default the local node")
      .action(async (node: string | undefined, options: SessionOptions) =>
        (await handlers()).runOnline(io, options, node),
      ),
    waitVerb("maintenance", "suspend resource management on a node or the whole cluster", [
      "systole maintenance on",
      "systole maintenance off --node node2",
    ])
      .argument("<on|off>", "whether maintenance is on")
      .option("--node <node>", "only this node; without it, the whole cluster")
      .action(async (state: string, options: SessionOptions & { node?: string }) =>
        (await handlers()).runMaintenance(io, options, state),
      ),
    nodeVerb("stop", "move all resources off the local node, and stop it", [
      "systole stop",
      "systole stop --keep-services",
    ])
      .option("--keep-services", "the services keep running, unmanaged, until the node is back")
      .addOption(forceSwitchover().hideHelp())
      .option("--no-wait", "do not wait until the process has exited")
      .addOption(
        new Option(
          "--force",
          "ignore the promoted instance's veto and, with --keep-services, a loss of quorum",
        ).implies({ forceSwitchover: true }),
      )
      .setOptionValue("forceFlag", "--force")
      .action(async (options: StopNodeFlags) => (await handlers()).runStop(io, options)),
  ];
}

export function attributeCommand(io: CliIo): Command {
  const transient = (): Option =>
    new Option("--transient", "a transient attribute, which is deleted when the node leaves");
  const dampening = (): Option =>
    new Option(
      "--dampening <duration>",
      "with --transient: the delay during which the changes of several nodes are collected",
    );
  const utilization = (): Option => new Option("--utilization", "a capacity of the node instead of an attribute");

  return commandGroup("attribute", "manage node attributes, for rules and constraints", [
    nodeVerb("get", "show the attributes of a node", [
      "systole attribute get node1",
      "systole attribute get node1 rack",
    ])
      .argument("<node>", "its name")
      .argument("[name]", "only this one; its value alone is printed")
      .addOption(utilization())
      .action(async (node: string, name: string | undefined, options: AttributeFlags) =>
        (await handlers()).runGetAttribute(io, options, node, name),
      ),
    planVerb("set", "set an attribute of a node", [
      "systole attribute set node1 rack r7",
      "systole attribute set node1 memory 64000 --utilization",
    ])
      .argument("<node>", "its name")
      .argument("<name>", "its name")
      .argument("<value>", "the new value")
      .addOption(transient())
      .addOption(dampening())
      .addOption(utilization())
      .action(async (node: string, name: string, value: string, options: AttributeFlags) =>
        (await handlers()).runSetAttribute(io, options, node, name, value),
      ),
    planVerb("delete", "delete an attribute of a node", ["systole attribute delete node1 rack"])
      .argument("<node>", "its name")
      .argument("<name>", "its name")
      .addOption(transient())
      .addOption(dampening())
      .addOption(utilization())
      .action(async (node: string, name: string, options: AttributeFlags) =>
        (await handlers()).runSetAttribute(io, options, node, name, undefined),
      ),
  ]);
}

export function fenceCommand(io: CliIo): Command {
  const confirm = nodeVerb("confirm", "confirm manually that a node is powered off, when no fence device can", [
    "systole fence confirm node3",
  ])
    .argument("<node>", "its name")
    .option("--yes", "do not ask for confirmation")
    .action(async (node: string, _options: object, command: Command) =>
      (await import("../fencing/handlers.ts")).runConfirm(io, command.optsWithGlobals<FenceFlags>(), node),
    );
  return nodeVerb("fence", "fence a node, or confirm that it is powered off", [
    "systole fence node3",
    "systole fence node3 --action reboot --yes",
  ])
    .argument("<node>", "its name")
    .addOption(new Option("--action <action>", "the fencing action").choices(["off", "reboot", "on"]).default("off"))
    .option("--yes", "do not ask for confirmation")
    .action(async (node: string, options: FenceFlags) =>
      (await import("../fencing/handlers.ts")).runFence(io, options, node),
    )
    .addCommand(confirm)
    .addCommand(levelCommand(io));
}
