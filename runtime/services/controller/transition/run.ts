// Execution state of one transition graph.
//
// An action is ready when all its inputs are confirmed; pseudo actions are confirmed at once. Ready actions are ordered
// by priority, then id. ../README.md has the terms. Pre- and post-notifications tell the instances of a clone of an
// action, before and after it.

import { append } from "../../../kernel/objects.ts";
import { INFINITY } from "../../../model/values/score.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import { fenceActionOf } from "../fencing/fence-order.ts";
import { isProbe } from "./operations.ts";
import { ReadySteps } from "./ready-steps.ts";

class Step {
  readonly synapse: Synapse;
  /** The number of unconfirmed inputs. */
  missing = 0;
  state: "waiting" | "ready" | "started" | "confirmed" | "failed" = "waiting";
  readonly priority: number;
  readonly id: number;

  constructor(synapse: Synapse) {
    this.synapse = synapse;
    this.priority = synapse.priority;
    this.id = synapse.action.id;
  }

  get isReady(): boolean {
    return this.state === "ready";
  }
}

function isFence({ kind, operation }: GraphAction): boolean {
  return kind === "cluster" && operation === "stonith";
}

/** Whether an action that waits for a fence is a stop or demotion that the fence itself performs. */
function isImpliedByFence({ kind, operation }: GraphAction): boolean {
  return kind === "pseudo" && (operation === "stop" || operation === "demote");
}

function changesNothing({ kind, operation }: GraphAction): boolean {
  return kind === "pseudo" || operation === "notify";
}

export class TransitionRun {
  readonly graph: TransitionGraph;
  readonly number: number;
  readonly reason: string;
  readonly #steps = new Map<number, Step>();
  readonly #dependents = new Map<number, Step[]>();
  /** The steps of each resource. Built on first use. */
  readonly #ofResources = new Map<string | undefined, Step[]>();
  /** Cluster actions, such as fences, are also in a list of their own. */
  readonly #ready = new ReadySteps<Step>();
  readonly #readyOfCluster = new ReadySteps<Step>();
  readonly #pseudo = new ReadySteps<Step>();
  /** Failed actions whose post-notifications wait for the abort. */
  readonly #unnotified: Step[] = [];
  /** Confirmed pseudo actions on whole nodes, which the status has yet to record. */
  readonly #unrecorded: GraphAction[] = [];
  #isAborted = false;
  #confirmedCount = 0;
  #startedCount = 0;

