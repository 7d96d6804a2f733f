// Defines `systole fence-device` and `systole fence level`.

import { withOperationChanges, withOperations } from "../../operation-flags.ts";
import { commandGroup, planVerb, readVerb, waitVerb, withIfMissing } from "../../options.ts";
import { collect } from "../../pairs.ts";

const handlers = () => import("./handlers.ts");
const fenceDevices = () => import("../../../client/fence-devices.ts");

const PARAM = "a parameter of the device; repeatable";

export const deviceCommand = commandGroup("fence-device", "manage fence devices and fencing levels", [
  readVerb("show", "show the configuration, levels, state and failures of fence devices", ["systole fence-device show"])
    .argument("[device]", "its id; without it, all are shown")
    .runs(() => import("../resource/show.ts"), "showResources", "devices"),
  planVerb("create", "add a fence device", [
    "systole fence-device create bmc1 ipmi --param addresses=192.0.2.101 --param username=fencing --param password=secret:cluster:bmc-password --param pcmk_host_map=n1:192.0.2.101",
  ])
    .harmless()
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
    .configure(withOperations)
    .configure(withIfMissing)
    .runs(() => import("../resource/edit.ts"), "createDevice"),
  waitVerb("update", "change parameters, operations or settings of a fence device", [
    "systole fence-device update pdu1 --param address=192.0.2.21",
  ])
    .argument("<device>", "its id")
    .option("--param <name=value>", `${PARAM}; without a value it is deleted`, collect)
    .option("--meta <name=value>", "a meta attribute; without a value it is deleted", collect)
    .option("--monitor <interval>", "monitor interval")
    .option("--no-monitor", "do not monitor it: failures go unnoticed")
    .option("--force", "accept unknown names and unsafe settings")
    .configure(withOperationChanges)
    .runs(handlers, "updateDevice"),
  planVerb("delete", "delete a fence device", ["systole fence-device delete pdu1"])
    .argument("<device>", "its id")
    .option("--force", "delete it even if a level uses it, or it is the last one")
    .option("--no-wait", "delete it at once; the cluster stops it afterwards")
    .runs(handlers, "deleteDevice"),
]);

export const levelCommand = commandGroup(
  "level",
  "manage fencing levels: the order in which the devices of a node are tried",
  [
    readVerb("list", "show which devices are tried first for each node", ["systole fence level list"]).runs(
      handlers,
      "listLevels",
    ),
    waitVerb("add", "add a fencing level for a node; level 1 is tried first", [
      "systole fence level add n1 1 bmc",
      "systole fence level add n1 2 rack1 rack2",
    ])
      .argument("<node>", "its name")
      .argument("<level>", "a number, starting at 1")
      .argument("<device...>", "the ids of the devices; all of them must succeed")
      .configure(withIfMissing)
      .changes(fenceDevices, "addLevel"),
    waitVerb("remove", "remove a level of a node", ["systole fence level remove n1 2"])
      .argument("<node>", "its name")
      .argument("<level>", "its number")
      .changes(fenceDevices, "removeLevel"),
  ],
);
