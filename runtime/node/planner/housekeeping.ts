// Work that follows changes of the CIB: computes its digests, and stops the planner thread of a former coordinator.

import type { Timers } from "../../kernel/driver.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { NodeMachine } from "../../services/node.ts";
import { digestAhead } from "./digests.ts";
import type { Planner } from "./planner.ts";

/** Changes within this time share one run. */
const DELAY_MS = 2_000;

export interface HousekeepingDeps {
  readonly self: NodeId;
  readonly machine: Pick<NodeMachine, "cib" | "standing">;
  readonly planner: Pick<Planner, "stopThread">;
  readonly timers: Pick<Timers, "after">;
  readonly onBug: (error: unknown) => void;
}

export class Housekeeping {
  readonly #deps: HousekeepingDeps;
  /** Set from a change until the run after it has finished. */
  #cancel: (() => void) | undefined;
  #isStopped = false;

  constructor(deps: HousekeepingDeps) {
    this.#deps = deps;
  }

  /** Call when the CIB changes, as it does with each view. */
  changed(): void {
    const { timers, onBug } = this.#deps;
    if (!this.#isStopped) this.#cancel ??= timers.after(DELAY_MS, () => void this.#run().catch(onBug));
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #run(): Promise<void> {
    const { self, machine, planner } = this.#deps;
    const { cib } = machine;
    await digestAhead(cib);
    if (machine.standing?.established === true && machine.standing.coordinator !== self) await planner.stopThread();

    this.#cancel = undefined;
    if (machine.cib !== cib) this.changed();
  }
}
