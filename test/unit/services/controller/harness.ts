// Runs one controller, on n1 of three nodes, without a scheduler, a kernel or executors. The test plays all three: it
// queues plans in `plans`, announces views with `view`, and answers operations with `result`. Status changes are
// committed at once, unless `holdCommits` is set. `operations`, `fences`, `events` and `xml` show what has happened.
//
// The configuration has three resources: a and b are in a group, and so related, and c is unrelated to them.

import assert from "node:assert/strict";
import { formatXml, parseXml } from "../../../../runtime/formats/xml.ts";
import { applyEdits } from "../../../../runtime/kernel/cib/edits.ts";
import type { Element } from "../../../../runtime/kernel/cib/element.ts";
import type { Departure } from "../../../../runtime/kernel/membership/view.ts";
import type { QuorumState } from "../../../../runtime/kernel/messages.ts";
import { Controller, type ControllerEffect } from "../../../../runtime/services/controller/controller.ts";
import type { Scheduler, WantedVoters } from "../../../../runtime/services/controller/effects.ts";
import type { ControllerInput } from "../../../../runtime/services/controller/inputs.ts";
import type { PlanRequest } from "../../../../runtime/services/messages.ts";
import { machineObservers } from "../../../../runtime/services/observers.ts";
import type { Operation, OperationResult } from "../../../../runtime/services/operation.ts";
import type { ScheduleOptions } from "../../../../runtime/services/scheduler/result.ts";
import type { GraphAction, Synapse } from "../../../../runtime/services/transition.ts";

export const RUN_ID = "11111111-1111-1111-1111-111111111111";
export const CONFIGURATION = `<configuration><crm_config><cluster_property_set id="o"><nvpair id="o1" name="cluster-recheck-interval" value="15min"/></cluster_property_set></crm_config><nodes><node id="1" uname="n1"/><node id="2" uname="n2"/><node id="3" uname="n3"/></nodes><resources><group id="g"><primitive id="a"/><primitive id="b"/></group><primitive id="c"/></resources><constraints/></configuration>`;

/** An action of a scripted plan. `after` has the ids of the actions that it waits for. */
export type Step = {
  readonly id: number;
  readonly after?: readonly number[];
  readonly priority?: number;
} & Partial<GraphAction>;

/** The action `id` of a plan: an operation of the resource `name` on the node with this number. */
export function resource(id: number, operation: string, name: string, node: number, more: Partial<Step> = {}): Step {
  return {
    id,
    kind: "resource",
    operation,
    node: `n${node}`,
    nodeId: `${node}`,
    primitive: { id: name, class: "ocf", provider: "systole", type: "dummy" },
    ...more,
  };
}

/** The action `id` of a plan: power off the node with this number. */
export function fence(id: number, node: number, more: Partial<Step> = {}): Step {
  const attributes = { CRM_meta_stonith_action: "off" };
  return { id, kind: "cluster", operation: "stonith", node: `n${node}`, nodeId: `${node}`, attributes, ...more };
}

function synapse({ id, after = [], priority = 0, ...action }: Step): Synapse {
  const { operation = "", attributes = {}, kind = "pseudo", primitive } = action;
  const all: Record<string, string> = { CRM_meta_timeout: "20000", ...attributes };
  const operationKey = `${primitive?.id ?? "x"}_${operation}_${all["CRM_meta_interval"] ?? 0}`;
  return { id, priority, inputs: after, action: { operationKey, ...action, id, kind, operation, attributes: all } };
}

export class Harness {
  nowMs = 1000;
  readonly nodes = [1, 2, 3].map((id) => ({ id, name: `n${id}` }));
  cib: Element;
  /** Plans in the order in which they are asked for; afterwards there is nothing to do. */
  readonly plans: (readonly Step[])[] = [];
  /** The number of plans that were made. */
  planned = 0;
  planOptions: ScheduleOptions | undefined;
  changes = 0;
  planTookMs = 0;
  plansInBackground = false;
  readonly #schedule: Scheduler;
  batchLimit = 0;
  recheckAtEpochSeconds: number | undefined;
  readonly effects: ControllerEffect[] = [];
  readonly controller: Controller;
  holdCommits = false;
  /** The members that do not report their pending operations in a new view. */
  readonly silent = new Set<number>();
  /** The pending operations that each other member reports then. */
  readonly busy = new Map<number, readonly Operation[]>();
  /** The incarnation of each node that has restarted. The default is 1. */
  readonly incarnations = new Map<number, number>();
  #viewNumber = 0;
  #callId = 0;

  constructor(voters?: WantedVoters, hasIdleAgents = false) {
    this.cib = parseXml(`<cib>${CONFIGURATION}<status/></cib>`);
    const schedule: Scheduler = (_cib, options) => {
      this.planned += 1;
      this.planOptions = options;
      const steps = this.plans.shift() ?? [];
      const graph = {
        clusterDelayMs: 60_000,
        stonithTimeoutMs: 60_000,
        batchLimit: this.batchLimit,
        attributes: {},
        synapses: steps.map(synapse),
        ...(this.recheckAtEpochSeconds === undefined ? {} : { recheckAtEpochSeconds: this.recheckAtEpochSeconds }),
      };
      const { planTookMs: tookMs } = this;
      return { graph, placements: [], summary: [], assignment: [], problems: [], quorate: true, tookMs };
    };
    this.#schedule = schedule;
    const plansInBackground = () => this.plansInBackground;
    const { nodes } = this;
    const shared = { md5Hex: () => "0", digest: () => "0", runId: RUN_ID, timeZoneOffsetMinutes: 0 };
    const wanted = voters === undefined ? {} : { voters };
    const config = { self: 1, nodes, ...wanted, schedule, plansInBackground, hasIdleAgents, ...shared };
    this.controller = new Controller(config, this.cib, { loops: machineObservers().loops });
    this.give({ type: "wall-clock", epochMs: 1_700_000_000_000 });
  }

