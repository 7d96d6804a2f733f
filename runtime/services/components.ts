// Constructs the state machines that make up a node. router.ts routes between them.

import type { Element } from "../kernel/cib/element.ts";
import type { ProposedChange } from "../kernel/cib/replication.ts";
import { createKernel, type Kernel, type KernelInitial } from "../kernel/kernel.ts";
import { earliest } from "../kernel/machine.ts";
import type { ConfigurationProblem } from "../kernel/messages.ts";
import { given } from "../kernel/objects.ts";
import { operationParameterNames } from "../model/cib/operation-parameters.ts";
import { placementOn } from "../model/cib/placement.ts";
import { unknownTimeoutMs } from "../model/history/unknown-timeout.ts";
import { quorumRequestOf } from "../model/records/quorum.ts";
import { nodeName } from "../model/values/wording.ts";
import { ArbiterMonitor } from "./arbiter/monitor.ts";
import { Attributes } from "./attributes/attributes.ts";
import { firstCallId } from "./calls.ts";
import { COMPONENTS, type Requester } from "./component-inputs.ts";
import { Controller } from "./controller/controller.ts";
import { withAttributesOfRestarted } from "./controller/maintenance/restarted.ts";
import { withLocksOf } from "./controller/status/shutdown-locks.ts";
import { voteDelayMs } from "./even-split.ts";
import { Executor } from "./executor/executor.ts";
import type { OperationDigest } from "./executor/history.ts";
import { cachingDigest } from "./executor/operation-digest.ts";
import { mergeNodeState, ownNodeState } from "./executor/own-state.ts";
import { FenceRace } from "./fencer/fence-race.ts";
import { Fencer } from "./fencer/fencer.ts";
import { guardChange } from "./guard.ts";
import type { NodeMachineConfig } from "./node-config.ts";
import type { GuardedAlerts } from "./observers.ts";
import { Connections } from "./remote/connections.ts";
import type { ConnectionsConfig } from "./remote/effects.ts";
import { eraRecords } from "./roster/eras.ts";
import { RosterService } from "./roster/roster.ts";
import { RuleClock } from "./rule-clock.ts";
import { Tickets } from "./tickets/tickets.ts";
import { admitUnfenced } from "./unfenced.ts";
import { Watchdogs } from "./watchdog/watchdogs.ts";

export class Components {
  readonly kernel: Kernel;
  readonly controller: Controller;
  readonly executor: Executor;
  readonly connections: Connections;
  readonly fencer: Fencer;
  readonly fenceRace: FenceRace;
  readonly attributes: Attributes;
  readonly alerts: GuardedAlerts;
  readonly arbiter: ArbiterMonitor;
  readonly watchdogs: Watchdogs;
  readonly roster: RosterService;
  readonly tickets: Tickets;
  readonly config: NodeMachineConfig;
  readonly rules: RuleClock;
  /** The component that awaits each CIB change, by request id. A change that is not listed came from outside. */
  readonly requesters = new Map<string, Requester>();
  /** The time of the current step. */
  nowMs = 0;
  readonly #name: string;
  #lastCallId: number;

