// A snapshot of the cluster for waiting: what runs where, and what the scheduler would do next.

import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import { type ImplicitResource, implicitResource } from "../../model/cib/implicit-resources.ts";
import { type Moment, momentAt } from "../../model/cib/moment.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import {
  baseId,
  type ConfiguredResource,
  primitiveIds,
  primitivesOf,
  readResources,
} from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { hostOf } from "../../model/edits/move.ts";
import { findResource } from "../../model/edits/plan.ts";
import { historiesOf, recordedResult } from "../../model/history/entries.ts";
import { publishedRollouts, type Rollout } from "../../model/records/rollouts.ts";
import { isConnection, isObserved } from "../../model/status/kinds.ts";
import type { Activity, ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { localZone } from "../../os/time-zone.ts";
import {
  byPrimitive,
  type InstanceExplanation,
  type PrimitivePlan,
  type Schedule,
  schedule,
} from "../../services/scheduler/mod.ts";

/** Whether the scheduler counts an instance as running: it is not stopped or failed, and its node is not unclean. */
export const isRunning = ({ role, failed, unclean }: Activity): boolean => role !== "Stopped" && !failed && !unclean;

export class Snapshot {
  readonly cib: Element;
  readonly status: ClusterStatus;
  readonly moment: Moment;
  /** By id, orphans included. A bundle counts as a primitive too, whose instances are its containers. */
  readonly primitives: ReadonlyMap<string, ResourceStatus>;
  /** The remote and guest nodes that no member is connected to at the moment, but that are not lost. */
  readonly reconnectingNodes: ReadonlySet<string>;
  #configured: ReadonlyMap<string, ConfiguredResource> | undefined;
  #plan: Schedule | undefined;
  #explained: readonly InstanceExplanation[] | undefined;

  constructor(cib: Element, status: ClusterStatus) {
    this.cib = cib;
    this.status = status;
    this.moment = momentAt(status.epochMs, localZone);
    this.primitives = new Map(status.resources.flatMap(primitivesIn).map((primitive) => [primitive.id, primitive]));
    this.reconnectingNodes = new Set(
      status.nodes.flatMap(({ name, connection }) => (connection?.state === "reconnecting" ? name : [])),
    );
  }

  /** The fences that have succeeded since `before`. An unfencing does not count. */
  fencesSince(before: Snapshot): ClusterStatus["fencingHistory"] {
    return this.status.fencingHistory.filter(
      ({ state, action, epochMs }) => state === "done" && action !== "on" && epochMs > before.status.epochMs,
    );
  }

  /** The primitive under which an instance counts, or the bundle for one of its implicit resources. */
  primitiveOf(instance: string): string {
    return implicitResource(this.cib, instance)?.bundle ?? baseId(instance);
  }

  /** Whether it is on the node, or in a replica of a bundle there. */
  isOn(instance: { readonly node: string }, node: string): boolean {
    return instance.node === node || hostOf(this.status, instance.node) === node;
  }

  /**
   * The primitives that must leave a node in standby. Remote connections are left out, because a connection stays if no
   * other member can take it.
   */
  get services(): string[] {
    return [...this.primitives.values()].filter((resource) => !isConnection(resource)).map(({ id }) => id);
  }

  /** The state of a primitive on each node for which the status lists it. */
  activities(primitive: string): readonly Activity[] {
    return this.primitives.get(primitive)?.activities ?? [];
  }

  running(primitive: string): readonly Activity[] {
    return this.activities(primitive).filter(isRunning);
  }

  /** Where a primitive is known to run now. Only this counts toward a goal. */
  observed(primitive: string): readonly Activity[] {
    return this.running(primitive).filter(isObserved);
  }

  /** Where a primitive runs, or may still run because its stop has failed. The history has no role for the latter. */
  active(primitive: string): readonly Activity[] {
    const stops = this.status.failedOperations.filter(
      ({ operation, resource }) => operation === "stop" && this.primitiveOf(resource) === primitive,
    );
    const own = this.activities(primitive).filter(
      ({ role, failed, node }) => role !== "Stopped" || (failed && stops.some((stop) => stop.node === node)),
    );
    // The addresses of a bundle have no activities.
    const addresses = stops.filter(({ resource }) => implicitResource(this.cib, resource)?.kind === "address");
    return [
      ...own,
      ...addresses.map(({ node }): Activity => ({ node, role: "Stopped", failed: true, blocked: false })),
    ];
  }

  /** The transition keys of the successful starts and promotions that are the last operation of an instance. */
  activations(primitive: string): string[] {
    return nodeStates(this.cib)
      .flatMap(historiesOf)
      .filter(({ attributes }) => this.#isInstance(attributes["id"] ?? "", primitive))
      .flatMap(({ children }) => children)
      .filter(
        (entry) =>
          ["start", "promote"].includes(entry.attributes["operation"] ?? "") && recordedResult(entry) === OCF.ok,
      )
      .map(({ attributes }) => attributes["transition-key"] ?? "");
  }

  /** The primitives that these resources consist of. */
  partsOf(resources: readonly string[]): string[] {
    return resources.flatMap((id) => {
      const place = findResource(this.cib, id);
      if ("refused" in place) return [];
      return [...(place.element.name === "bundle" ? [id] : []), ...primitiveIds(place.element)];
    });
  }

  configured(primitive: string): ConfiguredResource | undefined {
    if (this.#configured === undefined) {
      const tops = readResources(configurationAt(this.cib, this.moment));
      const all = tops.flatMap((top) => [...(top.config.name === "bundle" ? [top] : []), ...primitivesOf(top)]);
      this.#configured = new Map(all.map((resource) => [resource.id, resource]));
    }
    return this.#configured.get(primitive);
  }

  /** ACLs hide a part of the CIB. Then nothing counts as planned, and only what is observed decides. */
  get isPartial(): boolean {
    return isPartialView(this.cib);
  }

  /** The scheduler's placements and actions for a primitive. For a bundle, those of its containers. */
  planned(primitive: string): PrimitivePlan {
    if (this.isPartial) return { placements: [], actions: [] };
    this.#plan ??= this.#schedule(false);
    const plans = byPrimitive(this.#plan);
    if (this.primitives.get(primitive)?.kind !== "bundle")
      return plans.get(primitive) ?? { placements: [], actions: [] };

    const plansOf = (wanted: ImplicitResource["kind"]): PrimitivePlan[] =>
      [...plans].flatMap(([id, plan]) => {
        const { bundle, kind } = implicitResource(this.cib, id) ?? {};
        return bundle === primitive && kind === wanted ? plan : [];
      });
    const containers = plansOf("container");
    // An address starts before its container, but stops after it.
    const last = plansOf("address").flatMap(({ actions }) => actions.filter(({ operation }) => operation === "stop"));
    return {
      placements: containers.flatMap(({ placements }) => placements),
      actions: [...containers.flatMap(({ actions }) => actions), ...last],
    };
  }

  /** The rollouts of the plan. If ACLs prevent a plan, those that the coordinator has published. */
  get rollouts(): readonly Rollout[] {
    if (this.isPartial) return publishedRollouts(this.status.nodes);
    this.#plan ??= this.#schedule(false);
    return this.#plan.rollouts ?? [];
  }

  /** Describes the cycle of orderings that keeps required actions out of the plan, if there is one. */
  blockingCycle(): string | undefined {
    if (this.isPartial) return undefined;
    this.#plan ??= this.#schedule(false);
    return this.#plan.problems.find(({ code }) => code === "order-circle")?.text;
  }

  /** Why the scheduler places its instances as it does. Costs a second plan. */
  explained(primitive: string): readonly InstanceExplanation[] {
    this.#explained ??= this.#schedule(true).explanation?.instances ?? [];
    return this.#explained.filter(({ resource }) => this.#isInstance(resource, primitive));
  }

  #isInstance(id: string, primitive: string): boolean {
    const implicit = implicitResource(this.cib, id);
    return (implicit?.kind === "container" ? implicit.bundle : baseId(id)) === primitive;
  }

  /**
   * Runs the scheduler on unredacted values: a caller who may change the CIB sees its secrets, so the restart for a new
   * password is planned too.
   */
  #schedule(explain: boolean): Schedule {
    return schedule(this.cib, { ...scheduleOptionsAt(this.status.epochMs), explain });
  }
}

/** A snapshot with what the CIB alone says. */
export function snapshotOf(cib: Element, epochMs = Date.now()): Snapshot {
  return new Snapshot(cib, clusterStatus(cib, undefined, { epochMs, zoneMinutes: localZone }));
}

function primitivesIn(resource: ResourceStatus): ResourceStatus[] {
  const inner = resource.members.flatMap(primitivesIn);
  return resource.kind === "primitive" || resource.kind === "bundle" ? [resource, ...inner] : inner;
}
