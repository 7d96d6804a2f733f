// The request `why`: where a resource is placed, and because of what.

import { epochMs } from "../host/clock.ts";
import { errorText, SystoleError } from "../host/errors.ts";
import { Planner } from "../host/planner/planner.ts";
import { BUILD } from "../host/planner/plans.ts";
import { startOrdinaryWorker } from "../host/threads.ts";
import type { Element } from "../kernel/cib/element.ts";
import { given } from "../kernel/members.ts";
import { didYouMean } from "../model/nearest.ts";
import type { Placement } from "../services/scheduler/result.ts";
import type { ApiResult } from "./schema.ts";

/** A client asks for each resource of a group in turn. After that the thread gives its memory back. */
const IDLE_MS = 10_000;

/** Plans in a thread of its own at ordinary priority, so that no question delays the plan of a failover. */
export class Placements {
  readonly #planner: Planner;
  #idle: NodeJS.Timeout | undefined;

  constructor(warn: (text: string) => void) {
    this.#planner = new Planner(
      (_, error) => warn(`The thread that answers "why" has failed (${errorText(error)}). Failovers are not affected.`),
      () => startOrdinaryWorker("planner", { workerData: BUILD }),
    );
  }

  /** @throws SystoleError `not-found`, `internal-error` */
  async of(resource: string, cib: Element): Promise<ApiResult<"why">["placements"]> {
    const all = await this.#planner.placements(cib, Math.floor(epochMs() / 1000));
    clearTimeout(this.#idle);
    this.#idle = setTimeout(() => this.close(), IDLE_MS).unref();
    return select(all, resource);
  }

  close(): void {
    void this.#planner.rest();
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
