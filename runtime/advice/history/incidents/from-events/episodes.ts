// Sorts the events of all nodes (evidence.ts) into episodes, from which incidents.ts makes incidents. An episode has a
// first fault, the faults that followed before the cluster was idle again, and the cluster's reaction.
//
// Most events come from the coordinator. Its `recovery` events say which resources went down and came back, and when it
// had nothing more to do. They are unavailable if that node is down now, or ran an earlier release.

import { baseId } from "../../../../model/cib/resources.ts";
import type { RecoveryCode } from "../../../../model/records/availability/recovery-codes.ts";
import { OPERATIONS } from "../parts.ts";
import type { AffectedResource, Fault, Step } from "../types.ts";
import type { Evidence } from "./evidence.ts";

/** A fault this soon after a recovery belongs to it. It also keeps ids unique, which have whole seconds. */
const RELAPSE_MS = 2_000;
/** An episode whose `recovery-ended` event is unavailable ends after this time without events. */
const QUIET_MS = 30_000;
/** The same while an operation or a fence is outstanding: longer than any usual timeout. */
const PENDING_QUIET_MS = 3_600_000;

/** The causes of a fence that only say how the node was lost. */
const LOSS_CAUSES: ReadonlySet<string> = new Set(["silent", "unreachable", "restarted", "node-lost"]);

export type OpenStep = { -readonly [Key in keyof Step]: Step[Key] };

/** The absence of one node, from its loss or fence until its return. */
export interface Loss {
  readonly node: string;
  readonly episode: Episode;
  /** The earliest time at which its resources may have ended. */
  sinceMs: number;
  /** When it left the view. */
  departedMs?: number;
  /** The latest attempt. */
  fence?: OpenStep;
  state: "lost" | "off" | "back";
  /** When it was confirmed off. */
  offMs?: number;
  /** An operator asked for its fence. */
  isRequested?: boolean;
  /** The coordinator's list of the resources that the loss took down is available. */
  isAssessed: boolean;
}

export interface Outage {
  readonly resource: string;
  readonly role: AffectedResource["role"];
  readonly episode: Episode;
  readonly node: string | undefined;
  since: { readonly sinceMs: number };
  /** Set if the outage is inferred from the loss of its node. */
  loss: Loss | undefined;
  /** It began at an unknown time before `since`. */
  readonly isPartial?: boolean;
  /** A coordinator whose events are unavailable may have ended it. */
  isDoubtful?: boolean;
  end?: { readonly outcome: "recovered" | "disabled" | "unknown"; readonly atMs: number; readonly node?: string };
}

export interface Episode {
  readonly faults: Fault[];
  readonly steps: OpenStep[];
  readonly losses: Loss[];
  readonly outages: Outage[];
  /** Operations without a result, by their title. */
  readonly pending: Map<string, OpenStep>;
  noQuorum?: OpenStep | undefined;
  lastMs: number;
  /** The coordinator had nothing more to do. */
  isIdle: boolean;
  /** The coordinator's `recovery` events are available. */
  isRecorded: boolean;
  /** For a time, the coordinator was a node whose events are unavailable. */
  hasGap?: boolean;
}

/** `needPrimary`: the resources that serve only while an instance is promoted. */
export function episodesOf(evidence: readonly Evidence[], needPrimary: ReadonlySet<string>): readonly Episode[] {
  const sorter = new Sorter(new Set(evidence.map(({ by }) => by)), needPrimary);
  for (const event of evidence) sorter.add(event);
  return sorter.episodes;
}

/** Whether the coordinator may still have been working on the episode at that time. */
export function isReacting({ isIdle, lastMs, pending }: Episode, epochMs: number): boolean {
  return !isIdle && epochMs - lastMs < (pending.size > 0 ? PENDING_QUIET_MS : QUIET_MS);
}

export function awaitsFence({ state, fence }: Loss): boolean {
  return state === "lost" && fence !== undefined;
}

function finish(step: OpenStep | undefined, outcome: Step["outcome"], epochMs: number): void {
  if (step?.outcome !== "pending") return;
  step.outcome = outcome;
  if (outcome !== "unknown") step.durationMs = Math.max(0, epochMs - step.startEpochMs);
}

