// Runs the resource agents of one simulated host, and tracks the actual state of each service. Each agent runs against
// a fake world: the SDK's stand-in for the files, commands and processes of a machine.

import { AgentError, isAgentError } from "../../sdk/mod.ts";
import { parseMonitorResult } from "../../sdk/monitor-result.ts";
import { createFakeWorld, type FakeWorld, type TruthfulService } from "../../sdk/testing/mod.ts";
import { withFailedReload } from "../model/history/failed-reload.ts";
import { unknownReport } from "../model/history/unknown-state.ts";
import { reportAttribute, reportText, withStatedCause } from "../model/records/resource-report.ts";
import type { AgentCall, AgentOutcome, AgentVerb, ResourceIdentity } from "../services/calls.ts";
import { placementOf } from "../services/executor/placement-meta.ts";
import { notificationOf } from "../services/notifications.ts";
import { type AgentHost, baseName } from "../sim/environment.ts";
import type { ResourceState } from "../sim/observations.ts";
import { inCluster, type LocalNode } from "./cluster-context.ts";
import type { Service } from "./types.ts";
import type { CallResult, RunningCall, VirtualCalls } from "./virtual-call.ts";

/** A fault injected into the next call of a verb. */
export type InjectedFault = "hang" | "fail";

export interface AgentRunnerDeps {
  readonly node: LocalNode;
  readonly resources: Readonly<Record<string, Service>>;
  /** Validated, with defaults. */
  readonly parameters: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly calls: VirtualCalls;
  /** Returns and clears the fault injected for this call. */
  readonly takeFault: (resource: string, verb: AgentVerb) => InjectedFault | undefined;
  readonly onAttribute: (name: string, value: string | null) => void;
  readonly changed: (resource: string, state: ResourceState) => void;
}

interface InstalledService {
  readonly world: FakeWorld;
  /** Tells the service's actual state, if the test has supplied a world that can. */
  readonly truth: TruthfulService | undefined;
  /** As last reported by the agent. */
  state: ResourceState;
  /** Started by `ctx.daemon`. */
  isDaemon: boolean;
  /** The error of its last reload, until a later reload or start. */
  failedReload?: string | undefined;
}

/** Directories that are empty after a boot. */
const VOLATILE = /^\/(run|tmp|dev|proc)\//;

const STATE_AFTER: Readonly<Partial<Record<AgentVerb, ResourceState>>> = {
  start: "running",
  stop: "stopped",
  promote: "promoted",
  demote: "running",
  migrateFrom: "running",
};

export class AgentRunner implements AgentHost {
  readonly #deps: AgentRunnerDeps;
  readonly #installed = new Map<string, InstalledService>();
  /** `ctx.state` of each resource. It survives restarts and power loss. */
  readonly #states = new Map<string, Map<string, string>>();
  readonly #calls = new Map<number, RunningCall>();
  readonly #reporting = new Set<string>();
  /** The start records, by instance. */
  readonly #recorded = new Map<string, ResourceIdentity>();

  constructor(setup: AgentRunnerDeps) {
    this.#deps = setup;
  }

  world(resource: string): FakeWorld {
    return this.#install(resource).world;
  }

  state(resource: string): ResourceState {
    const found = this.#installed.get(resource);
    if (found === undefined) return "stopped";
    if (found.truth !== undefined) return found.truth.state();
    const isAlive = found.world.daemon() !== undefined;
    if (found.isDaemon && !isAlive) return "stopped";
    return found.state === "stopped" && isAlive ? "running" : found.state;
  }

