// Decides which members are admitted, that is, may run resources, and whose fence has to wait. ../node-states.md has
// the stages of a restart, and an example.
//
// A member that has restarted without a clean stop is admitted and probed instead of fenced. The exception is a member
// with a fault (`RestartFault`): a reason why probes cannot tell what its earlier incarnation has left.
//
// Members that still answer are fenced one at a time, never at the cost of the quorum, and not during maintenance. A
// restarted member whose fence waits is admitted meanwhile.

import type { Element } from "../../../kernel/cib/element.ts";
import type { Incarnation, NodeId, ViewMember } from "../../../kernel/membership/view.ts";
import type { CibEdit, QuorumState } from "../../../kernel/messages.ts";
import { memoize } from "../../../kernel/objects.ts";
import type { Configuration } from "../../../model/cib/configuration.ts";
import { incrementalFilter } from "../../../model/cib/incremental-filter.ts";
import type { Properties } from "../../../model/cib/properties.ts";
import { nodeState, nodeStatePath, transientSets } from "../../../model/cib/status-section.ts";
import { hasDoubts, type Restart, type RestartFault, restartFaultOf } from "../../../model/fencing/restarts.ts";
import { FENCE_WAITS, type FenceObstacle, fenceObstacleIn, isHeldByMaintenance } from "../../../model/fencing/waits.ts";
import { entriesOf, historyList, isLastFailure } from "../../../model/history/entries.ts";
import { verdictOf } from "../../../model/history/verdict.ts";
import { transientAttribute } from "../../attributes/edits.ts";
import { unfencingTasks } from "../../fencer/storage-fencing.ts";
import { unobservedOn } from "../../start-records/reported.ts";
import { type ControllerConfig, nodeName } from "../effects.ts";
import { cutOffBefore } from "./cut-off.ts";
import type { Fences } from "./fences.ts";
import type { OpenIncarnations } from "./incarnations.ts";
import { neededMembers } from "./needed-members.ts";
import { stopRetryEdits } from "./stop-retries.ts";

export interface AdmissionDeps {
  readonly config: ControllerConfig;
  readonly incarnations: OpenIncarnations;
  readonly fences: Pick<Fences, "isFencing" | "lastOff" | "hasFailedUnfencing">;
  readonly quorumState: () => QuorumState | undefined;
  /** With the uncommitted status. */
  readonly cib: () => Element;
  readonly configuration: () => Configuration;
  readonly properties: () => Properties;
  readonly epochMs: () => number;
}

const asksToStop = memoize((state: Element) =>
  transientSets(state).some(({ children }) =>
    children.some(({ attributes: { name, value } }) => name === "shutdown" && value !== "0"),
  ),
);

/** Whether a stop has failed, and no later one has succeeded. */
function isFailedStop(history: Element): boolean {
  const isStop = ({ attributes }: Element) => attributes["operation"] === "stop";
  if (history.name !== "lrm_resource") return false;
  if (!history.children.some((entry) => isLastFailure(entry) && isStop(entry))) return false;

  const last = entriesOf(history).at(-1);
  return last?.operation !== "stop" || verdictOf(last, true) !== "succeeded";
}

export class Admission {
  readonly #deps: AdmissionDeps;
  #needed: { readonly inputs: readonly unknown[]; readonly ids: readonly NodeId[] } | undefined;
  /** By member: finds its failed stops incrementally, because it may have the histories of a thousand connections. */
  readonly #failedStops = new Map<NodeId, ReturnType<typeof incrementalFilter>>();

  constructor(deps: AdmissionDeps) {
    this.#deps = deps;
  }

