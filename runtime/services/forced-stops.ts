// Stops every service on a node that learns that it was fenced while it still runs (fence-reaction.ts). This needs no
// coordinator and no plan, and includes services that are unmanaged or deleted.
//
// A service stops after those that depend on it, and a promoted service is demoted first. A failed stop does not delay
// the others. A stop may hang on the lost storage, so after half of the time all remaining stops begin at once:
// killing the processes at the end would not remove a virtual IP.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import { idOf } from "../model/cib/elements.ts";
import { momentAt } from "../model/cib/moment.ts";
import { OCF } from "../model/cib/ocf-codes.ts";
import { formatTransitionKey, operationKey } from "../model/cib/operation-key.ts";
import { baseId } from "../model/cib/resources.ts";
import { compareText } from "../model/values/text.ts";
import { parametersOn } from "./agent-requests.ts";
import type { ResourceIdentity } from "./calls.ts";
import { lastPrerequisites } from "./controller/maintenance/orphans.ts";
import { type Prerequisites, prerequisitesIn } from "./controller/maintenance/start-order.ts";
import { isPromoted } from "./controller/status/history.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import type { Operation, OperationResult } from "./operation.ts";
import type { Router } from "./router.ts";
import { readCluster } from "./scheduler/read.ts";
import { identityOf } from "./start-records/records.ts";
import { identityIn } from "./start-records/reported.ts";

export const FORCED_STOP_MS = 10_000;
const ORDERED_MS = FORCED_STOP_MS / 2;
const DEMOTE_MS = FORCED_STOP_MS / 4;

type StopsRouter = Pick<Router, "kernel" | "executor" | "post">;

interface Service {
  readonly resource: ResourceIdentity;
  readonly parameters: Operation["parameters"];
  readonly isPromoted: boolean;
}

interface Stop extends Service {
  /** The primitives that must stop after this one, including those that it needs through services on other nodes. */
  readonly prerequisites: ReadonlySet<string>;
  state: "waiting" | "running" | "done" | "failed";
  transitionKey?: string;
}

export class ForcedStops {
  readonly #runId: string;
  readonly #router: StopsRouter;
  readonly #stops: readonly Stop[];
  readonly #sinceMs: number;
  #count = 0;

  constructor(config: NodeMachineConfig, name: string, router: StopsRouter, nowMs: number, epochMs: number) {
    this.#runId = config.runId;
    this.#router = router;
    this.#sinceMs = nowMs;

    const { md5Hex, timeZoneOffsetMinutes = 0 } = config;
    const { cib, stored } = router.kernel;
    const services = servicesOf(config, name, router, epochMs);
    const current = prerequisitesIn(
      readCluster(cib, { nowEpochSeconds: Math.floor(epochMs / 1000), md5Hex, timeZoneOffsetMinutes }),
    );
    const deleted = services.map(({ resource }) => baseId(resource.id)).filter((id) => !current.has(id));
    const dependencyMaps = [current, ...lastPrerequisites(deleted, stored, { config, epochMs })];

    this.#stops = services.map((service) => ({
      ...service,
      prerequisites: allPrerequisites(baseId(service.resource.id), dependencyMaps),
      state: "waiting",
    }));
  }

  /** The services that were not seen stopped. */
  get remaining(): readonly string[] {
    return this.#stops.filter(({ state }) => state !== "done").map(({ resource }) => resource.id);
  }

  isOver(nowMs: number): boolean {
    return nowMs >= this.#sinceMs + FORCED_STOP_MS || !this.#stops.some(isOpen);
  }

  deadlineMs(): number {
    return this.#sinceMs + (this.#stops.some(({ state }) => state === "waiting") ? ORDERED_MS : FORCED_STOP_MS);
  }

  /** Begins the stops that are due. Returns false if there are none. */
  advance(nowMs: number): boolean {
    const open = nowMs < this.#sinceMs + ORDERED_MS ? this.#stops.filter(isOpen) : [];
    const isNeeded = ({ resource }: Stop) => open.some(({ prerequisites }) => prerequisites.has(baseId(resource.id)));
    const due = this.#stops.filter((stop) => stop.state === "waiting" && !isNeeded(stop));

    for (const stop of due) {
      if (stop.isPromoted) this.#execute(stop, "demote", DEMOTE_MS);
      stop.transitionKey = this.#execute(stop, "stop", Math.max(1, Math.ceil(this.#sinceMs + FORCED_STOP_MS - nowMs)));
      stop.state = "running";
    }
    return due.length > 0;
  }

  onResult({ operation, rc, status }: OperationResult): void {
    const stop = this.#stops.find(({ transitionKey }) => transitionKey === operation.transitionKey);
    if (stop !== undefined) stop.state = rc === OCF.ok && status === "done" ? "done" : "failed";
  }

  /** Runs the operation, and returns its transition key. The key has the transition number 0, which no plan uses. */
  #execute({ resource, parameters }: Service, action: "demote" | "stop", timeoutMs: number): string {
    this.#count += 1;
    const key = { action: this.#count, transition: 0, expectedResult: OCF.ok, coordinator: this.#runId };
    const operation: Operation = {
      transitionKey: formatTransitionKey(key),
      operationKey: operationKey(resource.id, action, 0),
      resource,
      action,
      intervalMs: 0,
      timeoutMs,
      startDelayMs: 0,
      parameters,
      meta: { timeout: `${timeoutMs}` },
    };
    this.#router.post({ part: "executor", input: { type: "operation", operation } });
    return operation.transitionKey;
  }
}

function isOpen({ state }: Stop): boolean {
  return state === "waiting" || state === "running";
}

/**
 * The services that may be running here: all that have a start record, and those that only the executor knows of, such
 * as a service whose start has just begun.
 */
function servicesOf(config: NodeMachineConfig, name: string, router: StopsRouter, epochMs: number): Service[] {
  const { executor, kernel } = router;
  const moment = momentAt(epochMs, config.timeZoneOffsetMinutes);
  const active = new Set(executor.active);
  const histories = childNamed(executor.lrm, "lrm_resources")?.children ?? [];
  const isService = (history: Element) => active.has(idOf(history)) && history.attributes["class"] !== "stonith";

  const services = new Map<string, Service>();
  for (const history of histories.filter(isService)) {
    const parameters = parametersOn(name, idOf(history), kernel.cib, moment) ?? {};
    services.set(idOf(history), { resource: identityIn(history), parameters, isPromoted: isPromoted(history) });
  }
  for (const [id, { type, parameters, state }] of config.startRecords?.() ?? []) {
    const isPromoted = state === "promoted" || services.get(id)?.isPromoted === true;
    services.set(id, { resource: identityOf(id, type), parameters, isPromoted });
  }
  return [...services.values()].sort((a, b) => compareText(a.resource.id, b.resource.id));
}

/** The direct and indirect prerequisites of a primitive, by any of these maps. */
function allPrerequisites(id: string, maps: readonly Prerequisites[]): ReadonlySet<string> {
  const found = new Set([id]);
  for (const known of found) for (const map of maps) for (const next of map.get(known) ?? []) found.add(next);
  found.delete(id);
  return found;
}
