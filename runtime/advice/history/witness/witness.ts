// Turns what a node observes into marks, the entries of the availability record. Only a change yields a mark, so an
// idle cluster writes nothing.
//
// Each node writes the marks for its own instances. The member with the lowest id, the speaker, also writes those for
// remote nodes, and for services that the configuration has disabled. An instance is blocked if it runs, but its agent
// reports that it does not serve.
//
// Planned work, such as a move or a standby, makes an outage planned (services/alerts/planned-work.ts). See "The
// availability record" in docs/internals/replicated-state.md.

import type { Element } from "../../../kernel/cib/element.ts";
import type { NodeId } from "../../../kernel/membership/view.ts";
import type { QuorumState } from "../../../kernel/messages.ts";
import { given } from "../../../kernel/objects.ts";
import { runsServices } from "../../../kernel/quorum/unfenced.ts";
import { REMOTE_AGENT } from "../../../model/agent-names.ts";
import { remoteNodes } from "../../../model/cib/remote-nodes.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { followersOfClone, prerequisitesOf } from "../../../model/dependencies.ts";
import { historiesOf } from "../../../model/history/entries.ts";
import { traitsOf } from "../../../model/plugins/traits.ts";
import {
  instanceKey,
  MAX_ADDRESSES,
  MAX_PREREQUISITES,
  type Mark,
  type MarkOf,
} from "../../../model/records/availability/marks.ts";
import { configuredIn, isLeftOut, isWanted } from "../../../model/records/availability/wanted.ts";
import { REPORT_PREFIX, readReport } from "../../../model/records/resource-report.ts";
import { repeatsFailure } from "../../../model/records/retries.ts";
import type { Configured } from "../../../model/status/configured.ts";
import { PlannedWork } from "../../../services/alerts/planned-work.ts";
import { latestEndEpochMs, NODE_RETURN } from "../../../services/alerts/triggers.ts";
import { transientPairs } from "../../../services/attributes/edits.ts";
import type { FenceRecord } from "../../../services/fencer/types.ts";
import type { ClusterEvent } from "../../../services/messages.ts";
import type { OperationResult } from "../../../services/operation.ts";
import type { Replayer } from "../availability/replayer.ts";
import { MemberWitness, type MemberWitnessConfig } from "./members.ts";
import { blockagesIn, guestOf, RemoteHistories, RemoteLosses, withLostGuests } from "./remote-nodes.ts";
import { recordedSighting, type Sighting, sightingOf } from "./sightings.ts";

export interface WitnessConfig extends MemberWitnessConfig {
  readonly self: NodeId;
  /** When the previous incarnation is last known to have run. */
  readonly lastRunEpochMs: number;
  /** The record as this node has it now. */
  readonly record: Omit<Replayer, "record">;
}

export interface ClusterState {
  readonly cib: Element;
  readonly standing: QuorumState | undefined;
  readonly fencingHistory: readonly FenceRecord[];
}

interface Instance {
  readonly resource: string;
  readonly node: string;
  /** It has the role that clients need. */
  hasRole: boolean;
  /** Whether the last mark about the instance says that it serves. */
  serves: boolean;
  /** The start of the last operation or monitor that found it serving. */
  goodEpochMs: number | undefined;
  /** The same for one that found it blocked. */
  blockedEpochMs?: number | undefined;
  /** It is blocked, and the record has that as planned. */
  isExcused?: boolean;
}

type Cause = Pick<
  MarkOf<"down">,
  "cause" | "text" | "operation" | "triggerEpochMs" | "earliestEpochMs" | "improvedNode" | "prerequisites" | "isLeftOut"
>;

