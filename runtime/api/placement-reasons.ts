// Handler of `why`: explains the placement of a resource.

import { setTimeout as sleep } from "node:timers/promises";
import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/objects.ts";
import { didYouMean } from "../model/nearest.ts";
import { Planner } from "../node/planner/planner.ts";
import { epochMs, nowMs } from "../os/clock.ts";
import { concurrencyLimit } from "../os/concurrency.ts";
import { errorText, SystoleError } from "../os/errors.ts";
import type { ApiResult } from "../protocol/control/schema.ts";
import type { Placement } from "../services/scheduler/mod.ts";

/** A client queries the resources of a group one by one. After this idle time the thread exits to free its memory. */
const IDLE_MS = 10_000;

/** Uses its own planner thread, so that a failover plan never waits behind a query. */
export class PlacementExplainer {
  readonly #planner: Planner;
  readonly #serialize = concurrencyLimit(1);
  #pauseUntilMs = 0;
  #idle: NodeJS.Timeout | undefined;

  constructor(warn: (text: string) => void) {
    this.#planner = new Planner((_, error) =>
      warn(`The thread that answers "why" has failed (${errorText(error)}). Failovers are not affected.`),
    );
  }

  /** @throws SystoleError `not-found`, `internal-error` */
  async of(resource: string, cib: Element): Promise<ApiResult<"why">["placements"]> {
    const all = await this.#serialize(async () => {
      // The thread has real-time priority like all threads of a node, so it leaves half of the CPU time to the
      // services.
      await sleep(Math.max(0, this.#pauseUntilMs - nowMs()));
      const beganMs = nowMs();
      const placements = await this.#planner.placements(cib, Math.floor(epochMs() / 1000));
      this.#pauseUntilMs = 2 * nowMs() - beganMs;
      return placements;
    });
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.close(), IDLE_MS).unref();
    return select(all, resource);
  }

  close(): void {
    void this.#planner.stopThread();
  }
}

function select(all: readonly Placement[] | undefined, resource: string): ApiResult<"why">["placements"] {
  if (all === undefined) {
    const text = `The node could not compute a plan; its log says why. Use "systole explain", which computes it in the command.`;
    throw new SystoleError("internal-error", text);
  }
  const wanted = all.filter((one) => one.resource === resource || one.resource.startsWith(`${resource}:`));
  if (wanted.length === 0) {
    const names = all.map((one) => one.resource);
    throw new SystoleError("not-found", `There is no resource "${resource}".${didYouMean(resource, names)}`);
  }
  return wanted.map(({ resource, node, role, activeOn, causes }) => ({
    resource,
    ...given({ node }),
    role,
    activeOn,
    causes: causes.map(({ code, text }) => ({ code, text })),
  }));
}
