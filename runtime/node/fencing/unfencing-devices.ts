// Adds a missing `provides=unfencing` to fence devices that cut off storage instead of power.
// Only the fence agent's metadata shows this, and that is installed on the nodes. Pacemaker's front ends add the same
// attribute when they create such a device.

import { randomUUID } from "node:crypto";
import type { Element } from "../../kernel/cib/element.ts";
import type { ChangeOutcome, ChangeRequest } from "../../kernel/messages.ts";
import { metaEdits } from "../../model/edits/meta.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { momentNow } from "../../os/time-zone.ts";
import type { PluginHost } from "../../plugin-host/contracts.ts";
import { PROVIDES, readDevices, UNFENCING } from "../../services/fencer/devices.ts";

export interface UnfencingDevicesOptions {
  readonly plugins: Pick<PluginHost, "cutsOff">;
  readonly cib: () => Element;
  /** True on one node only: the coordinator of the partition with quorum. */
  readonly isCoordinator: () => boolean;
  readonly change: (request: ChangeRequest) => Promise<ChangeOutcome>;
}

export class UnfencingDevices {
  readonly #options: UnfencingDevicesOptions;
  /** The devices already checked, by id and type. */
  readonly #known = new Set<string>();

  constructor(options: UnfencingDevicesOptions) {
    this.#options = options;
  }

  /** Call when the configuration or the coordinator may have changed. */
  check(): void {
    const { cib, isCoordinator } = this.#options;
    if (!isCoordinator()) {
      this.#known.clear();
      return;
    }
    for (const { id, type, cutsOff } of readDevices(cib(), momentNow())) {
      const key = `${id} ${type}`;
      if (cutsOff || !isFenceAgent(type) || this.#known.has(key)) continue;
      this.#known.add(key);
      void this.#markIfUnfencing(id, type, key);
    }
  }

  async #markIfUnfencing(id: string, type: string, key: string): Promise<void> {
    const { plugins, cib, isCoordinator, change } = this.#options;
    if ((await plugins.cutsOff(type)) !== true || !isCoordinator()) return;
    const planned = metaEdits(cib(), id, [[PROVIDES, UNFENCING]]);
    // The device was deleted meanwhile.
    if ("refused" in planned || planned.edits.length === 0) return;
    const why = `the fence agent ${type} does storage fencing, not power fencing`;
    const outcome = await change({ id: randomUUID(), edits: planned.edits, who: "Systole", why });
    if (outcome.outcome !== "done") this.#known.delete(key);
  }
}