  active(): string[] {
    return [...this.#installed.keys()].filter((resource) => this.state(resource) !== "stopped").sort();
  }

  /** The resources that may be running here. */
  recorded(): ResourceIdentity[] {
    return [...this.#recorded.values()];
  }

  crash(resource: string): void {
    const { truth, world } = this.#install(resource);
    if (truth?.kill !== undefined) truth.kill();
    else if (world.daemon() !== undefined) world.endDaemon("It was killed");
    else throw new Error(`Nothing of ${resource} can die on ${this.#deps.node.name}: give its world a \`kill\`.`);
  }

  /** Power loss: all services die, and only files on disk survive. */
  killed(): void {
    this.processEnded();
    const before = [...this.#installed];
    this.#installed.clear();
    this.#recorded.clear();
    for (const [resource, { world }] of before) {
      const files = [...world.files].filter(([path]) => !VOLATILE.test(path));
      for (const [path, text] of files) this.#install(resource).world.files.set(path, text);
      this.#deps.changed(resource, "stopped");
    }
  }

  /** Systole has exited; the services keep running. */
  processEnded(): void {
    for (const running of this.#calls.values()) running.drop();
    this.#calls.clear();
  }

  abort(id: number): void {
    this.#calls.get(id)?.abort();
  }

  perform(call: AgentCall, respond: (outcome: AgentOutcome) => void): void {
    const resource = baseName(call.resource.id);
    const service = this.#deps.resources[resource];
    const parameters = this.#deps.parameters[resource];
    if (service === undefined || parameters === undefined) throw new Error(`there is no service ${resource}`);
    const fault = this.#deps.takeFault(resource, call.verb);
    const installed = this.#install(resource);
    const context = installed.world.context(parameters, { intervalMs: call.intervalMs });
    if (call.verb === "start" || call.verb === "migrateFrom") this.#recorded.set(call.resource.id, call.resource);

    const running = this.#deps.calls.begin({
      context: inCluster({ ...context, placement: placementOf(call) }, this.#deps.node, call.resource.id),
      invoke: async (ctx) => {
        if (fault === "hang") await new Promise(() => undefined);
        if (fault === "fail") throw new Error(`The ${call.verb} fails (injected fault).`);
        return await invoke(service, call, ctx);
      },
      timeoutMs: call.timeoutMs,
      state: this.#stateOf(resource),
      onCapabilityCall: (name, args) => this.#forwardAttributes(resource, name, args),
      ended: (result) => {
        this.#calls.delete(call.id);
        const outcome = outcomeOf(call, result);
        this.#updateState(resource, installed, call.verb, outcome);
        this.#updateRecord(call, outcome);
        if (call.verb === "monitor" || call.verb === "stop") this.#report(resource, call.verb, result);
        // If the agent can reload at all, report that no parameter needs a restart. `TestCluster.reload` then reloads.
        const { reload, reloadable } = service.agent.spec;
        respond((reload ?? reloadable) === undefined ? outcome : { ...outcome, notes: { restart: [] } });
      },
    });
    this.#calls.set(call.id, running);
  }

  /** Publishes a monitor's report as a node attribute. As on a real node, it lasts until the next monitor or stop. */
  #report(resource: string, verb: "monitor" | "stop", result: CallResult): void {
    const read = verb === "monitor" && "answer" in result ? parseMonitorResult(result.answer) : undefined;
    const unknown = read?.state === "unknown" ? unknownReport(read.reason) : undefined;
    const own = read !== undefined && "report" in read ? read.report && withStatedCause(read.report) : unknown;
    const runs = read?.state === "running" || read?.state === "promoted";
    const failure = runs ? this.#install(resource).failedReload : undefined;
    const text = reportText(failure === undefined ? (own ?? {}) : withFailedReload(own, failure));
    if (text !== null) this.#reporting.add(resource);
    else if (!this.#reporting.delete(resource)) return;
    this.#deps.onAttribute(reportAttribute(resource), text);
  }

  #install(resource: string): InstalledService {
    const known = this.#installed.get(resource);
    if (known !== undefined) return known;
    const fake = this.#deps.resources[resource]?.world?.() ?? createFakeWorld();
    const installed: InstalledService =
      "world" in fake
        ? { world: fake.world, truth: fake, state: "stopped", isDaemon: false }
        : { world: fake, truth: undefined, state: "stopped", isDaemon: false };
    this.#installed.set(resource, installed);
    return installed;
  }

  #stateOf(resource: string): Map<string, string> {
    const known = this.#states.get(resource) ?? new Map<string, string>();
    this.#states.set(resource, known);
    return known;
  }

  /** Forwards attribute changes and promotion scores to the cluster. */
  #forwardAttributes(resource: string, name: string, [first, second]: readonly unknown[]): void {
    const { onAttribute } = this.#deps;
    if (name === "promotionScore") onAttribute(`master-${resource}`, first === undefined ? null : String(first));
    if (name === "attributes.set") onAttribute(String(first), String(second));
    if (name === "attributes.remove") onAttribute(String(first), null);
  }

