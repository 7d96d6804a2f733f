// A world whose remote nodes run the last release, as do the members that have not been upgraded.

import type { KernelInitial } from "../../../../runtime/kernel/kernel.ts";
import type { Incarnation } from "../../../../runtime/kernel/membership/view.ts";
import type { DaemonProcess } from "../../../../runtime/sim/daemon-process.ts";
import type { SimNode } from "../../../../runtime/sim/environment.ts";
import type { Process } from "../../../../runtime/sim/process.ts";
import type { Random } from "../../../../runtime/sim/random.ts";
import type { Computer } from "../../computer.ts";
import type { Dials } from "../../dials.ts";
import { allLayers, machineConfig } from "../../layers/all.ts";
import type { Observation } from "../../observations.ts";
import { checkReadable, type Release } from "../../procedures/site.ts";
import type { Trace } from "../../trace.ts";
import { World } from "../../world.ts";
import type { RemoteComputer } from "../computer.ts";

export class MixedWorld extends World {
  readonly #release: Release;

  constructor(random: Random, dials: Dials, trace: Trace, release: Release) {
    super(random, dials, allLayers, trace, {});
    this.#release = release;
  }

  override createProcess(node: Computer, incarnation: Incarnation, initial: KernelInitial): Process {
    if (!node.settings.isLastRelease) return super.createProcess(node, incarnation, initial);
    return new this.#release.Process(this, node, incarnation, initial);
  }

  override createNode(node: Computer, incarnation: Incarnation, initial: KernelInitial): SimNode {
    if (!node.settings.isLastRelease) return super.createNode(node, incarnation, initial);
    return this.#release.createNode(machineConfig(this, node, incarnation), node.settings.votes, initial);
  }

  override createDaemon(node: RemoteComputer, incarnation: Incarnation): DaemonProcess {
    return new this.#release.DaemonProcess(this, node, incarnation);
  }

  override observe(seen: Observation): void {
    if (seen.seen === "send") checkReadable(this, this.#release, seen);
    super.observe(seen);
  }
}
