// What a node does beforehand, so that a failover need not wait for it.
//
// The coordinator, and the member that would follow it, plan once for the death of the other. That plan is thrown away: by the time of a death, it
// would be out of date. But the scheduler is compiled then, and the planner's thread has its copy of a large CIB.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import { coordinatorOf, type NodeId } from "../../kernel/membership/view.ts";
import type { Standing } from "../../kernel/messages.ts";
import { isLarge } from "../../model/capacity.ts";
import { statusSteps } from "../../model/status.ts";
import { epochMs } from "../../os/clock.ts";
import { inTurns } from "../../os/turns.ts";
import { resourcesOf } from "../../plugin-host/catalogue/used.ts";
import { nodeStatePath } from "../../services/attributes/edits.ts";
import type { NodeMachine } from "../../services/node.ts";
import { digestAhead } from "./digests.ts";
import type { Planner } from "./planner.ts";

/** After a change. A cluster in which nothing has changed for so long is quiet. */
export const LOOK_AFTER_MS = 2_000;

/** What it needs. */
export interface ReadinessParts {
  readonly self: NodeId;
  readonly machine: Pick<NodeMachine, "cib" | "standing">;
  readonly planner: Pick<Planner, "plan" | "rest">;
  readonly timers: Pick<Timers, "after">;
  readonly onBug: (error: unknown) => void;
}

/** See the head of the file. */
export class Readiness {
  readonly #parts: ReadinessParts;
  /** Set from a change until the look after it has ended. */
  #cancel: (() => void) | undefined;
  #isStopped = false;
  /** The resources that were planned for. */
  #rehearsed: Element | undefined;

  constructor(parts: ReadinessParts) {
    this.#parts = parts;
  }

  /** The CIB is another one. So it is with each view. */
  changed(): void {
    const { machine, timers, onBug } = this.#parts;
    if (this.#cancel !== undefined || this.#isStopped) return;
    const { cib } = machine;
    this.#cancel = timers.after(LOOK_AFTER_MS, () => void this.#look(cib).catch(onBug));
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #look(before: Element): Promise<void> {
    const { machine } = this.#parts;
    await digestAhead(machine.cib);
    const { cib, standing } = machine;
    if (cib === before && standing?.established === true && !this.#isStopped) await this.#rehearse(cib, standing);
    // People ask for the status when something has failed, and the first one takes longest.
    if (cib === before && isLarge(cib)) await inTurns(statusSteps(cib, standing, {})).catch(() => undefined);
    this.#cancel = undefined;
    if (machine.cib !== before) this.changed();
  }

  async #rehearse(cib: Element, { view, coordinator }: Standing): Promise<void> {
    const { self, planner } = this.#parts;
    if (view.members.length === 1) return;
    const heir = coordinatorOf({ ...view, members: view.members.filter(({ id }) => id !== coordinator) });
    if (self !== coordinator && self !== heir) {
      this.#rehearsed = undefined;
      await planner.rest();
    } else if (resourcesOf(cib) !== this.#rehearsed) {
      this.#rehearsed = resourcesOf(cib);
      const path = nodeStatePath(`${self === heir ? coordinator : heir}`);
      const lost = applyEdits(cib, [
        { edit: "set", path, attributes: { in_ccm: "false", crmd: "offline", join: "down" } },
      ]);
      // Nothing has happened, so a fault of the scheduler must not end the two nodes that the cluster needs most.
      if (lost.ok) await planner.plan(lost.cib, Math.floor(epochMs() / 1000)).catch(() => undefined);
    }
  }
}