export class Witness {
  readonly #config: WitnessConfig;
  readonly #members: MemberWitness;
  readonly work = new PlannedWork();
  readonly #remotes = new RemoteHistories();
  readonly #losses = new RemoteLosses();
  readonly #instances = new Map<string, Instance>();
  /** Why resources on this node do not serve, by their base id. */
  readonly #blocked = new Map<string, string>();
  /** The virtual IPs that serve nobody, with the failed instance of a clone behind each. */
  readonly #failedBackends = new Map<Instance, string>();
  /** Blockages that were recorded as planned, until the work is seen to touch their resource. */
  readonly #doubtful = new Set<MarkOf<"down">>();
  /**
   * The instances that served at the start. Reading the record at each first result would delay the start of many
   * resources.
   */
  readonly #initial: ReadonlySet<string>;
  #state: ClusterState;
  #lastCallId = 0;
  /** This node has been asked to stop. Without quorum, the CIB does not show that. */
  #isStopping = false;

  constructor(config: WitnessConfig, cib: Element) {
    this.#config = config;
    this.#members = new MemberWitness(config);
    this.#initial = config.record.servingInstances;
    this.#state = { cib, standing: undefined, fencingHistory: [] };
  }

  event(event: ClusterEvent): void {
    this.#isStopping ||= event.code === "shutdown";
    this.#members.event(event);
  }