  constructor(graph: TransitionGraph, number: number, reason: string) {
    this.graph = graph;
    this.number = number;
    this.reason = reason;
    for (const synapse of graph.synapses) {
      this.#steps.set(synapse.action.id, new Step(synapse));
    }
    for (const step of this.#steps.values()) {
      for (const input of new Set(step.synapse.inputs)) {
        // Inputs that are not in the graph count as confirmed.
        if (!this.#steps.has(input)) continue;
        step.missing += 1;
        append(this.#dependents, input, step);
      }
    }
    for (const step of this.#steps.values()) if (step.missing === 0) this.#makeReady(step);
    this.#settlePseudo();
  }

  get size(): number {
    return this.#steps.size;
  }

  get confirmed(): number {
    return this.#confirmedCount;
  }

  /** Nothing is running and nothing can start. */
  get isOver(): boolean {
    return this.#startedCount === 0 && this.#ready.size === 0;
  }

  action(id: number): GraphAction | undefined {
    return this.#steps.get(id)?.synapse.action;
  }

  stateOf(id: number): Step["state"] | undefined {
    return this.#steps.get(id)?.state;
  }

  hasBegun(id: number): boolean {
    const state = this.stateOf(id);
    return state === "started" || state === "confirmed" || state === "failed";
  }

  /** True if an action waits for `first`, directly or through others. */
  dependsOn(id: number, first: number): boolean {
    // The iteration includes what it adds.
    const found = new Set([first]);
    for (const one of found) for (const { synapse } of this.#dependents.get(one) ?? []) found.add(synapse.action.id);
    return found.has(id);
  }

  /** True if an action that can still start waits for this one. */
  isAwaited(id: number): boolean {
    return this.#dependents.get(id)?.some(({ state }) => state === "waiting") === true;
  }

  /** Whether the action is ready or running. */
  isOpen(id: number): boolean {
    const state = this.#steps.get(id)?.state;
    return state === "ready" || state === "started";
  }

  /** True if a probe of the node has no result yet. */
  awaitsProbeOn(nodeId: string): boolean {
    for (const { state, synapse } of this.#steps.values()) {
      const { action } = synapse;
      if (state === "confirmed" || state === "failed" || !isProbe(action)) continue;
      if (action.nodeId === nodeId) return true;
    }
    return false;
  }

  /** The ready actions, in order. `start` may be called during iteration. */
  *candidates(): Generator<GraphAction> {
    for (const { synapse } of this.#ready) yield synapse.action;
  }

  *candidatesOf(resource: string): Generator<GraphAction> {
    if (this.#ofResources.size === 0) {
      for (const step of this.#steps.values()) append(this.#ofResources, step.synapse.action.primitive?.id, step);
    }
    for (const step of this.#ofResources.get(resource) ?? []) if (step.isReady) yield step.synapse.action;
  }

  get fenceTargets(): readonly string[] {
    const fences = [...this.#readyOfCluster].filter(({ synapse }) => isFence(synapse.action));
    return fences.map(({ synapse }) => synapse.action.node ?? "");
  }

  *clusterCandidates(): Generator<GraphAction> {
    for (const { synapse } of this.#readyOfCluster) yield synapse.action;
  }

  takeUnrecorded(): GraphAction[] {
    return this.#unrecorded.splice(0);
  }

  start(id: number): void {
    const step = this.#steps.get(id);
    if (step?.state !== "ready") return;
    this.#unready(step, "started");
    this.#startedCount += 1;
  }

  confirm(id: number): void {
    const step = this.#steps.get(id);
    if (step === undefined || !this.#leaveState(step)) return;
    this.#complete(step);
    this.#settlePseudo();
  }

  /**
   * Fails an action. Its dependents never start, unless it has can_fail. With `isNotified`, its post-notifications are
   * still sent, once the transition is aborted.
   */
  fail(id: number, isNotified = false): void {
    const step = this.#steps.get(id);
    if (step === undefined || !this.#leaveState(step)) return;
    if (step.synapse.action.attributes["CRM_meta_can_fail"] === "true" || (isNotified && this.#isAborted)) {
      this.#complete(step);
      this.#settlePseudo();
    } else {
      step.state = "failed";
      if (isNotified) this.#unnotified.push(step);
    }
  }

  /**
   * Aborts the transition. Running operations finish. Of the remaining actions, only pseudo actions and notifications
   * may still run, and only those that tell a clone's instances what has happened already: the ones with the priority
   * INFINITY, as in Pacemaker, and the ones that lead up to a stop or demotion that a finished fence has implied.
   *
   * The fence of a node that `isOff` counts as done, whoever has done it. The next plan takes over the other fences.
   */
  abort(isOff: (nodeId: string) => boolean): void {
    const implied = this.#leadingToImplied(this.#settleFences(isOff));
    for (const step of this.#steps.values()) {
      if (step.state !== "waiting" && step.state !== "ready") continue;
      const { action, priority } = step.synapse;
      const isOwed = (priority >= INFINITY || implied.has(step)) && changesNothing(action);
      if (!isOwed && this.#leaveState(step)) step.state = "failed";
    }
    this.#isAborted = true;
    for (const step of this.#unnotified.splice(0)) this.#complete(step);
    this.#settlePseudo();
  }

  /** Confirms the fences of nodes that are off, and fails all others. Returns the confirmed ones. */
  #settleFences(isOff: (nodeId: string) => boolean): Step[] {
    const fences = [...this.#steps.values()].filter(({ synapse }) => isFence(synapse.action));
    const powerOffs = fences.filter(({ synapse }) => fenceActionOf(synapse.action) !== "on");
    for (const { id, synapse } of powerOffs) if (isOff(synapse.action.nodeId ?? "")) this.confirm(id);
    for (const { id } of fences) this.fail(id);
    return powerOffs.filter(({ state }) => state === "confirmed");
  }

  /**
   * The stops and demotions that these fences imply, and what leads up to them. They have happened, so no later plan
   * announces them.
   */
  #leadingToImplied(fences: readonly Step[]): Set<Step> {
    const dependents = fences.flatMap(({ id }) => this.#dependents.get(id) ?? []);
    const found = new Set(dependents.filter(({ synapse }) => isImpliedByFence(synapse.action)));
    // The iteration includes what it adds.
    for (const { state, synapse } of found) {
      if (state !== "waiting" || !changesNothing(synapse.action)) continue;
      for (const id of synapse.inputs) {
        const input = this.#steps.get(id);
        if (input !== undefined) found.add(input);
      }
    }
    return found;
  }

  /** Takes a step out of the counts and queues of its state. Returns false if it has ended already. */
  #leaveState(step: Step): boolean {
    if (step.state === "confirmed" || step.state === "failed") return false;
    if (step.state === "started") this.#startedCount -= 1;
    if (step.state === "ready") this.#unready(step, "failed");
    return true;
  }

  #unready(step: Step, state: "started" | "failed"): void {
    step.state = state;
    this.#ready.took();
    if (step.synapse.action.kind === "cluster") this.#readyOfCluster.took();
  }

  #complete(step: Step): void {
    step.state = "confirmed";
    this.#confirmedCount += 1;
    for (const dependent of this.#dependents.get(step.synapse.action.id) ?? []) {
      dependent.missing -= 1;
      if (dependent.missing === 0 && dependent.state === "waiting") this.#makeReady(dependent);
    }
  }

  #makeReady(step: Step): void {
    step.state = "ready";
    const { kind } = step.synapse.action;
    if (kind === "pseudo") {
      this.#pseudo.add(step);
      return;
    }
    this.#ready.add(step);
    if (kind === "cluster") this.#readyOfCluster.add(step);
  }

  /** Confirms the ready pseudo actions, and those that become ready by that. The graph's size bounds the loop. */
  #settlePseudo(): void {
    for (let step = this.#pseudo.first; step !== undefined; step = this.#pseudo.first) {
      this.#complete(step);
      this.#pseudo.took();
      const { action } = step.synapse;
      if (action.operation === "stonith" || action.maintenance !== undefined) this.#unrecorded.push(action);
    }
  }
}