  /**
   * Updates the start record as a real node does: a probe that finds the service creates it, and an observed stop ends
   * it.
   */
  #updateRecord({ verb, intervalMs, resource }: AgentCall, outcome: AgentOutcome): void {
    if (verb === "stop" && outcome.outcome === "done") this.#recorded.delete(resource.id);
    if (verb !== "monitor" || intervalMs > 0 || outcome.outcome !== "state") return;

    if (outcome.state === "stopped") this.#recorded.delete(resource.id);
    else this.#recorded.set(resource.id, resource);
  }

  #updateState(resource: string, installed: InstalledService, verb: AgentVerb, outcome: AgentOutcome): void {
    const before = installed.state;
    installed.isDaemon ||= installed.world.daemon() !== undefined;
    if (outcome.outcome === "state") installed.state = outcome.state;
    else if (outcome.outcome === "done") installed.state = STATE_AFTER[verb] ?? before;
    if (verb === "start" || verb === "migrateFrom") installed.failedReload = undefined;
    if (verb === "reload") installed.failedReload = outcome.outcome === "done" ? undefined : outcome.reason;
    // As on a node: a stopped instance loses its promotion score.
    if (verb === "stop" && outcome.outcome === "done") this.#deps.onAttribute(`master-${resource}`, null);
    if (installed.state !== before) this.#deps.changed(resource, installed.state);
  }
}

type AgentContext = Parameters<Service["agent"]["spec"]["start"]>[0];

/** Calls the agent function for a verb. A missing `notify` is no error. */
async function invoke({ agent }: Service, call: AgentCall, ctx: AgentContext): Promise<unknown> {
  const { spec } = agent;
  switch (call.verb) {
    case "promote":
    case "demote":
      return await spec.promotion?.[call.verb](ctx);
    case "migrateTo":
      return await spec.migration?.to(ctx, call.meta["migrate_target"] ?? "");
    case "migrateFrom":
      return await spec.migration?.from(ctx, call.meta["migrate_source"] ?? "");
    case "notify": {
      const notification = notificationOf(call);
      return notification === undefined ? undefined : await spec.notify?.(ctx, notification);
    }
    case "reload":
      return void (await spec.reload?.(ctx));
    case "veto": {
      const { target, stopping } = call.meta;
      if (stopping !== undefined) return await spec.promotion?.vetoStop?.(ctx, { nodes: stopping.split(" ") });
      return await spec.promotion?.veto?.(ctx, { target, isPreview: false });
    }
    case "action": {
      const name = call.meta["action"] ?? "";
      const action = new Map(Object.entries(spec.actions ?? {})).get(name);
      if (action === undefined) throw new AgentError("unimplemented", `Agent ${spec.name} has no action "${name}".`);
      return await action.run(ctx);
    }
    case "release":
      return undefined;
    default:
      return await spec[call.verb](ctx);
  }
}

function outcomeOf({ verb, timeoutMs }: AgentCall, result: CallResult): AgentOutcome {
  if ("error" in result) {
    const reason = result.error instanceof Error ? result.error.message : String(result.error);
    if (result.late) return { outcome: "timeout", reason: `${verb} timed out after ${timeoutMs} ms` };
    return { outcome: "error", code: isAgentError(result.error) ? result.error.code : "generic", reason };
  }
  const { answer } = result;
  if (verb === "veto" && answer !== undefined) return { outcome: "error", code: "generic", reason: String(answer) };
  if (verb === "action") return { outcome: "done", reason: String(answer) };
  if (verb !== "monitor") return { outcome: "done" };
  const read = parseMonitorResult(answer);
  if (read === undefined) return { outcome: "unknown", reason: `monitor returned ${JSON.stringify(answer)}` };
  if (read.state === "unknown") return { outcome: "unknown", reason: read.reason, isAnswer: true };
  return read.state === "failed" ? { outcome: "state", ...read } : { outcome: "state", state: read.state };
}
