// Records reasons as the scheduler decides. It exists only if an explanation was requested.
//
// Scores are recorded as differences: code that changes a score table reports why afterwards, and everything that differs from the last snapshot is attributed
// to that reason. So the contributions always add up to the deciding score.

import { given } from "../../../kernel/objects.ts";
import { formatRoughDuration } from "../../../model/values/duration.ts";
import { INFINITY } from "../../../model/values/score.ts";
import type { TransitionGraph } from "../../transition.ts";
import { compareCapacities, releaseCapacity } from "../placement/utilization.ts";
import type { Reason } from "../result.ts";
import { ABSENT, nodeUsable, scoreOf, usableIn } from "../state/node-table.ts";
import {
  type Action,
  type Cluster,
  type Colocation,
  type Location,
  type Node,
  type ParameterChange,
  type PartOfConstraint,
  ProbeMode,
  type ReasonRecorder,
  type Resource,
  type TicketConstraint,
} from "../state/state.ts";
import { currentNode, findNode, isClone, outermost, topResource } from "../state/tree.ts";
import { ActionNotes, layers } from "./action-notes.ts";
import { capacityReason, kindReason } from "./causes/kind-cause.ts";
import { promotionReason, promotionScoreReason } from "./causes/promotion-cause.ts";
import { partsOfConstraints } from "./constraint-parts.ts";
import { idText, metaElement } from "./option-elements.ts";
import {
  assignedNodes,
  colocationReason,
  dependentReason,
  failureReason,
  failuresReason,
  interleaveReason,
  locationReason,
  nodeMaxReason,
  nodeReason,
  stickinessReason,
  targetRoleReason,
  ticketReason,
} from "./reason.ts";

/** One reason's effect on a resource's score on a node. */
export interface Contribution {
  readonly node: Node;
  /** Undefined if the node was not allowed before. */
  readonly before: number | undefined;
  readonly after: number;
  readonly reason: Reason;
}

export interface Choice {
  readonly node: Node | undefined;
  /** Absent when the best score alone decided. */
  readonly tie?: Reason;
  /** The final scores by node index; ABSENT for nodes that were not allowed. */
  readonly scores: readonly number[];
}

type Why = (resource: Resource, node: Node, better: boolean) => Reason;

/** The methods are documented in `ReasonRecorder`. */
export class Recorder implements ReasonRecorder {
  readonly contributions = new Map<Resource, Contribution[]>();
  readonly choices = new Map<Resource, Choice>();
  /** Why each instance of a promotable clone was or was not promoted. */
  readonly promotions = new Map<Resource, Reason>();
  readonly actions = new ActionNotes();
  readonly causes = new Map<Action, Reason>();
  readonly impossible = new Map<Action, Reason[]>();
  readonly changed = new Map<Resource, ParameterChange>();
  /** Contributions to an instance's promotion priority, besides its promotion score. */
  readonly #promotionReasons = new Map<Resource, Reason[]>();
  readonly #inPlan = new Set<number>();
  readonly #cluster: () => Cluster;
  #parts: ReadonlyMap<string, PartOfConstraint> | undefined;
  readonly #known = new Map<Resource, readonly number[]>();

  constructor(cluster: () => Cluster) {
    this.#cluster = cluster;
  }

  parametersChanged(resource: Resource, change: ParameterChange): void {
    this.changed.set(resource, change);
  }

  /** Records the final graph, from which some actions may have been dropped. */
  exported({ synapses }: TransitionGraph): void {
    for (const { action } of synapses) this.#inPlan.add(action.id);
  }