  give(input: ControllerInput): void {
    for (const effect of this.controller.step(input, this.nowMs)) {
      this.effects.push(effect);
      if (effect.type === "change" && !this.holdCommits) this.#commit(effect);
    }
  }

  #commit(effect: ControllerEffect & { type: "change" }): void {
    const edited = applyEdits(this.cib, effect.request.edits);
    assert(edited.ok);
    this.cib = edited.cib;
    this.give({ type: "cib", cib: this.cib });
    const version = { adminEpoch: 0, epoch: 0, numUpdates: 1 };
    this.give({ type: "answer", requestId: effect.request.id, outcome: { outcome: "done", version } });
  }

  /** Installs a view of these members. It is primary and n1 is its coordinator, unless `more` says otherwise. */
  view(ids: readonly number[], more: Partial<QuorumState> & { departures?: readonly Departure[] } = {}): void {
    this.#viewNumber += 1;
    const { departures = [], ...rest } = more;
    const same = { featureLevel: 1, primaryNumber: 1, seniority: 1 };
    const members = ids.map((id) => ({ id, incarnation: this.incarnations.get(id) ?? 1, ...same }));
    const quorumState: QuorumState = {
      view: { id: { number: this.#viewNumber, proposer: 1 }, members, departures },
      coordinator: 1,
      quorate: true,
      primary: true,
      established: true,
      primaryNumber: 1,
      votes: ids.length,
      expectedVotes: 3,
      reason: "",
      missing: [],
      ...rest,
    };
    this.give({ type: "standing", standing: quorumState });
    for (const id of ids) if (!this.silent.has(id)) this.underWay(id, ...(this.busy.get(id) ?? []));
  }

  /** Plans requested from the planner thread. */
  get planRequests(): readonly PlanRequest[] {
    return this.effects.filter((effect) => effect.type === "plan");
  }

  /** The planner thread answers the last request with this plan. */
  planArrives(...steps: readonly Step[]): void {
    const { id, cib, nowEpochSeconds } = this.planRequests.at(-1) ?? assert.fail("no plan was asked for");
    this.plans.unshift(steps);
    this.give({ type: "planned", id, plan: this.#schedule(cib, { nowEpochSeconds, md5Hex: () => "0" }) });
  }

  /** A member's response to the operation sync. */
  underWay(node: number, ...operations: readonly Operation[]): void {
    const viewNumber = this.#viewNumber;
    this.give({ type: "operations-under-way", node, viewNumber, operations });
  }

  /** Commits an irrelevant change of the configuration, which causes a plan. */
  configurationChanges(): void {
    this.changes += 1;
    const edited = applyEdits(this.cib, [
      { edit: "set", path: [{ name: "configuration" }, { name: "tags" }], attributes: { x: `${this.changes}` } },
    ]);
    assert(edited.ok);
    this.cib = edited.cib;
    this.give({ type: "cib", cib: this.cib });
    if ((this.controller.deadlineMs() ?? Number.POSITIVE_INFINITY) <= this.nowMs) this.give({ type: "tick" });
  }

  /** Operations given to nodes, as "n2 start a". */
  get operations(): string[] {
    return this.sent.map(({ to, operation }) => `n${to} ${operation.action} ${operation.resource.id}`);
  }

  get sent(): { to: number; operation: Operation }[] {
    return this.effects.flatMap((effect) =>
      effect.type === "send" && effect.message.type === "operation"
        ? [{ to: effect.to, operation: effect.message.operation }]
        : [],
    );
  }

  get fences(): string[] {
    return this.effects.flatMap((effect) => (effect.type === "fence" ? [effect.target] : []));
  }

  get events(): string[] {
    return this.effects.flatMap((effect) => (effect.type === "event" ? [effect.event.text] : []));
  }

  /**
   * Ends the operation at this index of `sent` (-1 is the latest) with an exit code: 0 is success, 7 is "not running".
   */
  result(at: number, rc = 0, more: Partial<OperationResult> = {}): void {
    const { to, operation } = this.sent.at(at) ?? assert.fail(`no operation ${at}`);
    this.#callId += 1;
    const times = { startedEpochMs: 1_700_000_000_000, execTimeMs: 5, queueTimeMs: 0 };
    const ended = { callId: this.#callId, rc, status: "done", reason: "" } as const;
    const result: OperationResult = { operation, node: to, incarnation: 1, ...ended, ...times, ...more };
    this.give({ type: "operation-result", result });
  }

  fenced(target: string, ok = true): void {
    const record = { target, action: "off", state: ok ? "done" : "failed", epochMs: 0, durationMs: 1 } as const;
    this.give({ type: "fence-outcome", record, ok });
  }

  get xml(): string {
    return formatXml(this.cib);
  }
}

/** A harness in a view of all three nodes. The first of these plans has begun, and the others are queued. */
export function started(...plans: readonly (readonly Step[])[]): Harness {
  const harness = new Harness();
  harness.plans.push(...plans);
  harness.view([1, 2, 3]);
  return harness;
}
