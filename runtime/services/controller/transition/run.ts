// A transition on its way: which actions of the graph may start now, which are under way, what is done.
//
// An action may start when everything before it is confirmed. Pseudo actions only order others, so they are confirmed at once.
// Among those that may start, the higher priority is first, then the lower number, so the same graph is walked the same way everywhere.

import { INFINITY } from "../../../model/values/score.ts";
import type { GraphAction, Synapse, TransitionGraph } from "../../transition.ts";
import { isProbe } from "./operations.ts";
import { ReadySteps } from "./ready-steps.ts";

class Step {
  readonly synapse: Synapse;
  /** Inputs that are not confirmed yet. */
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

function addTo<Key>(lists: Map<Key, Step[]>, key: Key, step: Step): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [step]);
  else list.push(step);
}

/** Walks one transition graph. */
export class TransitionRun {
  readonly graph: TransitionGraph;
  readonly number: number;
  readonly reason: string;
  readonly #steps = new Map<number, Step>();
  readonly #dependents = new Map<number, Step[]>();
  /** Filled when it is first needed. */
  readonly #ofResources = new Map<string | undefined, Step[]>();
  /** Ready to start. Those of the cluster itself, such as fences, are in a list of their own besides. */
  readonly #ready = new ReadySteps<Step>();
  readonly #readyOfCluster = new ReadySteps<Step>();
  /** Pseudo actions that are ready: they are confirmed at once. */
  readonly #pseudo = new ReadySteps<Step>();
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
        // What is not in the graph needs not be done.
        if (!this.#steps.has(input)) continue;
        step.missing += 1;
        addTo(this.#dependents, input, step);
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

  /** Nothing is under way and nothing can start. */
  get isOver(): boolean {
    return this.#startedCount === 0 && this.#ready.size === 0;
  }

  /** Everything was done. */
  get isComplete(): boolean {
    return this.#confirmedCount === this.#steps.size;
  }

  action(id: number): GraphAction | undefined {
    return this.#steps.get(id)?.synapse.action;
  }

  /** How far one action is. */
  stateOf(id: number): Step["state"] | undefined {
    return this.#steps.get(id)?.state;
  }

  hasBegun(id: number): boolean {
    const state = this.stateOf(id);
    return state === "started" || state === "confirmed" || state === "failed";
  }

  /** Nothing stands before the action, and it has no result yet. */
  isOpen(id: number): boolean {
    const state = this.#steps.get(id)?.state;
    return state === "ready" || state === "started";
  }

  /** A probe of the node has no result yet: something may be found there. */
  isBusyOn(nodeId: string): boolean {
    for (const { state, synapse } of this.#steps.values()) {
      const { action } = synapse;
      if (state === "confirmed" || state === "failed" || !isProbe(action)) continue;
      if ((action.routerNode ?? action.nodeId) === nodeId) return true;
    }
    return false;
  }

  /** What may start now, best first. Take it with `start`, also while this goes on, or leave it for later. */
  *candidates(): Generator<GraphAction> {
    for (const { synapse } of this.#ready) yield synapse.action;
  }

  /** Those of one resource. */
  *candidatesOf(resource: string): Generator<GraphAction> {
    if (this.#ofResources.size === 0) {
      for (const step of this.#steps.values()) addTo(this.#ofResources, step.synapse.action.primitive?.id, step);
    }
    for (const step of this.#ofResources.get(resource) ?? []) if (step.isReady) yield step.synapse.action;
  }

  /** Nodes whose fence may start now. */
  get fenceTargets(): readonly string[] {
    const fences = [...this.#readyOfCluster].filter(({ synapse }) => synapse.action.operation === "stonith");
    return fences.map(({ synapse }) => synapse.action.node ?? "");
  }

  /** Of those, what the cluster itself does: fences, for example. */
  *clusterCandidates(): Generator<GraphAction> {
    for (const { synapse } of this.#readyOfCluster) yield synapse.action;
  }

  /** The action is under way from now on. */
  start(id: number): void {
    const step = this.#steps.get(id);
    if (step?.state !== "ready") return;
    this.#unready(step, "started");
    this.#startedCount += 1;
  }

  /** The action has had the result that was wanted. */
  confirm(id: number): void {
    const step = this.#steps.get(id);
    if (step === undefined || !this.#leave(step)) return;
    this.#complete(step);
    this.#settlePseudo();
  }

  /** The action has failed: what depends on it does not happen, unless it may fail. */
  fail(id: number): void {
    const step = this.#steps.get(id);
    if (step === undefined || !this.#leave(step)) return;
    if (step.synapse.action.attributes["CRM_meta_can_fail"] === "true") {
      this.#complete(step);
      this.#settlePseudo();
    } else {
      step.state = "failed";
    }
  }

  /** Another plan counts from now on. What is under way ends, and who was told before is told after; nothing else begins. */
  giveUp(): void {
    for (const step of this.#steps.values()) {
      if (step.state !== "waiting" && step.state !== "ready") continue;
      const { action, priority } = step.synapse;
      const isOwed = priority >= INFINITY && (action.kind === "pseudo" || action.operation === "notify");
      if (!isOwed && this.#leave(step)) step.state = "failed";
    }
  }

  #leave(step: Step): boolean {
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

  /** Each round confirms an action, so the graph's size bounds the loop. */
  #settlePseudo(): void {
    for (let step = this.#pseudo.first; step !== undefined; step = this.#pseudo.first) {
      this.#complete(step);
      this.#pseudo.took();
    }
  }
}
