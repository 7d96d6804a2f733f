// Replays the marks of the availability record (model/records/availability/marks.ts) in the order of their times, and
// sorts them into outages and incidents. A fault, such as a failed operation or a lost node, opens a new incident
// unless it is a consequence of an earlier fault.
//
// A mark is one observation, of something that happened between its `earliestEpochMs` and its `epochMs`. Few marks name
// their cause, so a consequence is recognized by its resource, its node and how soon it follows. A blockage is a time
// in which an instance runs, but does not serve. See "The availability record" in docs/internals/replicated-state.md.

import { instanceKey, type Mark, type MarkOf } from "../../../model/records/availability/marks.ts";
import type { GrowingIncident, RecordedFault } from "../../../model/records/availability/record.ts";
import { incidentId } from "../incidents/ids.ts";
import { type Ending, Outages } from "./outages.ts";

/**
 * Nodes that fall silent within this time have one fault in common, and a resource that fails again so soon has not
 * recovered.
 */
export const SAME_FAULT_MS = 2_000;
/** The longest pause between two steps of one reaction. */
const NEXT_STEP_MS = 5_000;
/** The longest pause while a service is down: a fence or a promotion may take this long before the next step. */
const REACTION_MS = 90_000;

const OPERATION_NAMES: Readonly<Record<string, string>> = {
  start: "Start",
  stop: "Stop",
  promote: "Promotion",
  demote: "Demotion",
  migrate_to: "Migration",
  migrate_from: "Migration",
  monitor: "Monitor",
  reload: "Reload",
  "reload-agent": "Reload",
};

/** The latest absence of a node. */
interface Absence {
  readonly incident: GrowingIncident;
  readonly noticedEpochMs: number;
  /** When it was confirmed off, or came back from a reboot. */
  offEpochMs?: number;
  isOver?: boolean;
}

/** An instance that the cluster restarts, or has started, in reaction to an incident. */
interface Recovery {
  readonly incident: GrowingIncident;
  /** Absent until it serves. */
  readonly startEpochMs?: number;
}

export class Replay {
  readonly outages = new Outages();
  readonly incidents = new Map<string, GrowingIncident>();
  readonly absences = new Map<string, Absence>();
  /** The latest incident in which each resource has failed. */
  readonly #failures = new Map<string, GrowingIncident>();
  /** By the key of the instance. */
  readonly #recoveries = new Map<string, Recovery>();
  /** The newest incident that has taken each service down. */
  readonly #newest = new Map<string, GrowingIncident>();
  /** The order in which the incidents were opened. */
  readonly #ranks = new Map<GrowingIncident | undefined, number>();
  /** For each resource, the latest failure of one that depends on it. */
  readonly #symptoms = new Map<string, MarkOf<"down">>();
  /** The incident in which a rule has moved services off each node, until one of them is back. */
  readonly #evictions = new Map<string, GrowingIncident>();
  /** The resources that each incident has taken down. */
  readonly #affected = new Map<GrowingIncident, Set<string>>();
  /** The resources of `#affected` that have not been found to be back. */
  readonly #unrecovered = new Map<GrowingIncident, Set<string>>();
  /** When each resource last began to serve, and the incident whose outage that ended. */
  readonly #starts = new Map<string, { readonly epochMs: number; readonly incident: GrowingIncident | undefined }>();
  /** The planned stops of enabled services that have not started again yet, as in a move. */
  readonly #moves = new Map<string, MarkOf<"down">>();
  /** The latest incident that began with a primary that ran, but did not serve. */
  #blockage: GrowingIncident | undefined;
  #latest: GrowingIncident | undefined;
  /** Until this time some node is known to have run, and would have recorded a loss. */
  #watchedEpochMs = 0;

  read(mark: Mark): void {
    if (mark.kind === "up") this.#up(mark);
    else if (mark.kind === "down") this.#down(mark);
    else if (mark.kind === "disabled") this.outages.disable(mark);
    else if (mark.kind === "lost") this.#lost(mark);
    else if (mark.kind === "fence") this.#fence(mark);
    else if (mark.kind === "started") this.#started(mark);
    else this.#joined(mark);
  }

  // --- incidents ---

