// Derives the outages of each service, the periods in which no instance serves, while replay.ts reads the marks of the
// availability record.
//
// Neither end of an outage is known exactly: the service went down between `lastGoodEpochMs` and `downEpochMs`, and
// came back between `lastDownEpochMs` and `endEpochMs`. An outage without an incident is planned.

import { given } from "../../../kernel/objects.ts";
import { instanceKey, type MarkOf } from "../../../model/records/availability/marks.ts";
import type { Outage, ServiceRecord } from "../../../model/records/availability/record.ts";

/** When an instance stopped serving, and why. */
export interface Ending {
  readonly lastGoodEpochMs: number;
  readonly downEpochMs: number;
  /**
   * Returns the id of the incident that caused it, or undefined if it was planned. It is called only if the service
   * goes down, so that a stop without an outage opens no incident.
   */
  readonly incident: () => string | undefined;
  /** The instance is only presumed down, because its node was lost. */
  readonly isPresumed?: boolean;
}

interface Service extends ServiceRecord {
  readonly outages: Outage[];
  /** The latest time at which any of its ended instances was known to serve. */
  lastGoodEpochMs: number;
}

/** An instance that counts as down only because its node was lost. */
interface Presumption {
  readonly node: string;
  /** How many outages the service had before. The later ones rest on this presumption. */
  readonly earlierOutages: number;
  /** Set if it was the last instance that served. */
  outage?: Outage;
}

export class Outages {
  readonly #services = new Map<string, Service>();
  /** The nodes on which each service serves. Services that are down have no entry: a long record has thousands. */
  readonly #nodes = new Map<string, Set<string>>();
  /** The instances on lost nodes, until more is known of them. */
  readonly #presumed = new Map<string, Presumption>();