  /** Why an action was dropped from the graph; undefined if it is in it. */
  leftOut(action: Action): Reason | undefined {
    if (this.#inPlan.has(action.id)) return undefined;
    const problem = this.#cluster().problems.find(
      ({ code }) => code === "order-circle" || code === "waits-for-nothing",
    );
    const code = problem?.code ?? "left-out";
    const input = action.inputs.find((one) => one.graphed && !this.#inPlan.has(one.first.id))?.first;
    const [constraint] = input === undefined ? [] : this.actions.constraintsBetween(input, action);
    const order = constraint === undefined ? "" : ` (${this.actions.kindOf(constraint)} ${constraint})`;
    const first = input === undefined ? "something" : `${input.task} of ${input.resource?.id ?? input.node?.name}`;
    const end =
      code === "order-circle" ? ", and the order constraints form a cycle there" : ", which is not in the plan";
    return {
      code,
      text: `it would wait for ${first}${order}${end}`,
      resource: input?.resource?.id ?? action.resource?.id ?? "",
      ...given({ constraint }),
    };
  }

  partOf(id: string): PartOfConstraint | undefined {
    this.#parts ??= partsOfConstraints(this.#cluster());
    return this.#parts.get(id);
  }

  /** Attributes all score changes of a resource and its descendants to a reason. */
  note(resource: Resource, why: Why): void {
    const { scores } = resource.allowed;
    const before = this.#known.get(resource);
    for (let i = 0; i < scores.length; i += 1) {
      const after = scores[i] ?? ABSENT;
      const old = before?.[i] ?? ABSENT;
      const node = this.#cluster().nodes[i];
      if (after === old || after === ABSENT || node === undefined) continue;
      const known = old === ABSENT ? undefined : old;
      if (known === undefined && this.#isInitialScore(node, after)) continue;
      this.#put(resource, { node, before: known, after, reason: why(resource, node, after > (known ?? 0)) });
    }
    this.#known.set(resource, scores.slice());
    for (const child of resource.children) this.note(child, why);
  }

  #isInitialScore(node: Node, score: number): boolean {
    return score === node.baseScore || (score === 0 && this.#cluster().properties.symmetric);
  }

  #put(resource: Resource, contribution: Contribution): void {
    const list = this.contributions.get(resource);
    if (list === undefined) this.contributions.set(resource, [contribution]);
    else list.push(contribution);
  }

  rollBack(resource: Resource): void {
    this.#known.set(resource, resource.allowed.scores.slice());
    const list = this.contributions.get(resource) ?? [];
    const scores = new Map<number, number>();
    const kept: Contribution[] = [];
    for (const entry of list) {
      const now = scoreOf(resource.allowed, entry.node);
      const reached = scores.get(entry.node.index) ?? entry.before;
      // A node's entries form a chain of scores; those after the current score are dropped.
      if (reached === now && entry.after !== now) continue;
      scores.set(entry.node.index, entry.after);
      kept.push(entry);
    }
    this.contributions.set(resource, kept);
    for (const child of resource.children) this.rollBack(child);
  }

  location(location: Location): void {
    this.note(location.resource, (_resource, node) => {
      const score = location.nodes.find((entry) => entry.node === node)?.score ?? 0;
      return locationReason(this.#cluster(), location, node, score);
    });
  }

  stickiness(resource: Resource): void {
    this.note(resource, stickinessReason);
  }

  failures(banned: Resource, failed: Resource): void {
    this.note(banned, (_resource, node) => failuresReason(this.#cluster(), failed, node));
  }

  hardFailure(banned: Resource, failed: Resource): void {
    this.note(banned, (_resource, node) => {
      // A failure on one node can ban all nodes.
      const found = failureReason(this.#cluster(), failed, node) ?? failureReason(this.#cluster(), failed);
      const text =
        found === undefined
          ? `${node.name} is excluded, because it had a hard failure there`
          : `${found.text}; it is not tried there again before a cleanup`;
      return { ...found, code: "failed-for-good", text, node: node.name };
    });
  }

  ticket(resource: Resource, constraint: TicketConstraint): void {
    this.note(resource, () => ticketReason(constraint));
  }

  placedWith(dependent: Resource, colocation: Colocation): void {
    const { primary, primaryRole, score } = colocation;
    const places = assignedNodes(primary, primaryRole);
    const clones = isClone(colocation.dependent) && isClone(primary);
    this.note(dependent, (part, node, better) => {
      const another = clones && score >= INFINITY && !better && places.includes(node);
      const beside = another ? interleaveReason(this.#cluster(), colocation, part) : undefined;
      return beside ?? colocationReason(this.#cluster(), colocation);
    });
  }

  dependentScores(primary: Resource, colocation: Colocation): void {
    this.note(primary, (_resource, node, better) => dependentReason(this.#cluster(), colocation, node, better));
  }

  withoutPartner(dependent: Resource, colocation: Colocation): void {
    const scores = dependent.allowed.scores.slice();
    this.choices.set(dependent, { node: undefined, scores, tie: colocationReason(this.#cluster(), colocation) });
    for (const child of dependent.children) this.withoutPartner(child, colocation);
  }

  withoutInterleavePartner(instance: Resource, first: Action, then: Action): void {
    const [constraint] = this.actions.constraintsBetween(first, then);
    const order = constraint === undefined ? "" : ` (order ${constraint}, interleaved)`;
    const text = `${first.resource?.id} has no instance beside it that it could follow${order}`;
    const tie = {
      code: "no-partner",
      text,
      ...(first.resource === undefined ? {} : { resource: first.resource.id }),
      ...given({ constraint }),
    };
    const put = (part: Resource): void => {
      this.choices.set(part, { node: undefined, scores: part.allowed.scores.slice(), tie });
      part.children.forEach(put);
    };
    put(instance);
  }

  /** Records the initial scores, after the resources are unpacked. */
  initialScores(): void {
    for (const resource of this.#cluster().resources) this.discovery(resource);
  }

  discovery(resource: Resource): void {
    this.note(resource, (part, node, better) => {
      const top = topResource(part);
      if (top.removed) return { code: "removed", text: "it is no longer configured", resource: part.id };
      const bundle = outermost(part);
      if (bundle.bundle !== undefined && better) {
        return { code: "bundle", text: `it belongs into the containers of ${bundle.id}`, resource: bundle.id };
      }
      if (bundle.bundle !== undefined && part !== bundle && !part.replicaContainer && !part.remoteConnection) {
        return { code: "bundle", text: `it runs inside of ${bundle.id} only`, resource: bundle.id };
      }
      if (part.exclusiveProbes || top.exclusiveProbes) return this.#exclusive(part);
      return kindReason(part, node);
    });
  }

  #exclusive(resource: Resource): Reason {
    const location = layers(resource)
      .flatMap((part) => part.locations)
      .find(({ probe }) => probe === ProbeMode.Exclusive);
    const id = location === undefined ? undefined : (this.partOf(location.id)?.constraint ?? location.id);
    const which = id === undefined ? "" : `location ${id} with `;
    return {
      code: "discovery",
      text: `${which}resource-discovery=exclusive allows other nodes only`,
      ...given({ constraint: id }),
    };
  }

  capacity(resource: Resource, needed: ReadonlyMap<string, string>): void {
    const limited = this.#cluster().properties.placement !== "default";
    this.note(resource, (part, node) => (limited ? capacityReason(part, node, needed) : kindReason(part, node)));
  }

  because(resource: Resource, code: string, text: string, about: Partial<Reason> = {}): void {
    this.note(resource, () => ({ ...about, code, text }));
  }

  locked(resource: Resource, node: Node, until: number | undefined): void {
    const seconds = until === undefined ? undefined : until - this.#cluster().now;
    const ends = seconds === undefined ? "" : `, for ${formatRoughDuration(seconds)} more`;
    this.note(resource, () => ({
      code: "shutdown-lock",
      text: `it waits for ${node.name}, which was shut down cleanly (shutdown-lock)${ends}`,
      option: "shutdown-lock",
      node: node.name,
      ...given({ expiresInSeconds: seconds }),
    }));
  }

  stopped(resource: Resource): void {
    this.note(resource, () => {
      const requested = targetRoleReason(this.#cluster(), resource) ?? failureReason(this.#cluster(), resource);
      const behind = resource.remoteConnection ? findNode(this.#cluster(), resource.id) : undefined;
      const away = behind?.shutdown ? nodeReason(this.#cluster(), behind) : undefined;
      return requested ?? away ?? { code: "stopped", text: "it is to be stopped", resource: resource.id };
    });
  }

  chose(resource: Resource, nodes: readonly Node[], preferred: Node | undefined): void {
    const { allowed } = resource;
    const scores = allowed.scores.slice();
    const chosen = resource.assigned;
    const tie = chosen === undefined ? undefined : this.#tie(resource, nodes, chosen, preferred);
    this.choices.set(resource, { node: chosen, scores, ...given({ tie }) });
  }

  #tie(resource: Resource, nodes: readonly Node[], chosen: Node, preferred: Node | undefined): Reason | undefined {
    const score = scoreOf(resource.allowed, chosen);
    const equal = nodes.filter((node) => usableIn(resource.allowed, node) && scoreOf(resource.allowed, node) === score);
    const others = equal.filter((node) => node !== chosen).map((node) => node.name);
    if (others.length === 0) return undefined;
    const [code, why] = this.#tieBreaker(resource, equal, chosen, preferred);
    return { code, text: `${others.join(" and ")} would do as well, but ${why}`, node: chosen.name };
  }

  #tieBreaker(
    resource: Resource,
    equal: readonly Node[],
    chosen: Node,
    preferred: Node | undefined,
  ): readonly [code: string, why: string] {
    const current = currentNode(resource);
    if (chosen === preferred && chosen === current) return ["tie-preferred", "it stays where it is"];
    if (chosen === current) return ["tie-current", `it is on ${chosen.name} already`];
    if (chosen === preferred) return ["tie-preferred", `it is meant for ${chosen.name}`];
    const { placement } = this.#cluster().properties;
    const others = equal.filter((node) => node !== chosen);
    if (placement === "minimal") return ["tie-name", `${chosen.name} comes first by its name`];
    const whole = { ...chosen, utilization: new Map(chosen.utilization) };
    releaseCapacity(whole.utilization, resource);
    if (placement === "balanced" && others.every((node) => compareCapacities(whole, node) < 0)) {
      return ["tie-capacity", `${chosen.name} has more capacity left (placement-strategy balanced)`];
    }
    // The count already includes this resource.
    const count = chosen.assignedCount - 1;
    const fewest = others.some((node) => node.assignedCount > count);
    return fewest
      ? ["tie-count", `${chosen.name} has fewer resources`]
      : ["tie-name", `${chosen.name} comes first by its name`];
  }

  placed(resource: Resource, code: string, text: string): void {
    const tie = { code, text };
    this.choices.set(resource, { node: resource.assigned, scores: resource.allowed.scores.slice(), tie });
  }

  promotionScores(instance: Resource): void {
    this.note(instance, (_resource, node) => promotionScoreReason(instance, node));
  }

  promotionLocation(instance: Resource, location: Location, node: Node, score: number): void {
    this.#promotionSteps(instance).push(locationReason(this.#cluster(), location, node, score));
  }

  promotionColocation(instance: Resource, colocation: Colocation, before: number): void {
    const reason = colocationReason(this.#cluster(), colocation);
    this.#promotionSteps(instance).push({
      ...reason,
      score: instance.priority < before ? -INFINITY : colocation.score,
    });
  }

  promotionTicket(clone: Resource, constraint: TicketConstraint): void {
    for (const child of clone.children) {
      this.#promotionSteps(child).push({ ...ticketReason(constraint), score: -INFINITY });
    }
  }

  #promotionSteps(instance: Resource): Reason[] {
    const steps = this.#promotionReasons.get(instance) ?? [];
    this.#promotionReasons.set(instance, steps);
    return steps;
  }

  promotion(instance: Resource, chosen: boolean, room: boolean, frozen: boolean): void {
    const steps = this.#promotionSteps(instance);
    const reason = promotionReason(this.#cluster(), instance, steps, { chosen, room, frozen });
    this.promotions.set(instance, reason);
  }

  nodeMaxReached(instance: Resource, perNode: number): void {
    this.note(instance, (_resource, node) => {
      const parent = instance.parent ?? instance;
      if (nodeUsable(node) && scoreOf(parent.allowed, node) >= 0) {
        return nodeMaxReason(parent.id, perNode, node);
      }
      const outer = this.contributions.get(parent)?.findLast((entry) => entry.node === node && entry.after < 0);
      if (outer === undefined && node.remoteKind) return kindReason(parent, node);
      return outer?.reason ?? { code: "clone-banned", text: `${parent.id} may not use ${node.name}`, node: node.name };
    });
  }

  cloneMaxReached(instance: Resource, total: number): void {
    const parent = instance.parent ?? topResource(instance);
    const element = metaElement(this.#cluster(), parent, "clone-max");
    const text = `${parent.id} has all of its ${total} instances already (clone-max)${idText(element)}`;
    const about = { resource: parent.configId, option: "clone-max" };
    this.because(instance, "clone-max", text, element === undefined ? about : { ...about, element });
  }
}

export interface RecordedCluster extends Cluster {
  readonly explain: Recorder | undefined;
}