  /** Adds the fault to `known`, or opens an incident. A fault that repeats is listed once. */
  #add(fault: RecordedFault, known: GrowingIncident | undefined): GrowingIncident {
    const id = known?.id ?? this.#newId(fault);
    const incident = this.incidents.get(id) ?? { id, faults: [], lastEpochMs: fault.epochMs, unaccounted: [] };
    if (!this.incidents.has(id)) this.#ranks.set(incident, this.incidents.size);
    this.incidents.set(id, incident);
    if (!incident.faults.some(({ title }) => title === fault.title)) incident.faults.push(fault);
    this.#touch(incident, fault);
    return incident;
  }

  /** An id names a subject and a second. If a fault of another kind has taken that id, the next second is used. */
  #newId(fault: RecordedFault): string {
    for (let epochMs = fault.epochMs; ; epochMs += 1_000) {
      const id = incidentId({ ...fault, epochMs });
      if (this.incidents.get(id)?.faults.some(({ kind }) => kind === fault.kind) ?? true) return id;
    }
  }

  /** Notes that the incident was still going on at this time. */
  #touch(incident: GrowingIncident | undefined, { epochMs }: { readonly epochMs: number }): void {
    if (incident === undefined) return;
    incident.lastEpochMs = Math.max(incident.lastEpochMs, epochMs);
    this.#latest = incident;
  }

  /** Notes that the incident has taken the resource down, and returns the incident's id. */
  #blame(incident: GrowingIncident, resource: string): string {
    for (const resources of [this.#affected, this.#unrecovered])
      resources.set(incident, (resources.get(incident) ?? new Set<string>()).add(resource));
    if (!this.#isSuperseded(incident, resource)) this.#newest.set(resource, incident);
    return incident.id;
  }

  /** Whether a newer incident has taken the service down since. Then this one explains none of its further failures. */
  #isSuperseded(incident: GrowingIncident, resource: string): boolean {
    return (this.#ranks.get(this.#newest.get(resource)) ?? 0) > (this.#ranks.get(incident) ?? 0);
  }

  /** The first of the candidates that can still explain a failure of the service. */
  #firstCurrent(resource: string, candidates: readonly (GrowingIncident | undefined)[]): GrowingIncident | undefined {
    return candidates.find((incident) => incident !== undefined && !this.#isSuperseded(incident, resource));
  }

  #hasOpenOutage(incident: GrowingIncident): boolean {
    const resources = this.#unrecovered.get(incident) ?? new Set<string>();
    for (const resource of resources) {
      if (this.outages.open(resource)?.incident === incident.id) return true;
      resources.delete(resource);
    }
    return false;
  }

  /** The incident to which the cluster was still reacting at that time. */
  #reacting(epochMs: number): GrowingIncident | undefined {
    const latest = this.#latest;
    if (latest === undefined) return undefined;
    const pauseMs = epochMs - latest.lastEpochMs;
    return pauseMs < NEXT_STEP_MS || (pauseMs < REACTION_MS && this.#hasOpenOutage(latest)) ? latest : undefined;
  }

  #openIncident(resource: string): GrowingIncident | undefined {
    return this.incidents.get(this.outages.open(resource)?.incident ?? "");
  }

  // --- resources ---

  #up(mark: MarkOf<"up">): void {
    const outage = this.outages.up(mark);
    const incident = this.incidents.get(outage?.incident ?? "");
    this.#touch(incident, mark);
    this.#moves.delete(mark.resource);
    if (this.#evictionOf(mark.resource, mark.node)) this.#evictions.delete(mark.node);
    if (mark.isFound) return;
    this.#starts.set(mark.resource, { epochMs: mark.epochMs, incident });

    // A start belongs to the incident whose outage it ends. The start of a clone instance may end no outage. Then it
    // belongs to the incident in which that instance has failed.
    const key = instanceKey(mark.resource, mark.node);
    const recovery = this.#recoveries.get(key);
    const cause = outage === undefined && recovery?.startEpochMs === undefined ? recovery?.incident : incident;
    if (cause === undefined) this.#recoveries.delete(key);
    else this.#recoveries.set(key, { incident: cause, startEpochMs: mark.epochMs });
  }

  #down(mark: MarkOf<"down">): void {
    const { resource, node, cause, earliestEpochMs, epochMs } = mark;
    const ending = { lastGoodEpochMs: earliestEpochMs, downEpochMs: epochMs };
    // An instance that is stopped only after its node has returned has run all the time.
    if (cause === "requested" && this.absences.get(node)?.isOver && this.outages.isPresumed(resource, node))
      this.#up({ kind: "up", resource, node, earliestEpochMs, epochMs: earliestEpochMs, isFound: true });

    if (cause === "failed") {
      const incident = this.#failed(mark);
      if (!mark.isDevice) this.outages.down(mark, { ...ending, incident: () => this.#blame(incident, resource) });
      if (mark.guest !== undefined) this.#endServices(mark.guest, epochMs, incident, ending);
      for (const address of mark.addresses ?? []) {
        const blame = () => this.#blame(incident, address);
        this.outages.down({ resource: address, node, epochMs }, { ...ending, incident: blame });
      }
    } else if (cause === "blocked") {
      this.#blocked(mark);
    } else if (this.outages.serves(resource, node)) {
      const incident = (): string | undefined => {
        const found = this.#causeOfStop(mark);
        if (found === undefined && cause === "requested") this.#moves.set(resource, mark);
        if (found !== undefined && cause === "rule" && !mark.improvedNode) this.#evictions.set(node, found);
        return found && this.#blame(found, resource);
      };
      this.outages.down(mark, { ...ending, incident });
    } else if (this.#openIncident(resource) !== undefined || this.outages.isPresumed(resource, node)) {
      // It was presumed down with its node, and this mark is the node's own report of the stop.
      this.outages.down(mark, { ...ending, incident: () => undefined });
    }
  }

  /**
   * Records a failed operation, and returns its incident. That is the incident of the service's open outage, if any.
   * Otherwise it is the first of `causes` that no newer incident has superseded, or else a new one.
   */
  #failed(mark: MarkOf<"down">): GrowingIncident {
    const { resource, node, operation = "monitor", text, epochMs, earliestEpochMs } = mark;
    const title = `${OPERATION_NAMES[operation] ?? operation} of ${resource} failed on ${node}`;
    const fault = { kind: "operation-failed", epochMs, earliestEpochMs, title, text, node, resource } as const;

    const causes = [this.#failedRecovery(mark), this.#causeOfFailure(mark), this.#incidentOfDependency(mark)];
    const incident = this.#add(fault, this.#openIncident(resource) ?? this.#firstCurrent(resource, causes));
    for (const id of mark.prerequisites ?? []) this.#symptoms.set(id, mark);
    this.#failures.set(resource, incident);
    this.#recoveries.set(instanceKey(resource, node), { incident });
    return incident;
  }

  /**
   * The incident whose recovery this failure belongs to: the instance was being restarted for it, or had been started
   * for it and did not last.
   */
  #failedRecovery(mark: MarkOf<"down">): GrowingIncident | undefined {
    const { resource, node, operation = "monitor", epochMs, earliestEpochMs } = mark;
    const recovery = this.#recoveries.get(instanceKey(resource, node));
    if (recovery === undefined) return undefined;

    const { incident, startEpochMs } = recovery;
    // The stop before a restart may be slow, and leaves no mark.
    if (operation !== "monitor")
      return startEpochMs === undefined && earliestEpochMs - incident.lastEpochMs < REACTION_MS ? incident : undefined;

    // The start has not lasted unless a monitor passed at least SAME_FAULT_MS after it, however late the failure is
    // noticed.
    const hasLasted = startEpochMs === undefined || earliestEpochMs - startEpochMs >= SAME_FAULT_MS;
    return !hasLasted && epochMs - incident.lastEpochMs < REACTION_MS ? incident : undefined;
  }

  /** The incident from which the failure of an instance follows, although its service is not down. */
  #causeOfFailure(mark: MarkOf<"down">): GrowingIncident | undefined {
    const { resource, node, operation = "monitor", epochMs, earliestEpochMs } = mark;
    // Its node was lost a short time ago, and is neither fenced nor back.
    const absence = this.absences.get(node);
    if (absence?.incident.unaccounted.includes(node) && epochMs - absence.noticedEpochMs < REACTION_MS)
      return absence.incident;

    // It has failed before, and this failure follows at once.
    const last = this.#failures.get(resource);
    const lastEpochMs = last?.lastEpochMs ?? 0;
    if (operation !== "monitor") return earliestEpochMs - lastEpochMs < NEXT_STEP_MS ? last : undefined;
    if (last !== undefined && epochMs - lastEpochMs < SAME_FAULT_MS) return last;

    // A primary may miss its replica, and go on without it, before the replica's own monitor fails.
    const blockage = this.#blockage?.faults.at(-1);
    const isMissed = blockage?.kind === "blocked" && blockage.resource === resource && blockage.node !== node;
    return isMissed && epochMs - blockage.epochMs < REACTION_MS ? this.#blockage : undefined;
  }

  /**
   * The incident of a prerequisite, or of a dependent resource, to which this failure belongs. A resource fails
   * together with what it depends on, and the monitor of either may be the first to notice.
   */
  #incidentOfDependency(mark: MarkOf<"down">): GrowingIncident | undefined {
    const { resource, node, prerequisites = [] } = mark;
    const sinceEpochMs = Math.max(mark.earliestEpochMs, mark.epochMs - REACTION_MS);

    for (const id of prerequisites) {
      const ongoing = this.#openIncident(id);
      if (ongoing !== undefined && mark.epochMs - ongoing.lastEpochMs < REACTION_MS) return ongoing;
      const start = this.#starts.get(id);
      if (start?.incident !== undefined && start.epochMs > sinceEpochMs) return start.incident;

      // A clone has no outage when only the instance on this node fails.
      const fault = this.#failures.get(id)?.faults.findLast((fault) => fault.resource === id);
      if (fault?.node === node && fault.epochMs > sinceEpochMs) return this.#failures.get(id);
    }

    const symptom = this.#symptoms.get(resource);
    if (symptom === undefined || symptom.epochMs < sinceEpochMs || !this.outages.serves(resource, node))
      return undefined;
    return this.outages.serves(symptom.resource, symptom.node) ? undefined : this.#failures.get(symptom.resource);
  }

  #evictionOf(resource: string, node: string): GrowingIncident | undefined {
    const incident = this.#evictions.get(node);
    return incident && this.#affected.get(incident)?.has(resource) ? incident : undefined;
  }

  /**
   * Handles an instance that runs but does not serve, such as a primary whose commits wait for a lost replica. The
   * outage then begins with the loss of that replica, although monitors may pass until the primary notices it.
   */
  #blocked(mark: MarkOf<"down">): void {
    const { resource, node, text, epochMs, earliestEpochMs } = mark;
    const losses = [...this.absences.values()].filter(({ isOver }) => !isOver).map(({ incident }) => incident);
    const recent = [this.#failures.get(resource), ...losses].filter(
      (incident) => earliestEpochMs - (incident?.faults[0]?.epochMs ?? 0) < REACTION_MS,
    );
    const replica = mark.isPromotable ? this.#firstCurrent(resource, recent) : undefined;
    const lastGoodEpochMs = Math.min(earliestEpochMs, replica?.faults[0]?.earliestEpochMs ?? epochMs);

    // A new primary that waits for its first replica has not served yet. The wait has the same cause as its start.
    const start = this.#starts.get(resource);
    const isFirstMonitor = start !== undefined && earliestEpochMs <= start.epochMs;
    const known = this.#openIncident(resource) ?? replica ?? (isFirstMonitor ? start.incident : undefined);
    // No incident explains the blockage, and the instance has not served yet: the outage counts as planned.
    if (known === undefined && !mark.isOverdue && (isFirstMonitor || !this.outages.serves(resource, node))) {
      this.outages.down(mark, { lastGoodEpochMs, downEpochMs: epochMs, incident: () => undefined });
      return;
    }

    const title = `${resource} did not serve on ${node}`;
    const incident = this.#add({ kind: "blocked", epochMs, earliestEpochMs, title, text, node, resource }, known);
    if (known === undefined && mark.isPromotable) this.#blockage = incident;
    this.outages.down(mark, { lastGoodEpochMs, downEpochMs: epochMs, incident: () => this.#blame(incident, resource) });
  }

  /**
   * The incident that has caused a stop, or undefined if the stop was planned. A stop of a disabled service is planned.
   * A requested stop, or one by a rule, belongs to the incident that the cluster is reacting to, if one of its faults
   * followed the change that triggered the stop. Otherwise a requested stop is planned, and a stop by a rule opens an
   * incident. A failback (`improvedNode`) opens none: it belongs to the incident that moved the service away, if any.
   */
  #causeOfStop(mark: MarkOf<"down">): GrowingIncident | undefined {
    const { resource, node, cause, text, epochMs, earliestEpochMs, triggerEpochMs = 0 } = mark;
    if (cause === "disabled") return undefined;
    if (cause === "restarted") return this.#add(restartFault(node, mark), this.#restartIncident(mark));

    const reacting = this.#reacting(earliestEpochMs);
    if (cause === "no-quorum")
      return this.#loseQuorum(node, mark, reacting?.faults.some(isAboutNodes) ? reacting : undefined);

    // A fault after the last change explains the stop better than that change.
    const isConsequence = reacting?.faults.some((fault) => fault.epochMs >= triggerEpochMs) === true;
    if (isConsequence) {
      // The cluster may be reacting to several incidents. A service stops for the one that its prerequisite is down in.
      const ongoing = mark.prerequisites?.map((id) => this.#openIncident(id));
      const incident = ongoing?.find((other) => epochMs - (other?.lastEpochMs ?? 0) < REACTION_MS) ?? reacting;
      this.#touch(incident, mark);
      return incident;
    }
    if (cause === "requested") return undefined;
    if (mark.improvedNode !== undefined) return this.#evictionOf(resource, mark.improvedNode);

    const title = `The cluster stopped ${resource} on ${node}`;
    return this.#add({ kind: "rule", epochMs, earliestEpochMs, title, text, node, resource }, undefined);
  }

  // --- nodes ---

  /**
   * Records a loss of quorum. A service in the middle of a planned move cannot start again, so the rest of its outage
   * belongs to this incident.
   */
  #loseQuorum(side: string, mark: Mark, known: GrowingIncident | undefined): GrowingIncident {
    const { epochMs } = mark;
    const incident = this.#add(quorumFault(side, mark), known);

    for (const [resource, stop] of this.#moves) {
      if (epochMs - stop.epochMs >= REACTION_MS) continue;
      const ending = {
        lastGoodEpochMs: epochMs,
        downEpochMs: epochMs,
        incident: () => this.#blame(incident, resource),
      };
      this.outages.down({ ...stop, epochMs }, ending);
    }
    this.#moves.clear();
    return incident;
  }

  #endServices(node: string, epochMs: number, incident: GrowingIncident, ending: Omit<Ending, "incident">): void {
    for (const resource of this.outages.on(node))
      this.outages.down({ resource, node, epochMs }, { ...ending, incident: () => this.#blame(incident, resource) });
    if (!ending.isPresumed) this.outages.confirmNode(node, epochMs);
  }

  /**
   * Records the loss of a node. It joins the incident of the same absence, of a node that fell silent at the same time,
   * or of an earlier symptom of this loss. Otherwise it opens one. The node's services are only presumed down, because
   * it may be running them behind a partition.
   */
  #lost(mark: MarkOf<"lost">): void {
    const { node, by, text, epochMs, earliestEpochMs, overdueEpochMs } = mark;
    const known = this.absences.get(node);
    if (known !== undefined && earliestEpochMs <= (known.offEpochMs ?? 0)) {
      // The fence or the reboot was on record first.
      this.outages.heardAt(node, known.incident.id, earliestEpochMs);
      return;
    }

    // `isKnown`: this absence is on record already. `together`: another node fell silent at the same time.
    const isKnown = known !== undefined && !known.isOver && known.offEpochMs === undefined;
    const together = [...this.absences.values()].find(({ incident: { faults } }) =>
      faults.some(
        (other) => other.kind === "node-lost" && Math.abs(other.earliestEpochMs - earliestEpochMs) < SAME_FAULT_MS,
      ),
    );
    const fault = { kind: "node-lost", epochMs, earliestEpochMs, title: `${node} was lost`, text, node } as const;
    // A primary may miss its replica before the cluster misses that node.
    const blockage = (this.#blockage?.faults[0]?.epochMs ?? 0) > earliestEpochMs ? this.#blockage : undefined;
    // The services of a node that has lost its network may fail before the node is missed, too.
    const [first] = this.#latest?.faults ?? [];
    const isSymptom = first?.resource !== undefined && first.node === node && first.epochMs > earliestEpochMs;
    const symptom = blockage ?? (isSymptom ? this.#latest : undefined);
    const incident = this.#add(fault, (isKnown ? known : together)?.incident ?? symptom);
    if (!mark.isQuorate) this.#loseQuorum(by, mark, incident);
    if (isKnown) return;

    this.absences.set(node, { incident, noticedEpochMs: epochMs });
    incident.unaccounted.push(node);
    const ending = { lastGoodEpochMs: earliestEpochMs, downEpochMs: overdueEpochMs, isPresumed: true };
    this.#endServices(node, epochMs, incident, ending);
  }

  /**
   * Records a fence. A fence for an absence that is on record joins that incident. Any other is a fault of its own. If
   * the fence has succeeded, the node's services are certainly down from its end.
   */
  #fence(mark: MarkOf<"fence">): void {
    const { node, cause, text, epochMs, earliestEpochMs } = mark;
    const last = this.absences.get(node);
    // A node that has restarted is a member again before it is fenced for its absence.
    const isCurrent =
      last !== undefined && (!last.isOver || last.incident.lastEpochMs > earliestEpochMs - NEXT_STEP_MS);
    // `isSame`: the fence is for the absence on record. `isUnseen`: it is for a loss that no node has recorded.
    const isSame = isCurrent && (cause === "lost" || (!last.isOver && last.offEpochMs === undefined));
    const isUnseen = !isSame && cause === "lost";
    const earlier = isSame ? last.incident : cause === "failure" ? this.#reacting(earliestEpochMs) : undefined;

    if (mark.isFailed) {
      const title = `Fencing of ${node} failed`;
      this.#add({ kind: "fence-failed", epochMs, earliestEpochMs, title, text, node }, earlier);
      return;
    }

    const lastGoodEpochMs = isUnseen ? Math.min(earliestEpochMs, this.#watchedEpochMs) : earliestEpochMs;
    const title = `${node} had to be fenced`;
    const fault = {
      kind: "node-fenced",
      epochMs: earliestEpochMs,
      earliestEpochMs: lastGoodEpochMs,
      title,
      text,
      node,
    } as const;
    const incident = isSame ? last.incident : this.#add(fault, isUnseen ? this.#restartIncident(fault) : earlier);
    // The node fell silent because it was being fenced.
    if (isSame && cause !== "lost" && last.noticedEpochMs >= earliestEpochMs)
      incident.faults = incident.faults.map((other) =>
        other.kind === "node-lost" && other.node === node ? fault : other,
      );

    this.#touch(incident, mark);
    this.#account(node);
    this.absences.set(node, { incident, noticedEpochMs: epochMs, offEpochMs: epochMs });
    this.#endServices(node, epochMs, incident, { lastGoodEpochMs, downEpochMs: epochMs });
  }

  /** Records the start of a node. If it has rebooted while the record has services on it, they went down unseen. */
  #started(mark: MarkOf<"started">): void {
    const { node, epochMs, earliestEpochMs } = mark;
    this.#watchedEpochMs = Math.max(this.#watchedEpochMs, earliestEpochMs);
    if (!mark.isReboot) return;

    this.outages.confirmNode(node, epochMs);
    if (this.outages.on(node).length === 0) return;
    const incident = this.#add(restartFault(node, mark), this.#restartIncident(mark));
    this.absences.set(node, { incident, noticedEpochMs: epochMs, offEpochMs: epochMs });
    this.#endServices(node, epochMs, incident, { lastGoodEpochMs: earliestEpochMs, downEpochMs: epochMs });
  }

  /** Nodes that were all gone at the same time, with nobody left to notice, have one fault in common. */
  #restartIncident({ earliestEpochMs }: { readonly earliestEpochMs: number }): GrowingIncident | undefined {
    const [cause] = this.#latest?.faults ?? [];
    const isUnseen = cause?.kind === "node-restarted" || cause?.kind === "node-fenced";
    return isUnseen && cause.epochMs > earliestEpochMs ? this.#latest : undefined;
  }

  #joined({ node }: MarkOf<"joined">): void {
    const absence = this.absences.get(node);
    if (absence !== undefined) absence.isOver = true;
    this.#account(node);
  }

  /** Notes that the state of a lost node is known again: it was fenced, or has returned. */
  #account(node: string): void {
    const incident = this.absences.get(node)?.incident;
    if (incident !== undefined) incident.unaccounted = incident.unaccounted.filter((other) => other !== node);
  }
}

function isAboutNodes({ kind }: RecordedFault): boolean {
  return kind === "node-lost" || kind === "quorum-lost";
}

function quorumFault(side: string, { epochMs }: Mark): RecordedFault {
  const text = `The partition of ${side} had too few votes. Nothing is started without quorum`;
  return { kind: "quorum-lost", epochMs, earliestEpochMs: epochMs, title: "Quorum was lost", text };
}

function restartFault(node: string, { epochMs, earliestEpochMs }: Mark): RecordedFault {
  const text = `${node} came back without its services. No node has seen when they ended`;
  return { kind: "node-restarted", epochMs, earliestEpochMs, title: `${node} went down unseen`, text, node };
}
