// Shared storage with a fence device that switches no power, as fence_scsi: a node has access while its key is
// registered. A node registers itself (unfencing), and only a node with access can take away the key of another one.
// Keys outlive reboots.

import type { DeviceCall, DeviceOutcome } from "../../runtime/services/calls.ts";
import type { FencingMemory } from "../../runtime/services/fencer/memory.ts";
import type { NodeFacts } from "./observations.ts";

type Client = NodeFacts & { readonly boots: number; readonly fencingMemory?: FencingMemory | undefined };

export class Storage {
  readonly #changed: (node: Client, hasAccess: boolean) => void;
  readonly #registered = new Set<NodeFacts>();
  /** The boot in which each computer was last cut off, or reported as cut off. */
  readonly #cutInBoot = new Map<Client, number>();

  constructor(changed: (node: Client, hasAccess: boolean) => void) {
    this.#changed = changed;
  }

  hasAccess(node: NodeFacts): boolean {
    return this.#registered.has(node);
  }

  /** It was cut off since it has booted, or says so: the manual tells operators to reboot it. */
  needsReboot(node: Client): boolean {
    const isCutOff = !this.hasAccess(node) && this.#cutInBoot.get(node) === node.boots;
    return node.power === "on" && (isCutOff || node.fencingMemory?.cutOff !== undefined);
  }

  read(by: Client, target: Client): DeviceOutcome {
    if (this.hasAccess(target)) return { outcome: "power", power: "on" };
    if (by === target) return { outcome: "power", power: "off" };
    if (!this.hasAccess(by)) return withoutAccess(by);
    this.#cutInBoot.set(target, target.boots);
    return { outcome: "power", power: "off" };
  }

  set(by: Client, target: Client, want: NonNullable<DeviceCall["want"]>): DeviceOutcome {
    if (want === "off") {
      if (!this.hasAccess(by)) return withoutAccess(by);
      this.#cutInBoot.set(target, target.boots);
      if (this.#registered.delete(target)) this.#changed(target, false);
    } else if (by !== target) return { outcome: "error", reason: `only ${target.name} can register its key` };
    else if (!this.hasAccess(target)) {
      this.#registered.add(target);
      this.#changed(target, true);
    }
    return { outcome: "done" };
  }
}

function withoutAccess({ name }: Client): DeviceOutcome {
  return { outcome: "error", reason: `the key of ${name} is not registered` };
}