  changed(state: ClusterState, epochMs: number): Mark[] {
    const { cib, standing, fencingHistory } = state;
    const isNew = standing !== undefined && standing !== this.#state.standing;
    this.#state = state;
    this.work.cibChanged(cib, epochMs);

    const ofMembers = isNew ? this.#members.standingChanged(standing, cib, epochMs) : [];
    if (ofMembers.some(({ kind }) => kind === "joined")) this.work.triggered({ ...NODE_RETURN, epochMs });
    const ofFences = this.#members.fencesChanged(fencingHistory);
    const ofNodes = this.#withGuests([...ofMembers, ...this.#remoteLosses(epochMs)]);
    return [...ofNodes, ...ofFences, ...this.#remoteNodes(epochMs), ...this.#corrections(epochMs)];
  }

  /** Takes the result of an operation on this node. A result that is sent again counts once. */
  result(result: OperationResult): Mark[] {
    if (result.callId <= this.#lastCallId) return [];
    this.#lastCallId = result.callId;

    const { class: agentClass, provider, type } = result.operation.resource;
    if (`${agentClass}:${provider}:${type}` === REMOTE_AGENT) return [];

    const sighting = sightingOf(result, this.#config.name);
    if (sighting === undefined) return [];
    const instance = this.#instance(sighting, this.#initial.has(instanceKey(sighting.resource, sighting.node)));
    return this.#see(sighting, instance).flatMap((mark) => this.#withAddresses(mark));
  }

  /**
   * Takes a recurring monitor that began at `startEpochMs`, and has found the resource in this role. It yields a mark
   * only if a blockage has ended, or if planned work has stopped explaining one.
   */
  monitored(resource: string, role: Sighting["role"], startEpochMs: number, epochMs: number): Mark[] {
    const instance = this.#instances.get(instanceKey(resource, this.#config.name));
    if (!instance?.hasRole || !this.#suffices(resource, role) || this.#lacksBackend(instance)) return [];

    const reason = this.#blocked.get(baseId(resource));
    if (instance.serves) instance.goodEpochMs = startEpochMs;
    else if (reason !== undefined) {
      instance.blockedEpochMs = startEpochMs;
      if (instance.isExcused && !this.work.expectsOutage(resource, epochMs)) {
        const overdue: Mark = { ...this.#block(instance, reason, startEpochMs, epochMs), isOverdue: true };
        return [...this.#corrections(epochMs), overdue];
      }
    } else {
      const earliestEpochMs = instance.blockedEpochMs ?? startEpochMs;
      return this.#withAddresses(this.#up(instance, epochMs, { earliestEpochMs }));
    }
    return this.#corrections(epochMs);
  }

  /** An attribute of this node has been set. */
  attribute(name: string, value: string | null, epochMs: number): Mark[] {
    if (!name.startsWith(REPORT_PREFIX)) return [];
    const id = name.slice(REPORT_PREFIX.length);
    const reason = readReport(value ?? undefined).unavailable;
    const wasBlocked = this.#blocked.has(id);
    if (reason === undefined) this.#blocked.delete(id);
    else this.#blocked.set(id, reason);
    // A report is also withdrawn by a stop or a failure, so the outcome of the call has to tell.
    if (wasBlocked === (reason !== undefined) || value === null) return [];

    const isMeant = ({ resource, node, hasRole }: Instance) =>
      hasRole && node === this.#config.name && baseId(resource) === id;
    return [...this.#instances.values()].filter(isMeant).map((instance) => {
      const { goodEpochMs = epochMs, blockedEpochMs = epochMs } = instance;
      if (reason === undefined) return this.#up(instance, epochMs, { earliestEpochMs: blockedEpochMs });
      return this.#block(instance, reason, goodEpochMs, epochMs);
    });
  }

  /**
   * Corrects the record where it differs from what this node knows. Call when the record and the configuration have
   * stopped changing.
   */
  reconcile(epochMs: number): Mark[] {
    if (this.#state.standing?.established !== true) return [];
    const { record } = this.#config;
    this.#forgetDeleted();

    // The other members have counted this node as lost, but its services have kept running.
    const found = [...this.#instances.values()]
      .filter(({ resource, node, serves }) => serves && node === this.#config.name && !record.serves(resource, node))
      .filter(({ node }) => record.lostEpochMs(node) < epochMs)
      .map((instance) => this.#up(instance, epochMs, { isFound: true }));

    // The speaker ends the unplanned outages of services that have been disabled or deleted.
    const dropped = this.#isSpeaker ? record.failedServices.filter((id) => !isWanted(this.#configured, id)) : [];
    const times = { earliestEpochMs: epochMs, epochMs };
    return [
      ...found,
      ...dropped.map((id): Mark => ({ kind: "disabled", resource: id, ...times, ...this.#leftOut(id) })),
    ];
  }

  /**
   * Returns the nodes that went down unseen and are not in `knownLosses`, and adds them to it. Call when the record has
   * the marks of the members.
   */
  newUnseenLosses(knownLosses: Set<string>, epochMs: number): string[] {
    if (!runsServices(this.#state.standing)) return [];
    const { record, startedEpochMs } = this.#config;
    const nodes = record.unseenLosses(startedEpochMs).filter((node) => !knownLosses.has(node));

    for (const node of nodes) knownLosses.add(node);
    if (nodes.length > 0) this.work.foundUnseenLoss(epochMs);
    return nodes;
  }

  /**
   * Catches up from this node's histories, after it has witnessed nothing since `sinceEpochMs`. An instance with an
   * operation in that gap may have been down for all of it, or not at all.
   */
  resume(sinceEpochMs: number, epochMs: number): Mark[] {
    const { self, name: node, record } = this.#config;
    const { cib } = this.#state;
    const ofReports = transientPairs(cib, `${self}`).flatMap(({ attributes: { name = "", value = null } }) =>
      this.attribute(name, value, epochMs),
    );

    const ofHistories = historiesOf(nodeState(cib, `${self}`)).flatMap((history) => {
      const sighting = recordedSighting(history, node, epochMs);
      if (sighting === undefined || remoteNodes(cib).has(sighting.resource)) return [];
      const instance = this.#instance(sighting, record.serves(sighting.resource, node));

      const text = `${sighting.resource} had operations on ${node} while the availability record was disabled there`;
      const cause = { cause: "blocked", text, earliestEpochMs: sinceEpochMs } as const;
      const isInDoubt = instance.serves && history.children.some((entry) => latestEndEpochMs(entry) >= sinceEpochMs);
      const doubt = isInDoubt ? [this.#down(instance, epochMs, cause)] : [];
      const isKnownFailure = sighting.failure !== undefined && !instance.serves;
      return isKnownFailure ? doubt : [...doubt, ...this.#see(sighting, instance)];
    });
    return [...ofReports, ...ofHistories].map((mark) => ({ ...mark, earliestEpochMs: sinceEpochMs }));
  }

  get #configured(): Configured {
    return configuredIn(this.#state.cib);
  }

  get #viewpoint() {
    const { cib, standing } = this.#state;
    return { name: this.#config.name, cib, isQuorate: standing?.quorate === true };
  }

  get #isSpeaker(): boolean {
    const { standing } = this.#state;
    const ids = standing?.view.members.map(({ id }) => id);
    return standing?.established === true && Math.min(...(ids ?? [])) === this.#config.self;
  }

  #remoteLosses(epochMs: number): Mark[] {
    const { standing, fencingHistory } = this.#state;
    if (this.#isSpeaker) return this.#losses.read(this.#viewpoint, fencingHistory, epochMs);

    if (standing?.established) this.#losses.reset();
    return [];
  }

  #remoteNodes(epochMs: number): Mark[] {
    const { cib } = this.#state;
    if (!this.#isSpeaker) {
      if (this.#remotes.reset()) this.#forget((node) => remoteNodes(cib).has(node));
      return [];
    }

    return this.#remotes.read(cib, epochMs).flatMap(({ node, unread, marks }) => {
      if (unread === undefined) this.#forget((other) => other === node);
      return [...marks, ...this.#readHistories(unread ?? [], node, epochMs)];
    });
  }

  /** Forgets the instances of these nodes, but never those of this node. */
  #forget(isMeant: (node: string) => boolean): void {
    for (const [key, { node }] of this.#instances)
      if (node !== this.#config.name && isMeant(node)) this.#instances.delete(key);
  }

  /**
   * Forgets the idle instances of deleted resources. Those in `#initial` are kept: recreated from that set, they would
   * count as down a second time.
   */
  #forgetDeleted(): void {
    const { primitives } = this.#configured;
    for (const [key, { resource, hasRole, serves }] of this.#instances) {
      const isIdle = !hasRole && !serves && !this.#initial.has(key);
      if (isIdle && !primitives.has(baseId(resource))) this.#instances.delete(key);
    }
  }

  #readHistories(histories: readonly Element[], node: string, epochMs: number): Mark[] {
    const sightings = histories.flatMap((history) => recordedSighting(history, node, epochMs) ?? []);
    return sightings.flatMap((sighting) => {
      const known = this.#instances.get(instanceKey(sighting.resource, node));
      const instance = known ?? this.#instance(sighting, this.#config.record.serves(sighting.resource, node));
      instance.goodEpochMs = sighting.startEpochMs;
      // A failure stays in the history, so it is only news if the instance has served or tried to.
      const isOld = sighting.failure !== undefined && !instance.serves && (!known || sighting.operation === "monitor");
      return isOld ? [] : this.#see(sighting, instance);
    });
  }

  #withGuests(marks: readonly Mark[]): Mark[] {
    return marks.flatMap((mark) => (mark.kind === "lost" ? withLostGuests(mark, this.#state.cib) : mark));
  }

  /** Finds or creates the state of an instance. `serves`: what the record says of it, if it is new here. */
  #instance({ resource, node }: Sighting, serves: boolean): Instance {
    const key = instanceKey(resource, node);
    const instance = this.#instances.get(key) ?? { resource, node, hasRole: serves, serves, goodEpochMs: undefined };
    this.#instances.set(key, instance);
    return instance;
  }

  /**
   * Updates the instance by a sighting, which is what one operation shows of it (sightings.ts), and returns the marks
   * for what has changed. A failure yields a mark, except that of a retry. Otherwise the instance goes down if it has lost the role that
   * clients need or is blocked, and comes up if it has that role and did not serve.
   */
  #see(sighting: Sighting, instance: Instance): Mark[] {
    const { resource, node, operation, role, failure, isDevice, startEpochMs, epochMs } = sighting;
    const hadRole = instance.hasRole;
    const lastGoodEpochMs = instance.goodEpochMs;
    instance.hasRole = !isDevice && this.#suffices(resource, role);
    if (!instance.hasRole) this.#failedBackends.delete(instance);
    if (this.#lacksBackend(instance)) return [];

    if (failure !== undefined) {
      if (!instance.serves && repeatsFailure(this.#state.cib, node, resource, operation)) return [];
      const earliestEpochMs =
        operation === "monitor" && instance.serves ? (lastGoodEpochMs ?? startEpochMs) : startEpochMs;
      const cause = { cause: "failed", operation, text: failure, earliestEpochMs } as const;
      const mark = this.#down(instance, epochMs, { ...cause, ...this.#prerequisites(resource) });
      return [{ ...mark, ...given({ isDevice: isDevice || undefined, guest: guestOf(this.#state.cib, resource) }) }];
    }
    if (!instance.hasRole)
      return instance.serves ? [this.#down(instance, epochMs, this.#causeOf(sighting, instance))] : [];

    const remote = node === this.#config.name ? undefined : nodeState(this.#state.cib, node);
    const reason = (remote ? blockagesIn(remote) : this.#blocked).get(baseId(resource));
    if (reason !== undefined)
      return hadRole && !instance.serves
        ? []
        : [this.#down(instance, epochMs, { cause: "blocked", text: reason, earliestEpochMs: startEpochMs })];

    // Its blockage has ended since the previous monitor.
    if (remote && hadRole && !instance.serves) return [this.#up(instance, epochMs, { earliestEpochMs: startEpochMs })];
    if (!instance.serves) return [this.#up(instance, epochMs, operation === "monitor" ? { isFound: true } : {})];
    instance.goodEpochMs = startEpochMs;
    return [];
  }

  /**
   * A clone serves while any instance does, but its clients need the one that has their virtual IP. So that address
   * goes down and up with it.
   */
  #withAddresses(mark: Mark): Mark[] {
    if (mark.kind === "up") {
      const restored = [...this.#failedBackends].filter(([, backend]) => backend === mark.resource);
      return [mark, ...restored.map(([address]) => this.#up(address, mark.epochMs, {}))];
    }
    if (mark.kind !== "down" || mark.cause !== "failed") return [mark];

    const addresses = this.#addressesOf(mark).filter(({ serves }) => serves);
    for (const address of addresses) {
      address.serves = false;
      this.#failedBackends.set(address, mark.resource);
    }
    return [addresses.length === 0 ? mark : { ...mark, addresses: addresses.map(({ resource }) => resource) }];
  }

  /**
   * The virtual IPs that are colocated with this clone instance. None for a promotable clone, which counts as down
   * itself when it has no primary.
   */
  #addressesOf({ resource, node }: Pick<Instance, "resource" | "node">): Instance[] {
    if (this.#isPromotable(resource)) return [];
    return followersOfClone(this.#state.cib, baseId(resource))
      .filter(
        (id) => traitsOf(this.#configured.primitives.get(id)?.agent ?? "", this.#state.cib).supplies === "address",
      )
      .flatMap((id) => this.#instances.get(instanceKey(id, node)) ?? [])
      .slice(0, MAX_ADDRESSES);
  }

  /** Whether the clone instance behind this virtual IP has failed, and the colocation that ties them still exists. */
  #lacksBackend(address: Instance): boolean {
    const resource = this.#failedBackends.get(address);
    return resource !== undefined && this.#addressesOf({ resource, node: address.node }).includes(address);
  }

  /**
   * Why an instance that served has lost its role without a failed operation. A stop is planned if the service is
   * disabled or its node is stopping. Any other stop without quorum is due to that. With quorum, it is planned if
   * planned work has triggered it, and else due to a `rule`: the scheduler has stopped it unasked.
   */
  #causeOf({ resource, node, operation, isProbe, startEpochMs }: Sighting, { goodEpochMs }: Instance): Cause {
    // The first probe after a start of the node finds that the instance has ended in the meantime.
    if (isProbe && goodEpochMs === undefined)
      return { cause: "restarted", text: "", earliestEpochMs: this.#config.lastRunEpochMs };
    if (operation === "monitor") {
      const text = `A probe found that ${resource} had ended on ${node}`;
      return { cause: "failed", operation, text, earliestEpochMs: goodEpochMs ?? startEpochMs };
    }

    if (!isWanted(this.#configured, resource))
      return { cause: "disabled", text: "", earliestEpochMs: startEpochMs, ...this.#leftOut(resource) };

    const stop = { text: "", earliestEpochMs: startEpochMs, ...this.#prerequisites(resource) };
    if (this.#isStopping && node === this.#config.name)
      return { ...stop, cause: "requested", triggerEpochMs: startEpochMs };
    const trigger = this.work.triggerAt(startEpochMs);
    const triggered = { ...stop, ...given({ triggerEpochMs: trigger?.epochMs }) };
    if (this.#state.standing?.quorate === false) return { ...triggered, cause: "no-quorum" };
    // Without the time of the request, the stop counts towards an incident that is under way.
    if (trigger?.isPlanned)
      return { ...(this.work.isRecovering(resource, startEpochMs) ? stop : triggered), cause: "requested" };

    const why = trigger === undefined ? "by a date rule, a ticket or an agent" : `after ${trigger.text}`;
    const isFailback = trigger?.isImprovement && trigger.node !== node;
    const failback = given({ improvedNode: isFailback ? trigger.node : undefined });
    return { ...triggered, ...failback, cause: "rule", text: `${resource} was stopped on ${node} ${why}` };
  }

  #prerequisites(resource: string): Pick<Cause, "prerequisites"> {
    const prerequisites: string[] = [];
    for (const id of prerequisitesOf(this.#state.cib, baseId(resource)))
      if (prerequisites.push(id) === MAX_PREREQUISITES) break;
    return prerequisites.length === 0 ? {} : { prerequisites };
  }

  #leftOut(resource: string): Pick<Cause, "isLeftOut"> {
    return isLeftOut(this.#configured, resource) ? { isLeftOut: true } : {};
  }

  /** Whether an instance in this role serves clients. An instance of a promotable clone must be promoted. */
  #suffices(resource: string, role: Sighting["role"]): boolean {
    return role === "promoted" || (role === "started" && !this.#isPromotable(resource));
  }

  #isPromotable(resource: string): boolean {
    return this.#configured.primitives.get(baseId(resource))?.promotable === true;
  }

  #about({ resource, node }: Instance) {
    return { resource, node, ...given({ isPromotable: this.#isPromotable(resource) || undefined }) };
  }

  #up(instance: Instance, epochMs: number, details: Partial<Pick<MarkOf<"up">, "earliestEpochMs" | "isFound">>): Mark {
    instance.serves = true;
    instance.goodEpochMs = epochMs;
    instance.blockedEpochMs = undefined;
    this.#failedBackends.delete(instance);
    return { kind: "up", ...this.#about(instance), epochMs, earliestEpochMs: epochMs, ...details };
  }

  /**
   * Records a blockage. It is planned downtime if planned work explains it, as when commits wait for a replica that is
   * being restarted.
   */
  #block(instance: Instance, text: string, earliestEpochMs: number, epochMs: number): MarkOf<"down"> {
    const mark = this.#down(instance, epochMs, { cause: "blocked", text, earliestEpochMs });
    instance.isExcused = this.work.expectsOutage(instance.resource, epochMs);
    if (instance.isExcused) this.#doubtful.add(mark);
    return instance.isExcused ? { ...mark, cause: "requested", triggerEpochMs: earliestEpochMs } : mark;
  }

  /**
   * Corrects the blockages that were recorded as planned, if the planned work has left their resource alone. Marks
   * never change, so the true mark is added 1 ms before the one that it overrides.
   */
  #corrections(epochMs: number): Mark[] {
    return [...this.#doubtful].flatMap((mark) => {
      const isConfirmed = this.work.isCatchingUp(baseId(mark.resource), epochMs);
      const isRefuted = !isConfirmed && !this.work.expectsOutage(mark.resource, epochMs);
      if (isRefuted || isConfirmed) this.#doubtful.delete(mark);
      return isRefuted ? { ...mark, epochMs: mark.epochMs - 1 } : [];
    });
  }

  #down(instance: Instance, epochMs: number, cause: Cause): MarkOf<"down"> {
    instance.serves = false;
    instance.isExcused = false;
    return { kind: "down", ...this.#about(instance), epochMs, ...cause };
  }
}