/** Reopens the step that a result belongs to, if the other side of a partition has given up on its end. */
function resumed({ steps }: Episode, title: string): OpenStep | undefined {
  const step = steps.findLast((candidate) => candidate.title === title);
  if (step?.outcome !== "unknown") return undefined;
  step.outcome = "pending";
  return step;
}

class Sorter {
  readonly episodes: Episode[] = [];
  /** The latest loss of each node. */
  readonly #losses = new Map<string, Loss>();
  /** The outages without an end, by resource. */
  readonly #outages = new Map<string, Outage>();
  /** A loss of quorum because nodes have left cleanly. It counts as a fault only if a resource stops for it. */
  #quorumLoss: Evidence | undefined;

  /** The nodes whose events are available. */
  readonly #recorders: ReadonlySet<string>;
  readonly #needPrimary: ReadonlySet<string>;

  constructor(recorders: ReadonlySet<string>, needPrimary: ReadonlySet<string>) {
    this.#recorders = recorders;
    this.#needPrimary = needPrimary;
  }

  add(event: Evidence): void {
    const { kind, code, node } = event;
    if (kind === "standing" && code !== "no-quorum" && node !== undefined && !this.#recorders.has(node))
      this.#gap(event);
    if (kind === "recovery") this.#recovery(event);
    else if (node === undefined) return;
    else if (kind === "operation") this.#operation(event, node);
    else if (kind === "standing") this.#quorum(event);
    else if (code === "departed" && event.severity !== "info") this.#departed(event, node);
    else if (code === "fence-begins" && event.severity !== "info") this.#fenceBegins(event, node);
    else if (code === "fenced" || code === "fence-failed") this.#fenceEnds(event, node);
    else if (code === "node-online" || code === "node-restarted") this.#returned(node, event.epochMs);
  }

  /** Handles a new coordinator whose events are unavailable: what is under way may end without a record. */
  #gap({ epochMs, by }: Evidence): void {
    for (const outage of this.#outages.values()) outage.isDoubtful = true;
    for (const episode of this.episodes.filter((other) => isReacting(other, epochMs))) {
      for (const step of episode.pending.values()) finish(step, "unknown", epochMs);
      episode.pending.clear();
      episode.hasGap = true;
    }
    // The return of the fenced node is the best sign left that the reaction is over.
    const { state, episode } = this.#losses.get(by) ?? {};
    if (state === "off" && episode?.losses.every((loss) => loss.state !== "lost")) episode.isIdle = true;
  }

  /** The open outage of a resource that a new event is about. A doubtful one is not continued. */
  #outageOf(resource: string, atMs: number): Outage | undefined {
    if (this.#outages.get(resource)?.isDoubtful) this.#end(resource, { outcome: "unknown", atMs });
    return this.#outages.get(resource);
  }

  /** The episode that a fault at this time belongs to. */
  #current(epochMs: number): Episode | undefined {
    const last = this.episodes.at(-1);
    if (last === undefined) return undefined;
    const isBlocked =
      last.noQuorum !== undefined || (last.losses.some(awaitsFence) && epochMs - last.lastMs < PENDING_QUIET_MS);
    return isBlocked || isReacting(last, epochMs) || epochMs - last.lastMs < RELAPSE_MS ? last : undefined;
  }