  /** The incarnation of a member that may run resources. Undefined for any other node. */
  incarnationOf(id: NodeId): Incarnation | undefined {
    const member = this.#member(id);
    if (member === undefined || this.#isOff(member)) return undefined;
    return this.unfenced(id, member.incarnation) === undefined ? member.incarnation : undefined;
  }

  /** An incarnation that must be fenced before the node runs resources. With fencing off, probes decide instead. */
  unfenced(id: NodeId, incarnation: Incarnation): Incarnation | undefined {
    const { properties, incarnations, cib } = this.#deps;
    if (!properties().fencingEnabled) return undefined;

    const earlier = incarnations.earlier(id, incarnation);
    const isAdmitted = earlier !== undefined && (this.restartOf(id)?.stage ?? "fencing") !== "fencing";
    return (isAdmitted ? undefined : earlier) ?? cutOffBefore(cib(), id, incarnation);
  }

  /**
   * The stage of a member whose earlier incarnation has neither stopped nor been fenced. Undefined for any other node.
   * - "probing": it has no fault, and some of its start records await their probe.
   * - "settled": these probes have answered, fencing is disabled, or it is the only member.
   * - "fencing": it has a fault, or is being fenced. Only this stage keeps it from being admitted.
   * - "waiting": it has a fault, but its fence has to wait (`obstacleTo`).
   */
  restartOf(id: NodeId): Restart | undefined {
    const { properties, incarnations, fences, cib, config } = this.#deps;
    const member = this.#member(id);
    const earlier = member && incarnations.earlier(id, member.incarnation);
    if (member === undefined || earlier === undefined) return undefined;
    if (!properties().fencingEnabled) return { stage: "settled", earlier };

    const fault = this.#faultOf(member);
    if (fences.isFencing(id)) return { stage: "fencing", earlier, fault };
    if (fault === undefined) return { stage: unobservedOn(cib(), `${id}`).length > 0 ? "probing" : "settled", earlier };

    // The fault `no-records` means that the node has no records of its earlier incarnation. Storage fencing may have
    // removed its key without the cluster recording that, and only those records could show it. If the node were
    // admitted, it would register its key again, so it is fenced without waiting.
    const mayBeCutOff = fault === "no-records" && unfencingTasks(cib(), nodeName(config, id)).length > 0;
    if (mayBeCutOff) return { stage: "fencing", earlier, fault };

    // No other node could take over, so a successful stop suffices.
    if (this.#members.length === 1) return { stage: "settled", earlier, fault };
    return { stage: this.obstacleTo(id) === undefined ? "fencing" : "waiting", earlier, fault };
  }

  /** Whether this controller has seen the member fenced or confirmed off, and no later restart is unaccounted for. */
  isBackAfterFence(id: NodeId): boolean {
    const { properties, fences } = this.#deps;
    return properties().fencingEnabled && fences.lastOff(id) !== undefined && this.restartOf(id) === undefined;
  }

  /** Why a fence of the member has to wait. Undefined if it could begin now. */
  obstacleTo(id: NodeId): FenceObstacle | undefined {
    const member = this.#member(id);
    return member && this.#obstacles()(member);
  }

  /**
   * Sets `systole-fence-waits` on the members whose fence is due but has to wait, and removes it from the others. The
   * failed stops of a member are tried again when its wait ends, and when it asks to shut down.
   */
  waitEdits(): CibEdit[] {
    const cib = this.#deps.cib();
    const obstacleTo = this.#obstacles();
    const isQuorate = this.#deps.quorumState()?.quorate === true;

    return this.#deps.config.nodes.flatMap(({ id }): CibEdit[] => {
      const state = nodeState(cib, `${id}`);
      const member = this.#member(id);
      if (state === undefined) return [];

      const failedStops = member === undefined ? [] : this.#failedStopsIn(id, state);
      const isDue = member !== undefined && (failedStops.length > 0 || this.restartOf(id)?.fault !== undefined);
      const mark = isDue ? obstacleTo(member) : undefined;
      const hasChanged = mark !== fenceObstacleIn(state);

      const mayRetry = failedStops.length > 0 && mark === undefined && isQuorate && !this.#deps.fences.isFencing(id);
      const shutdownSeconds = mayRetry ? Number(transientAttribute(cib, `${id}`, "shutdown") ?? 0) : 0;
      const untilSeconds = hasChanged ? Number.POSITIVE_INFINITY : shutdownSeconds;
      const retries = mayRetry ? failedStops.flatMap((history) => stopRetryEdits(`${id}`, history, untilSeconds)) : [];
      if (!hasChanged) return retries;
      return [...retries, { edit: "set", path: nodeStatePath(`${id}`), attributes: { [FENCE_WAITS]: mark ?? null } }];
    });
  }

