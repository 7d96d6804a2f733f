// Defines `systole fence-device` and `systole fence level`.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { withOperationChanges, withOperations } from "../../operation-flags.ts";
import { commandGroup, nodeVerb, planVerb } from "../../options.ts";
import { collect } from "../../pairs.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";
import type { CreateFlags, DeleteFlags, UpdateFlags } from "../resource/edit.ts";

const PARAM = "a parameter of the device; repeatable";

export function deviceCommand(io: CliIo): Command {
  const show = nodeVerb("show", "show the configuration, levels, state and failures of fence devices", [
    "systole fence-device show",
  ])
    .argument("[device]", "its id; without it, all are shown")
    .action(async (id: string | undefined, options: SessionOptions) =>
      (await import("../resource/show.ts")).showResources(io, options, id, "devices"),
    );

  const create = planVerb("create", "add a fence device", [
    'systole fence-device create pdu1 pdu --param address=192.0.2.20 --param community=secret:file:/etc/systole/pdu --param "pcmk_host_map=n1:1;n2:2"',
  ])
    .argument("<device>", "an id of your choice")
    .argument(
      "<type>",
      "its type: redfish, ipmi, pdu, shelly, tasmota, http, libvirt, proxmox, vcenter, ec2, watchdog, fence_NAME",
    )
    .option("--param <name=value>", PARAM, collect)
    .option("--meta <name=value>", "a meta attribute; repeatable", collect)
    .option("--monitor <interval>", "monitor interval; default 5min")
    .option("--no-monitor", "do not monitor it: failures go unnoticed")
    .option("--disabled", "create it disabled")
    .option("--force", "create it even if the device is missing or rejects a parameter")
    .option("--no-wait", "do not wait until the device responds")
    .action(async (id: string, type: string, options: CreateFlags) =>
      (await import("../resource/edit.ts")).createDevice(io, options, id, type),
    );

  const update = planVerb("update", "change parameters, operations or settings of a fence device", [
    "systole fence-device update pdu1 --param address=192.0.2.21",
  ])
    .argument("<device>", "its id")
    .option("--param <name=value>", `${PARAM}; without a value it is deleted`, collect)
    .option("--meta <name=value>", "a meta attribute; without a value it is deleted", collect)
    .option("--monitor <interval>", "monitor interval")
    .option("--no-monitor", "do not monitor it: failures go unnoticed")
    .option("--force", "accept unknown names")
    .action(async (id: string, options: UpdateFlags) => (await import("./handlers.ts")).updateDevice(io, options, id));

  const remove = planVerb("delete", "delete a fence device", ["systole fence-device delete pdu1"])
    .argument("<device>", "its id")
    .option("--force", "delete it even if a level uses it, or it is the last one")
    .option("--no-wait", "delete it at once; the cluster stops it afterwards")
    .action(async (id: string, options: DeleteFlags) => (await import("./handlers.ts")).deleteDevice(io, options, id));

  return commandGroup("fence-device", "manage fence devices and fencing levels", [
    show,
    withOperations(create),
    withOperationChanges(update),
    remove,
  ]);
}

export function levelCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return commandGroup("level", "manage fencing levels: the order in which the devices of a node are tried", [
    nodeVerb("list", "show which devices are tried first for each node", ["systole fence level list"]).action(
      async (_options: SessionOptions, command: Command) =>
        (await handlers()).listLevels(io, command.optsWithGlobals<SessionOptions>()),
    ),
    planVerb("add", "add a fencing level for a node; level 1 is tried first", [
      "systole fence level add n1 1 bmc",
      "systole fence level add n1 2 rack1 rack2",
    ])
      .argument("<node>", "its name")
      .argument("<level>", "a number, starting at 1")
      .argument("<device...>", "the ids of the devices; all of them must succeed")
      .action(
        async (node: string, level: string, devices: readonly string[], _options: ChangeOptions, command: Command) =>
          (await handlers()).addLevel(io, command.optsWithGlobals<ChangeOptions>(), node, level, devices),
      ),
    planVerb("remove", "remove a level of a node", ["systole fence level remove n1 2"])
      .argument("<node>", "its name")
      .argument("<level>", "its number")
      .action(async (node: string, level: string, _options: ChangeOptions, command: Command) =>
        (await handlers()).removeLevel(io, command.optsWithGlobals<ChangeOptions>(), node, level),
      ),
  ]);
}