  #fault(fault: Fault, known?: Episode): Episode {
    let episode = known ?? this.#current(fault.epochMs);
    if (episode === undefined) {
      const lists = { faults: [], steps: [], losses: [], outages: [], pending: new Map() };
      episode = { ...lists, lastMs: fault.epochMs, isIdle: false, isRecorded: false };
      this.episodes.push(episode);
    }
    episode.faults.push(fault);
    episode.lastMs = fault.epochMs;
    episode.isIdle = false;
    return episode;
  }

  #lose(node: string, fault: Fault): Loss {
    this.#returned(node, fault.epochMs);
    const episode = this.#fault(fault);
    const loss: Loss = { node, episode, sinceMs: fault.epochMs, state: "lost", isAssessed: false };
    episode.losses.push(loss);
    this.#losses.set(node, loss);
    return loss;
  }

  /** Handles a node that has left the view uncleanly. It is a new loss, unless it belongs to one that is on record. */
  #departed({ epochMs, durationMs: silenceMs, text }: Evidence, node: string): void {
    const heardMs = epochMs - Math.round(silenceMs ?? 0);
    let loss = this.#losses.get(node);
    const quietMs = loss?.state === "lost" ? PENDING_QUIET_MS : QUIET_MS;
    if (loss !== undefined && loss.departedMs === undefined && epochMs - loss.episode.lastMs < quietMs) {
      // The fence came first, and is the reason for the departure.
      if (silenceMs !== undefined) loss.sinceMs = Math.max(loss.sinceMs, heardMs);
    } else if (loss?.offMs !== undefined && silenceMs !== undefined && heardMs <= loss.offMs) {
      // The node had restarted and joined again while its fence was failing. The fence has now ended that run.
      loss.episode.lastMs = epochMs;
    } else if (loss?.state === "lost" && heardMs < Math.min(epochMs, loss.departedMs ?? 0)) {
      // Another side of the same partition has recorded this loss.
      return;
    } else {
      loss = this.#lose(node, { kind: "node-lost", epochMs, title: `${node} was lost`, text, node });
      loss.sinceMs = heardMs;
      const step = { kind: "detection", title: `Detect the loss of ${node}`, node, outcome: "done" } as const;
      if (heardMs < epochMs) loss.episode.steps.push({ ...step, startEpochMs: heardMs, durationMs: epochMs - heardMs });
    }

    loss.departedMs = epochMs;
    for (const { pending } of this.episodes) {
      for (const [title, step] of pending) {
        if (step.node !== node) continue;
        finish(step, "unknown", epochMs);
        pending.delete(title);
      }
    }
  }

  #fenceBegins({ epochMs, text, cause }: Evidence, node: string): void {
    const reason = cause === undefined ? text : `The fence of ${node} began because ${cause.text}`;
    const fault = { kind: "node-fenced", epochMs, title: `${node} had to be fenced`, text: reason, node } as const;
    const known = this.#losses.get(node);
    const loss = known?.state === "lost" ? known : this.#lose(node, fault);
    const { faults, steps } = loss.episode;
    // A node that ends itself, or a coordinator that gets itself fenced, looks lost to the others.
    const at = faults.findLastIndex((other) => other.kind === "node-lost" && other.node === node);
    const lost = loss.departedMs === undefined ? undefined : faults[at];
    if (lost !== undefined && cause !== undefined && !LOSS_CAUSES.has(cause.code))
      faults[at] = { ...fault, epochMs: lost.epochMs };
    loss.isRequested = cause?.code === "operator";
    finish(loss.fence, "unknown", epochMs);
    loss.fence = { kind: "fence", title: `Fence ${node}`, node, startEpochMs: epochMs, outcome: "pending" };
    steps.push(loss.fence);
    loss.episode.lastMs = epochMs;
  }

  #fenceEnds({ code, epochMs, text }: Evidence, node: string): void {
    const loss = this.#losses.get(node);
    if (loss?.state !== "lost") return;
    const { episode, fence } = loss;
    if (code === "fence-failed") {
      // Without a pending fence, the event is about a failure to power the node on.
      if (fence?.outcome !== "pending") return;
      finish(fence, "failed", epochMs);
      episode.lastMs = epochMs;
      if (!episode.faults.some((fault) => fault.kind === "fence-failed" && fault.node === node))
        episode.faults.push({ kind: "fence-failed", epochMs, title: `Fencing of ${node} failed`, text, node });
      // An operator's request is not retried, and the member goes on.
      if (loss.departedMs === undefined && loss.isRequested) this.#returned(node, epochMs);
      return;
    }
    const confirmed = { kind: "fence", title: `Confirm that ${node} is off`, node, outcome: "done" } as const;
    if (fence?.outcome === "pending") finish(fence, "done", epochMs);
    else episode.steps.push({ ...confirmed, startEpochMs: epochMs, durationMs: 0 });
    loss.state = "off";
    loss.offMs = epochMs;
    episode.lastMs = epochMs;
    episode.isIdle = false;
  }

  #returned(node: string, epochMs: number): void {
    const loss = this.#losses.get(node);
    if (loss === undefined) return;
    finish(loss.fence, "unknown", epochMs);
    if (loss.state === "lost") loss.state = "back";
    this.#losses.delete(node);
  }

  /** Handles a change of quorum. Its loss is a fault at once if it follows the loss of a node; see `#quorumLoss`. */
  #quorum(event: Evidence): void {
    const { code, epochMs, by } = event;
    const last = this.episodes.at(-1);
    if (code !== "no-quorum") {
      this.#quorumLoss = undefined;
      // No side had the quorum to fence it, and the partition has healed.
      const loss = this.#losses.get(by);
      if (loss?.fence === undefined && loss?.episode.faults.some(({ kind }) => kind === "quorum-lost"))
        this.#returned(by, epochMs);
      if (last?.noQuorum === undefined) return;
      finish(last.noQuorum, "done", epochMs);
      last.noQuorum = undefined;
      last.lastMs = epochMs;
    } else if (last?.noQuorum === undefined) {
      const isByLoss = last?.losses.some(({ state }) => state === "lost") === true && isReacting(last, epochMs);
      if (isByLoss) this.#loseQuorum(event);
      else this.#quorumLoss ??= event;
    }
  }

  #loseQuorum({ epochMs, by }: Evidence): Episode {
    const text = `The partition of ${by} had too few votes. Nothing is started without quorum`;
    this.#quorumLoss = undefined;
    const episode = this.#fault({ kind: "quorum-lost", epochMs, title: "Quorum was lost", text });
    episode.noQuorum = { kind: "no-quorum", title: "Wait for quorum", startEpochMs: epochMs, outcome: "pending" };
    episode.steps.push(episode.noQuorum);
    return episode;
  }

  /**
   * Records the start or the result of an operation as a step. It belongs to the episode that awaits its result, else
   * to that of its resource's outage, else to the latest episode if that is still open. An operation outside any
   * episode is ignored, unless it has failed. A successful start or promotion ends the outage of its resource.
   */
  #operation({ code, epochMs, resource, durationMs = 0, severity, text, by }: Evidence, node: string): void {
    const [, operation = "", result] = /^(.*?)(?:-(done|failed))?$/.exec(code) ?? [];
    const [kind, verb] = OPERATIONS.get(operation) ?? [];
    // Probes have the severity `info`.
    if (kind === undefined || resource === undefined || (kind === "detection" && severity === "info")) return;

    const outage = this.#outageOf(resource, epochMs);
    const title = `${verb} ${resource} on ${node}`;
    const isAwaited = (candidate: Episode): boolean => result !== undefined && candidate.pending.has(title);
    const isOpen = (last: Episode): boolean => isReacting(last, epochMs) || last.noQuorum !== undefined;
    let episode = this.episodes.findLast(isAwaited) ?? outage?.episode ?? this.episodes.slice(-1).find(isOpen);
    if (result === "failed") {
      const failure = `${kind === "migrate" ? "Migration" : kind === "promote" ? "Promotion" : verb} of ${resource} failed on ${node}`;
      const fault = { kind: "operation-failed", epochMs, title: failure, text, node, resource } as const;
      episode = this.#fault(fault, outage?.episode ?? this.episodes.findLast(isAwaited));
    }
    if (episode === undefined) return;

    const ends = kind === (outage?.role === "promoted" ? "demote" : "stop");
    // A stop that no failure explains: the resource of a lost node ran again without a recorded start.
    if (ends && outage?.loss !== undefined && !isOpen(episode)) {
      this.#end(resource, { outcome: "unknown", atMs: epochMs });
      return;
    }

    const begun = episode.pending.get(title) ?? (result === undefined ? undefined : resumed(episode, title));
    const startEpochMs = result === undefined ? epochMs : epochMs - Math.round(durationMs);
    const step: OpenStep = begun ?? { kind, title, node, resource, startEpochMs, outcome: "pending" };
    if (begun === undefined) episode.steps.push(step);
    episode.lastMs = epochMs;
    if (result === undefined) return void episode.pending.set(title, step);

    episode.pending.delete(title);
    finish(step, result === "done" ? "done" : "failed", epochMs);
    // The node was only cut off, and ran the resource until it stopped it for lack of quorum.
    if (ends && outage?.loss?.node === by && node === by && episode.noQuorum !== undefined) {
      outage.since = { sinceMs: step.startEpochMs };
      outage.loss = undefined;
    }

    const restores = outage?.role === "promoted" ? ["promote"] : ["start", "migrate_from"];
    if (result === "done" && restores.includes(operation))
      this.#end(resource, { outcome: "recovered", atMs: epochMs, node });
  }

  #recovery(event: Evidence): void {
    const { epochMs: atMs, resource, resources = resource === undefined ? [] : [resource] } = event;
    const is = (code: RecoveryCode): boolean => event.code === code;
    if (is("resources-down")) this.#down(event, resources, "started");
    else if (is("promoted-down")) this.#down(event, resources, "promoted");
    else if (is("resources-restored")) for (const id of resources) this.#restored(event, id);
    else if (is("resources-found")) for (const id of resources) this.#end(id, { outcome: "unknown", atMs });
    else if (is("resources-disabled")) for (const id of resources) this.#end(id, { outcome: "disabled", atMs });
    else if (is("recovery-ended")) {
      for (const episode of this.episodes.filter((one) => isReacting(one, atMs) || one.losses.some(awaitsFence))) {
        for (const step of episode.pending.values()) finish(step, "unknown", atMs);
        episode.pending.clear();
        episode.isIdle = true;
        episode.isRecorded = true;
      }
    }
  }

  /**
   * Begins the outages of these resources. After a failed operation, the event says how long ago they began. After the
   * loss of a node it does not: they began with the loss.
   */
  #down({ epochMs, node, durationMs }: Evidence, resources: readonly string[], lostRole: Outage["role"]): void {
    const loss = durationMs === undefined ? this.#losses.get(node ?? "") : undefined;
    // The event is about a later loss of that node, whose own events follow.
    if (loss?.state === "off" && loss.episode.isIdle && epochMs - loss.episode.lastMs >= RELAPSE_MS) return;
    const episode =
      loss?.episode ??
      (this.#quorumLoss !== undefined && resources.length > 0
        ? this.#loseQuorum(this.#quorumLoss)
        : this.#current(epochMs));
    if (episode === undefined) return;
    episode.isRecorded = true;
    if (loss !== undefined) loss.isAssessed = true;
    const since = loss ?? { sinceMs: epochMs - Math.round(durationMs ?? 0) };
    for (const resource of resources) {
      const known = this.#outageOf(resource, epochMs);
      // A new coordinator repeats what the last one has recorded, and the loss of a replica does not end an outage.
      const hasServed = loss !== undefined && (known?.role === lostRole || lostRole === "promoted");
      if (known !== undefined && (known.episode === episode || !hasServed)) continue;

      this.#end(resource, { outcome: "unknown", atMs: epochMs });
      const role = this.#needPrimary.has(baseId(resource)) ? "promoted" : lostRole;
      this.#begin({ resource, role, episode, node, since, loss });
    }
  }

  /**
   * Records an outage of which only the end is known, because it began under an earlier coordinator. Only the part
   * since the first known step counts.
   */
  #restored({ epochMs, node }: Evidence, resource: string): void {
    const episode = this.#current(epochMs);
    if (episode === undefined || node === undefined || this.#outages.get(resource)?.role === "promoted") return;
    const isKnown = (one: Outage): boolean =>
      one.resource === resource &&
      (one.episode === episode || (one.end?.outcome === "recovered" && one.end.atMs === epochMs));
    if (this.episodes.some(({ outages }) => outages.some(isKnown))) return;
    const steps = episode.steps.filter((step) => step.resource === resource);
    const isPromotion = steps.at(-1)?.kind === "promote";
    const role = isPromotion || this.#needPrimary.has(baseId(resource)) ? "promoted" : "started";
    const since = { sinceMs: Math.min(epochMs, ...steps.map(({ startEpochMs }) => startEpochMs)) };

    this.#begin({ resource, role, episode, node: undefined, since, loss: undefined, isPartial: true });
    if (isPromotion || role === "started") this.#end(resource, { outcome: "recovered", atMs: epochMs, node });
  }

  #begin(outage: Outage): void {
    outage.episode.outages.push(outage);
    this.#outages.set(outage.resource, outage);
  }

  #end(resource: string, end: NonNullable<Outage["end"]>): void {
    const outage = this.#outages.get(resource);
    if (outage !== undefined) outage.end = end;
    this.#outages.delete(resource);
  }
}