  #failedStopsIn(id: NodeId, state: Element): readonly Element[] {
    const failedStops = this.#failedStops.get(id) ?? incrementalFilter(isFailedStop);
    this.#failedStops.set(id, failedStops);
    return failedStops(historyList(state)?.children ?? []);
  }

  get #members(): readonly ViewMember[] {
    return this.#deps.quorumState()?.view.members ?? [];
  }

  #member(id: NodeId): ViewMember | undefined {
    return this.#members.find((member) => member.id === id);
  }

  /** A member that was confirmed off is gone, even before the failure detector notices. */
  #isOff({ id, incarnation }: ViewMember): boolean {
    return (this.#deps.fences.lastOff(id) ?? -1) >= incarnation;
  }

  #isStopping({ id }: ViewMember): boolean {
    const state = nodeState(this.#deps.cib(), `${id}`);
    return state?.attributes["in_ccm"] === "true" && asksToStop(state);
  }

  /** Why probes cannot replace the fence of a restarted member, if they cannot. */
  #faultOf(member: ViewMember): RestartFault | undefined {
    const { incarnations, fences, cib, epochMs } = this.#deps;
    const earlier = incarnations.earlier(member.id, member.incarnation);
    if (earlier === undefined) return undefined;

    // A member that is shutting down stops all that its probes have found, so it needs no fence unless they left a
    // doubt.
    const state = nodeState(cib(), `${member.id}`);
    if (this.#isStopping(member) && !hasDoubts(state, earlier)) return undefined;

    // Probes wait for the node's unfencing. If that has failed, they will give no answer.
    return restartFaultOf(state, earlier, epochMs()) ?? (fences.hasFailedUnfencing(member.id) ? "probe" : undefined);
  }

  /**
   * Returns a function that tells why a member's fence has to wait: for the quorum, for maintenance, or for its turn.
   */
  #obstacles(): (member: ViewMember) => FenceObstacle | undefined {
    const { quorumState, properties, fences, config, cib, configuration } = this.#deps;
    if (quorumState()?.quorate !== true || !properties().fencingEnabled) return () => undefined;

    const alive = this.#members.filter((member) => !this.#isOff(member));
    const needed = this.#neededAmong(alive.filter((member) => !this.#isStopping(member)).map(({ id }) => id));
    const holdOn = ({ id }: ViewMember) => {
      if (needed.includes(id)) return "quorum";
      return isHeldByMaintenance(cib(), configuration(), `${id}`) ? "maintenance" : undefined;
    };
    const due = alive.filter((member) => this.#faultOf(member) !== undefined && holdOn(member) === undefined);
    // One fence at a time: the one under way, or else one that is due. The coordinator goes last. The fence of a member
    // that was cut off from its storage is under way until it has left again, with its vote.
    const underWay =
      alive.find(({ id }) => fences.isFencing(id)) ??
      alive.find(({ id, incarnation }) => cutOffBefore(cib(), id, incarnation) !== undefined);
    const first = underWay ?? due.find(({ id }) => id !== config.self) ?? due[0];

    return (member) => {
      if (fences.isFencing(member.id) || this.#isOff(member)) return undefined;
      return holdOn(member) ?? (first === undefined || first === member ? undefined : "turn");
    };
  }

  /** The members without which the others would lose their quorum. Cached, because it is read after every step. */
  #neededAmong(staying: readonly NodeId[]): readonly NodeId[] {
    const { config, cib, properties } = this.#deps;
    const quorumState = this.#deps.quorumState();
    if (config.votes === undefined || quorumState === undefined) return [];

    const hasArbiter = config.votes.hasArbiter();
    const inputs = [quorumState, properties(), hasArbiter, staying.join()];
    if (this.#needed === undefined || this.#needed.inputs.some((input, at) => input !== inputs[at]))
      this.#needed = { inputs, ids: neededMembers(config.votes.quorumUnder(cib()), quorumState, staying, hasArbiter) };
    return this.#needed.ids;
  }
}
