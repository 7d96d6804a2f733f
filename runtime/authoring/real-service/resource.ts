// One instance of the agent under test: single calls, and whole operations with the executor's own steps.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import type { PreflightResult } from "../../../sdk/mod.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { parseMilliseconds } from "../../model/values/duration.ts";
import { runOperation } from "../../plugin-host/agent-operations.ts";
import { readParameters } from "../../plugin-host/manifests.ts";
import type { AgentCall, AgentOutcome } from "../../services/calls.ts";
import { agentCall, DEFAULT_OPERATION_TIMEOUT_MS } from "../../services/executor/run.ts";
import type { Operation } from "../../services/operation.ts";
import { notificationMeta } from "../agent/notification.ts";
import { type HostedAgent, NODE } from "./hosted-agent.ts";

const RECURRING_INTERVAL_MS = 10_000;
/** How many monitors an instance gets to set its promotion score. Even an election among one node needs a few. */
const ELECTION_MONITORS = 15;
const SCORE_POLL_MS = 200;
const ROLE_AFTER = { start: "running", stop: undefined, promote: "promoted", demote: "running" } as const;

export type Action = keyof typeof ROLE_AFTER;

/** The failure of a start whose read-back has found the service promoted. */
export const STARTED_PROMOTED = 'after `start`, `monitor` returned "promoted"';

/** The result of a monitor. */
export interface Reading {
  /** `refused`: an error that means "cannot run here" in a probe. */
  readonly state: "running" | "promoted" | "stopped" | "failed" | "refused" | "timeout";
  readonly isActive: boolean;
  readonly isDegraded: boolean;
  /** A clause: "`monitor` returned "stopped"". */
  readonly text: string;
}

function stateOf(outcome: AgentOutcome): Reading["state"] {
  if (outcome.outcome === "state") return outcome.state;
  if (outcome.outcome === "timeout") return "timeout";
  const isRefusal = outcome.outcome === "error" && (outcome.code === "not-installed" || outcome.code === "arguments");
  return isRefusal ? "refused" : "failed";
}

export class Resource {
  readonly id: string;
  /** Validated, with defaults. */
  readonly values: Readonly<Record<string, unknown>>;
  readonly #agent: HostedAgent;
  readonly #parameters: Operation["parameters"];

  /** Throws PluginError for invalid parameters. */
  constructor(agent: HostedAgent, id: string, parameters: Operation["parameters"]) {
    this.id = id;
    this.values = readParameters(agent.manifest.parameters, parameters, id).values;
    this.#agent = agent;
    this.#parameters = parameters;
  }

  /** This resource, after an operator has given it the parameters of another. */
  changedTo(other: Resource): Resource {
    return new Resource(this.#agent, this.id, other.#parameters);
  }

  /** Whether it was started or found, and not stopped since. */
  get mayRun(): boolean {
    return this.#agent.host.mayRun(this.id);
  }

  /** The agent's own timeout. */
  timeoutMs(verb: string): number {
    return parseMilliseconds(this.#agent.manifest.timeouts[verb] ?? "") ?? DEFAULT_OPERATION_TIMEOUT_MS;
  }

  probe(): Promise<Reading> {
    return this.#read(this.#operation("monitor"));
  }

  monitor(limitMs?: number): Promise<Reading> {
    return this.#read({ ...this.#operation("monitor", limitMs), intervalMs: RECURRING_INTERVAL_MS });
  }

  /**
   * Monitors until the running instance offers itself for promotion, and returns whether it does. The cluster promotes
   * only such an instance.
   */
  async awaitCandidacy(): Promise<boolean> {
    const { cluster, manifest } = this.#agent;
    if (!manifest.functions.includes("promotion.promote")) return false;
    if (manifest.permissions.promotionScore !== true) return true;

    for (let round = 0; round < ELECTION_MONITORS; round += 1) {
      await this.monitor();
      // This attribute holds the promotion score.
      if (Number(cluster.attribute(NODE, `master-${this.id}`)) > 0) return true;
      await sleep(SCORE_POLL_MS);
    }
    return false;
  }

  async preflight(): Promise<PreflightResult> {
    return await this.#agent.host.preflight(this.#operation("preflight"));
  }

  /**
   * Calls one function of the agent, whatever the state is, without reading back. Resolves with its failure, as a
   * clause.
   */
  async call(verb: Action | "reload"): Promise<string | undefined> {
    const { outcome, reason } = await this.#call(this.#operation(verb), verb);
    return outcome === "done" ? undefined : `\`${verb}\` failed: ${reason}`;
  }

  /** Acts and reads the result back, as the cluster does. Resolves with the failure, as a clause. */
  async operate(action: Action, limitMs?: number): Promise<string | undefined> {
    let isPromoted = false;
    const perform = async (call: AgentCall): Promise<AgentOutcome> => {
      const outcome = await this.#agent.host.call(call);
      isPromoted = action === "start" && outcome.outcome === "state" && outcome.state === "promoted";
      // Turn a start that comes up promoted into an error. Otherwise the executor would poll until the timeout.
      return isPromoted ? { outcome: "error", code: "not-configured", reason: STARTED_PROMOTED } : outcome;
    };

    const { cluster } = this.#agent;
    await this.#notify(`pre-${action}`);
    const wasPromoted = cluster.roleOf(this.id) === "promoted";
    const { rc, reason } = await runOperation(this.#operation(action, limitMs), wasPromoted, perform);
    if (rc !== OCF.ok) return isPromoted ? STARTED_PROMOTED : `\`${action}\` failed: ${reason}`;

    cluster.setRole(this.id, ROLE_AFTER[action]);
    await this.#notify(`post-${action}`);
    return undefined;
  }

  /** Sends a notification, but only for promote and demote, which may depend on it. */
  async #notify(event: string): Promise<void> {
    if (!/mote$/.test(event)) return;
    const meta = notificationMeta(this.id, { event, node: NODE }, this.#agent.cluster);
    await this.#call({ ...this.#operation("notify"), meta }, "notify");
  }

  async #read(operation: Operation): Promise<Reading> {
    const outcome = await this.#call(operation, "monitor");
    const state = stateOf(outcome);
    const isActive = state === "running" || state === "promoted";
    const did = isActive || state === "stopped" ? `returned "${state}"` : `failed: ${outcome.reason}`;
    return { state, isActive, isDegraded: this.#agent.degraded.has(this.id), text: `\`monitor\` ${did}` };
  }

  #call(operation: Operation, verb: AgentCall["verb"]): Promise<AgentOutcome> {
    return this.#agent.host.call(agentCall(1, operation, verb, operation.timeoutMs));
  }

  #operation(action: string, limitMs = Number.POSITIVE_INFINITY): Operation {
    return {
      transitionKey: `1:1:0:${randomUUID()}`,
      operationKey: `${this.id}_${action}_0`,
      resource: { id: this.id, class: "ocf", provider: "systole", type: this.#agent.manifest.name },
      action,
      intervalMs: 0,
      timeoutMs: Math.min(this.timeoutMs(action), limitMs),
      startDelayMs: 0,
      parameters: this.#parameters,
      meta: {},
    };
  }
}
