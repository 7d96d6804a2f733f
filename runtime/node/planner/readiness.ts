// Prepares a node for a failover while the cluster is quiet.
//
// The coordinator and its successor each plan once for the loss of the other, and discard the plan. That compiles the
// scheduler, and gives the planner thread its copy of a large CIB.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { Timers } from "../../kernel/driver.ts";
import { coordinatorOf, type NodeId } from "../../kernel/membership/view.ts";
import type { QuorumState } from "../../kernel/messages.ts";
import { isLarge } from "../../model/capacity.ts";
import { statusSteps } from "../../model/status.ts";
import { epochMs } from "../../os/clock.ts";
import { runInSlices } from "../../os/concurrency.ts";
import { resourcesOf } from "../../plugin-host/cib-support.ts";
import { nodeStatePath } from "../../services/attributes/edits.ts";
import type { NodeMachine } from "../../services/node.ts";
import { digestAhead } from "./digests.ts";
import type { Planner } from "./planner.ts";

/** The cluster is quiet once nothing has changed for this long. */
const QUIET_MS = 2_000;

export interface ReadinessDeps {
  readonly self: NodeId;
  readonly machine: Pick<NodeMachine, "cib" | "standing">;
  readonly planner: Pick<Planner, "plan" | "stopThread">;
  readonly timers: Pick<Timers, "after">;
  readonly onBug: (error: unknown) => void;
}

export class Readiness {
  readonly #deps: ReadinessDeps;
  /** Set from a change until the preparation after it has finished. */
  #cancel: (() => void) | undefined;
  #isStopped = false;
  /** The resources section that was last planned for. */
  #rehearsed: Element | undefined;

  constructor(deps: ReadinessDeps) {
    this.#deps = deps;
  }

  /** Call when the CIB changes, as it does with each view. */
  changed(): void {
    const { machine, timers, onBug } = this.#deps;
    if (this.#cancel !== undefined || this.#isStopped) return;
    const { cib } = machine;
    this.#cancel = timers.after(QUIET_MS, () => void this.#prepare(cib).catch(onBug));
  }

  stop(): void {
    this.#isStopped = true;
    this.#cancel?.();
  }

  async #prepare(before: Element): Promise<void> {
    const { machine } = this.#deps;
    await digestAhead(machine.cib);
    const { cib, standing } = machine;
    if (cib === before && standing?.established === true && !this.#isStopped) await this.#rehearse(cib, standing);
    // Operators request the status after a failure, and the first one is the slowest.
    if (cib === before && isLarge(cib)) await runInSlices(statusSteps(cib, standing, {})).catch(() => undefined);
    this.#cancel = undefined;
    if (machine.cib !== before) this.changed();
  }

  async #rehearse(cib: Element, { view, coordinator }: QuorumState): Promise<void> {
    const { self, planner } = this.#deps;
    if (view.members.length === 1) return;
    const successor = coordinatorOf({ ...view, members: view.members.filter(({ id }) => id !== coordinator) });
    if (self !== coordinator && self !== successor) {
      this.#rehearsed = undefined;
      await planner.stopThread();
    } else if (resourcesOf(cib) !== this.#rehearsed) {
      this.#rehearsed = resourcesOf(cib);
      const path = nodeStatePath(`${self === successor ? coordinator : successor}`);
      const lost = applyEdits(cib, [
        { edit: "set", path, attributes: { in_ccm: "false", crmd: "offline", join: "down" } },
      ]);
      // Nothing has failed, so a scheduler bug must not take down the two nodes that the cluster needs most.
      if (lost.ok) await planner.plan(lost.cib, Math.floor(epochMs() / 1000)).catch(() => undefined);
    }
  }
}