  constructor(config: NodeMachineConfig, initial: KernelInitial) {
    const { self, nodes, runId, incarnation, schedule, md5Hex, detectionTimeoutMs } = config;
    const { quorum } = config.kernel;
    this.config = config;
    this.#name = nodeName(nodes, self);
    this.#lastCallId = firstCallId(incarnation);
    const nextCallId = () => this.nextCallId();
    const digest = cachingDigest(md5Hex);

    this.tickets = new Tickets(config);
    this.kernel = createKernel(
      {
        ...config.kernel,
        self,
        eras: eraRecords(() => this.roster.nodes),
        mergeNodeState,
        mergeStatus: (status, nodeStates, nowMs, recorded) =>
          this.tickets.merge(withAttributesOfRestarted(withLocksOf(status, recorded), recorded), nodeStates, nowMs),
        voteDelayMs: (cib, view) => voteDelayMs(cib, view, detectionTimeoutMs),
        guard: (change) => this.#admit(change),
      },
      initial,
    );

    const executorConfig = this.#executorConfig(digest);
    this.executor = new Executor({
      ...executorConfig,
      incarnation,
      recorded: config.recorded,
      hasCrashed: config.restart?.hasCrashed,
    });
    this.connections = new Connections(executorConfig, this.kernel.cib);

    this.fenceRace = new FenceRace({ self, quorum, detectionTimeoutMs });
    this.fencer = new Fencer({
      self,
      nodes,
      random: config.random,
      nextCallId,
      raceDelays: (cib) => this.fenceRace.delays(cib, this.nowMs),
      isPeerRebooting: config.fencingMemory?.isPeerRebooting,
    });

    this.attributes = new Attributes({ self, nodes, runId });
    this.arbiter = new ArbiterMonitor({ self, nodes, runId, wanted: config.voters }, this.kernel.cib);
    const own = { self, name: this.#name, incarnation, nodes, runId, quorum, detectionTimeoutMs };
    const nextLinkId = () => this.connections.nextLinkId();
    const inheritsWatchdog = config.restart?.inheritsWatchdog;
    this.watchdogs = new Watchdogs({ ...own, nextLinkId, inheritsWatchdog }, this.kernel.cib);

    const timeZoneOffsetMinutes = config.timeZoneOffsetMinutes ?? 0;
    this.rules = new RuleClock(timeZoneOffsetMinutes, this.kernel.cib);
    this.alerts = config.observers.alerts({
      self,
      nodes,
      runId,
      timeZoneOffsetMinutes,
      nextCallId,
      isIdle: () => this.controller.transition === undefined,
      problems: config.problems,
      ...given({ cluster: config.cluster }),
    });

    const controllerConfig = {
      self,
      nodes,
      ...given({ voters: config.voters }),
      votes: { quorumUnder: quorum, hasArbiter: () => this.arbiter.couldVote },
      detectionTimeoutMs,
      schedule,
      plansInBackground: config.plansInBackground,
      hasIdleAgents: config.hasIdleAgents,
      hasSurveys: config.hasSurveys,
      storedLog: () => this.kernel.stored,
      md5Hex,
      digest,
      runId,
      timeZoneOffsetMinutes,
    };
    this.controller = new Controller(controllerConfig, this.kernel.cib, config.observers);
    const workingCib = () => this.controller.workingCib;
    const isFencing = (node: string) => this.fencer.isFencing(node);
    const position = () => this.kernel.stored.position;
    this.roster = new RosterService({ self, position, nodes, runId, quorum, workingCib, isFencing }, this.kernel.cib);
  }

  /** What this node's executor has in common with those of its remote nodes. */
  #executorConfig(digest: OperationDigest): ConnectionsConfig {
    const { self, gatherMonitors = false } = this.config;
    return {
      self,
      name: this.#name,
      digest,
      nextCallId: () => this.nextCallId(),
      gatherMonitors,
      operationParameters: (resource) => operationParameterNames(this.kernel.cib, resource),
      placement: (node, resource) => placementOn(node, resource, this.kernel.cib, this.rules.momentAt(this.nowMs)),
      unknownTimeoutMs: (resource) => unknownTimeoutMs(resource, this.kernel.cib, this.rules.momentAt(this.nowMs)),
    };
  }

  /**
   * On the coordinator: checks a proposed change, and returns the CIB to commit or a refusal. Changes requested by the
   * coordinator's own components skip the first check (guard.ts).
   */
  #admit(change: ProposedChange): Element | ConfigurationProblem {
    const isOwn = change.from === this.config.self && this.requesters.has(change.request.id);
    const next = isOwn ? change.next : guardChange(this.config, change);
    if ("code" in next) return next;

    // The roster service bases its changes on the committed quorum request. Refuse such a change if an uncommitted one,
    // such as the end of the unfenced mode, has replaced that request.
    const requestIn = (cib: Element) => JSON.stringify(quorumRequestOf(cib));
    const isOfRoster = isOwn && this.requesters.get(change.request.id) === "roster";
    if (isOfRoster && requestIn(change.previous) !== requestIn(this.kernel.cib))
      return { code: "busy", text: "The quorum mode is changing. Try again." };

    const admitted = admitUnfenced({ ...change, next }, this.kernel.standing, this.config.kernel.quorum);
    return "code" in admitted ? admitted : this.tickets.admit({ ...change, next: admitted }, this.nowMs);
  }

  /** Ids for agent and device calls, unique across all incarnations of the node. */
  nextCallId(): number {
    this.#lastCallId += 1;
    return this.#lastCallId;
  }

  deadlineMs(): number | undefined {
    let first = this.rules.deadlineMs();
    for (const part of COMPONENTS) first = earliest(first, this[part].deadlineMs());
    return first;
  }

  /** This node's <node_state> as it would write it itself. */
  get ownState(): Element {
    return ownNodeState(this.kernel.cib, this.executor.lrm, { ...this.config, name: this.#name });
  }
}