  get services(): ServiceRecord[] {
    return [...this.#services.values()].map(({ id, role, sinceEpochMs, outages }) => ({
      id,
      role,
      sinceEpochMs,
      outages,
    }));
  }

  get servingInstances(): Set<string> {
    return new Set([...this.#nodes].flatMap(([id, nodes]) => [...nodes].map((node) => instanceKey(id, node))));
  }

  get failedServices(): string[] {
    return [...this.#services.keys()].filter((id) => this.open(id)?.incident !== undefined);
  }

  /** The services that a node provides. */
  on(node: string): string[] {
    return [...this.#nodes.keys()].filter((id) => this.serves(id, node));
  }

  serves(resource: string, node: string): boolean {
    return this.#nodes.get(resource)?.has(node) === true;
  }

  isPresumed(resource: string, node: string): boolean {
    return this.#presumed.has(instanceKey(resource, node));
  }

  /** The outage of the service that has not ended, if any. */
  open(resource: string): Outage | undefined {
    const last = this.#services.get(resource)?.outages.at(-1);
    return last?.end === undefined ? last : undefined;
  }

  /** An instance serves. Returns the outage that this ends, if any. */
  up(mark: MarkOf<"up">): Outage | undefined {
    const { resource, node, epochMs, earliestEpochMs, isFound } = mark;
    const { outages } = this.#register(mark);
    const outage = this.open(resource);
    const key = instanceKey(resource, node);
    // `isFound`: the instance was found serving without a start. That refutes a presumption that it was down.
    const refuted = isFound ? this.#presumed.get(key) : undefined;
    this.#presumed.delete(key);
    this.#nodes.set(resource, (this.#nodes.get(resource) ?? new Set<string>()).add(node));

    if (outage !== undefined) {
      close(outage, epochMs, refuted === undefined ? "recovered" : "found");
      outage.lastDownEpochMs = Math.max(outage.downEpochMs, earliestEpochMs);
      outage.toNode = node;
    }

    // If an instance that was presumed down has kept running, the outages since then have no certain downtime. Their
    // upper bounds stay, because clients may not have reached it.
    for (const doubtful of outages.slice(refuted?.earlierOutages ?? outages.length))
      doubtful.downEpochMs = doubtful.lastDownEpochMs ?? doubtful.downEpochMs;
    return outage;
  }

  /** An instance has stopped or failed. */
  down(
    mark: Pick<MarkOf<"down">, "resource" | "node" | "epochMs" | "isPromotable" | "isLeftOut">,
    ending: Ending,
  ): void {
    const { resource, node, isLeftOut } = mark;
    const service = this.#register(mark);
    const nodes = this.#nodes.get(resource);
    const hasServed = nodes?.delete(node) === true;
    if (nodes?.size === 0) this.#nodes.delete(resource);

    const presumption: Presumption = { node, earlierOutages: service.outages.length };
    if (ending.isPresumed) this.#presumed.set(instanceKey(resource, node), presumption);
    else this.#confirm(instanceKey(resource, node), ending.downEpochMs);
    if (hasServed) service.lastGoodEpochMs = Math.max(service.lastGoodEpochMs, ending.lastGoodEpochMs);
    if (this.#nodes.has(resource)) return;

    // No instance is left. An unplanned outage simply goes on, and so does a planned one unless a fault has occurred.
    const before = this.open(resource);
    if (before?.incident !== undefined) return;
    const incident = ending.incident();
    if (before !== undefined && incident === undefined) return;

    // A fault in a planned outage makes the rest of it unplanned.
    if (before !== undefined) close(before, mark.epochMs, "continued");
    const previousEndMs = service.outages.at(-1)?.endEpochMs ?? service.sinceEpochMs;
    const lastGoodEpochMs = hasServed ? Math.max(service.lastGoodEpochMs, previousEndMs) : mark.epochMs;
    const downEpochMs = Math.max(lastGoodEpochMs, ending.downEpochMs);
    const outage = { lastGoodEpochMs, downEpochMs, fromNode: node, ...given({ incident, isLeftOut }) };
    service.outages.push(outage);
    presumption.outage = outage;
  }

  /** Confirms that the instances on a lost node have been down since this time at the latest. */
  confirmNode(node: string, epochMs: number): void {
    for (const [key, presumed] of this.#presumed) if (presumed.node === node) this.#confirm(key, epochMs);
  }

  /** The node was alive later than was known when its services were counted as down. */
  heardAt(node: string, incident: string, epochMs: number): void {
    for (const { outages } of this.#services.values()) {
      const last = outages.findLast((outage) => outage.incident === incident);
      if (last?.fromNode !== node) continue;
      last.lastGoodEpochMs = Math.min(last.downEpochMs, Math.max(last.lastGoodEpochMs, epochMs));
    }
  }

  /** The service was disabled, so the rest of its unplanned outage counts as planned. */
  disable({ resource, epochMs, isLeftOut }: MarkOf<"disabled">): void {
    const outage = this.open(resource);
    if (outage?.incident === undefined) return;
    close(outage, epochMs, "disabled");
    this.#services
      .get(resource)
      ?.outages.push({ lastGoodEpochMs: epochMs, downEpochMs: epochMs, ...given({ isLeftOut }) });
  }

  #confirm(key: string, epochMs: number): void {
    const outage = this.#presumed.get(key)?.outage;
    this.#presumed.delete(key);
    if (outage !== undefined)
      outage.downEpochMs = Math.max(outage.lastGoodEpochMs, Math.min(outage.downEpochMs, epochMs));
  }

  #register(mark: Pick<MarkOf<"up">, "resource" | "epochMs" | "isPromotable">): Service {
    const { resource: id, epochMs: sinceEpochMs } = mark;
    const service = this.#services.get(id) ?? {
      id,
      role: "started",
      sinceEpochMs,
      outages: [],
      lastGoodEpochMs: 0,
    };
    if (mark.isPromotable) service.role = "promoted";
    this.#services.set(id, service);
    return service;
  }
}

function close(outage: Outage, epochMs: number, end: NonNullable<Outage["end"]>): void {
  const endEpochMs = Math.max(epochMs, outage.lastGoodEpochMs);
  const downEpochMs = Math.min(outage.downEpochMs, endEpochMs);
  Object.assign(outage, { downEpochMs, lastDownEpochMs: endEpochMs, endEpochMs, end });
}
