// Parameters and permissions of the agent for virtual machines.

import { type Context, Duration, type Static, Type } from "systole/sdk";
import { ReadyUrl } from "../shared/http.ts";

export const parameters = Type.Object({
  // virsh would take a number for the id of another domain.
  name: Type.String({
    description: "Name of the domain, as in its definition",
    title: "a name of letters, digits, dots, hyphens and underscores that is not a number",
    pattern: "^(?!\\d+$)\\w[\\w.-]*$",
  }),
  definition: Type.String({ description: "File with the domain's XML", title: "an absolute path", pattern: "^/" }),
  readyUrl: ReadyUrl("guest"),
  killAfter: Type.Optional(Duration("Time for the guest to shut down. Without it, 80% of the stop's timeout")),
  migrationUri: Type.String({
    description: "libvirt on the target of a live migration. `{node}` stands for that node's name",
    default: "qemu+ssh://{node}/system?no_tty=1",
    title: "a URI of libvirt that contains {node}",
    pattern: "^qemu(\\+\\w+)?://.*\\{node\\}",
  }),
  memoryUri: Type.Optional(
    Type.String({
      description:
        "Where a live migration sends the memory, such as `tcp://{node}-fast`; by default to the target's host name",
      pattern: "^[a-z]+://",
    }),
  ),
});

export const permissions = {
  run: [
    "virsh --quiet --connect qemu:///system ...",
    "find -H /* -maxdepth 1 -type f -newer /* -print0",
    "find -H /* -name *.permall -printf %T@,",
    "qemu-img info --output=json ...",
    "qemu-img compare -q -f qcow2 -F * /* /*",
  ],
  read: ["{definition}", "content {definition}", "status /**", "/run/libvirt/qemu/{name}.pid"],
  write: ["{definition}", "{definition}.previous", "/run/libvirt/systole-{name}.xml"],
  record: true,
  processes: ["pid *"],
  net: ["{readyUrl}"],
} as const;

export type Ctx = Context<Static<typeof parameters>, typeof permissions>;
