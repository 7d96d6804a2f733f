// Holds back actions while the probes of a plan are pending.
//
// A plan assumes that its probes find nothing, and orders only the start of the same resource after them. But a probe
// may find a promoted instance, which forbids another promotion, or a running prerequisite, which makes a stop
// needless. So activations and stops wait for the probes of related resources. Two cases wait for more:
//
// - With placement by utilization, they wait for every probe, because unprobed resources occupy capacity that seems
//   free. They also do at the end of a maintenance, where resources would otherwise move to nodes that seem empty.
// - Every activation waits for the probe of a deleted service, because any resource may have replaced that service.
//
// Resources are related if constraints, groups or clones connect them (planning/related.ts).

import type { Element } from "../../../kernel/cib/element.ts";
import { append } from "../../../kernel/objects.ts";
import { propertiesIn } from "../../../model/cib/properties.ts";
import { DELETED_PROBE } from "../../calls.ts";
import { isConnection } from "../../remote/messages.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import type { GraphAction } from "../../transition.ts";
import { type ControllerContext, configurationOf } from "../effects.ts";
import { isConfigured } from "../maintenance/kept-services.ts";
import type { Related } from "../planning/related.ts";
import { isProbe, metaOf } from "./operations.ts";
import type { TransitionRun } from "./run.ts";

/** Actions that a later probe result may make needless. */
const DISTURBING: ReadonlySet<string> = new Set(["stop", "demote", "migrate_to", "notify"]);

export class Probes {
  readonly #run: TransitionRun;
  readonly #related: Related;
  /** The action ids of the probes, by their set of related resources. */
  readonly #ids = new Map<string, number[]>();
  /**
   * The probes that wait for an unfencing. They count as pending although they are not ready. Other waiting probes do
   * not, because they may depend on a related start, which would then wait for them in turn.
   */
  readonly #afterUnfencing = new Set<number>();
  readonly #byNode = new Map<string | undefined, number[]>();
  /** With utilization placement, and at the end of a maintenance: the probes that may still be pending. */
  readonly #ofCapacity = new Set<number>();
  readonly #ofDeleted: number[] = [];
  /** The probes that maintenance/deleted-services.ts has added for configured services. */
  readonly #ofUnplanned: number[] = [];
  /** The probes on remote nodes, by resource. */
  readonly #onRemotes = new Map<string, number[]>();
  readonly #unresponsive: ReadonlySet<string>;

  constructor(
    run: TransitionRun,
    related: Related,
    unresponsive: ReadonlySet<string>,
    context: ControllerContext,
    isResuming: boolean,
  ) {
    const awaitsAll = isResuming || propertiesIn(configurationOf(context)).placement !== "default";
    this.#run = run;
    this.#unresponsive = unresponsive;
    this.#related = related;
    for (const { action, inputs } of run.graph.synapses) {
      if (!isProbe(action)) continue;
      if (inputs.some((id) => run.action(id)?.operation === "stonith")) this.#afterUnfencing.add(action.id);
      append(this.#ids, related.setOf(action.primitive?.id ?? ""), action.id);
      append(this.#byNode, action.nodeId, action.id);
      if (action.routerNode !== undefined) append(this.#onRemotes, action.primitive?.id ?? "", action.id);
      if (awaitsAll) this.#ofCapacity.add(action.id);
      if (metaOf(action, DELETED_PROBE) === undefined) continue;

      if (isConfigured(context.writer.working, action.primitive?.id ?? "")) this.#ofUnplanned.push(action.id);
      else this.#ofDeleted.push(action.id);
    }
  }

  /** True if a probe of this or a related resource is pending. */
  arePendingFor(resource: string): boolean {
    if (this.#isCapacityUnknown()) return true;
    if (this.#ofDeleted.some((id) => this.#run.isOpen(id))) return true;
    if (this.#ofUnplanned.some((id) => this.#isProgressing(id))) return true;
    return this.#ids.get(this.#related.setOf(resource))?.some((id) => this.#isPending(id)) === true;
  }

  /**
   * Whether a promotion must wait for a probe on a remote node that is about to be connected, and may have a promoted
   * instance. It does not wait if that probe depends on the promotion.
   */
  awaitConnection({ id, operation, primitive }: GraphAction): boolean {
    if (operation !== "promote") return false;

    const probes = this.#onRemotes.get(primitive?.id ?? "")?.filter((probe) => this.#run.stateOf(probe) === "waiting");
    return probes?.some((probe) => !this.#run.dependsOn(probe, id)) === true;
  }

  /**
   * True if a pending probe may make the action needless. Probes behind an unfencing do not count, as that may wait for
   * a stop.
   */
  mayMakeNeedless({ operation, primitive }: GraphAction): boolean {
    if (!DISTURBING.has(operation)) return false;
    if (this.#isCapacityUnknown()) return true;
    return this.#ids.get(this.#related.setOf(primitive?.id ?? ""))?.some((id) => this.#run.isOpen(id)) === true;
  }

  /**
   * Whether a stop or demotion must wait for the probe of a start record on its node. It must if either resource was
   * deleted: the probed service may have to stop first, and no constraint says so any more.
   */
  mayFindDependent({ operation, primitive, nodeId = "" }: GraphAction, cib: Element): boolean {
    if (operation !== "stop" && operation !== "demote") return false;

    const isOrphan = !isConfigured(cib, primitive?.id ?? "");
    return unobservedOn(cib, nodeId).some(({ id: resource }) => {
      const isItsProbe = (id: number) => this.#run.isOpen(id) && this.#run.action(id)?.primitive?.id === resource;
      return (isOrphan || !isConfigured(cib, resource)) && this.#byNode.get(nodeId)?.some(isItsProbe);
    });
  }

  /**
   * Whether the action would stop a connection that a probe still needs. The scheduler cannot order these two, because
   * the probes of start records are added after it has planned.
   */
  areCutOffBy({ operation, primitive }: GraphAction): boolean {
    return (
      operation === "stop" && primitive !== undefined && isConnection(primitive) && this.arePendingOn(primitive.id)
    );
  }

  /** Counts the probes that wait for the node's connection as done. The plan after its attach has them again. */
  skipOn(nodeId: string): void {
    for (const id of this.#byNode.get(nodeId) ?? []) if (this.#run.stateOf(id) === "waiting") this.#run.confirm(id);
  }

  /** True if the node has a pending probe. */
  arePendingOn(nodeId: string): boolean {
    return this.#byNode.get(nodeId)?.some((id) => this.#isPending(id)) === true;
  }

  /**
   * Whether the load of the nodes still depends on a probe. It drops finished probes, because it is called very
   * often.
   */
  #isCapacityUnknown(): boolean {
    for (const id of this.#ofCapacity) {
      if (this.#isProgressing(id)) return true;
      if (this.#run.hasBegun(id)) this.#ofCapacity.delete(id);
    }
    return false;
  }

  /** Whether the probe is ready or running, on a node other than a remote node that is silent or slow to attach. */
  #isProgressing(id: number): boolean {
    return this.#run.isOpen(id) && !this.#unresponsive.has(this.#run.action(id)?.node ?? "");
  }

  #isPending(id: number): boolean {
    return this.#run.isOpen(id) || (this.#afterUnfencing.has(id) && this.#run.stateOf(id) === "waiting");
  }
}
