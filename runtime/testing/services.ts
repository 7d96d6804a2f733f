// Runs the resource agents of one simulated host against their fake worlds, and tracks the actual state of each service.

import { AgentError, isAgentError } from "../../sdk/mod.ts";
import { readMonitorAnswer } from "../../sdk/monitor-answer.ts";
import { createFakeWorld, type FakeWorld, type TruthfulService } from "../../sdk/testing/mod.ts";
import { withFailedReload } from "../model/failed-reload.ts";
import { reportAttribute, reportText } from "../model/records/resource-report.ts";
import type { AgentCall, AgentOutcome, AgentVerb } from "../services/calls.ts";
import { notificationOf } from "../services/notifications.ts";
import type { ResourceState } from "../sim/observations.ts";
import { type AgentHost, baseName } from "../sim/surroundings.ts";
import { inCluster, type OwnNode } from "./cluster-context.ts";
import type { Service } from "./story.ts";
import type { CallEnd, VirtualCalls } from "./virtual-call.ts";

/** A fault injected into the next call of a verb. */
export type Mishap = "hang" | "fail";

export interface ServicesSetup {
  readonly node: OwnNode;
  readonly resources: Readonly<Record<string, Service>>;
  /** Validated, with defaults. */
  readonly parameters: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  readonly calls: VirtualCalls;
  /** Returns and clears the fault injected for this call. */
  readonly mishap: (resource: string, verb: AgentVerb) => Mishap | undefined;
  readonly onAttribute: (name: string, value: string | null) => void;
  readonly changed: (resource: string, state: ResourceState) => void;
}

interface Installed {
  readonly world: FakeWorld;
  readonly truth: TruthfulService | undefined;
  /** As last reported by the agent. */
  state: ResourceState;
  /** Started by `ctx.daemon`. */
  isDaemon: boolean;
  /** The error of its last reload, until a later reload or start. */
  failedReload?: string | undefined;
}

interface Running {
  readonly abort: () => void;
  readonly drop: () => void;
}

/** Directories that are empty after a boot. */
const VOLATILE = /^\/(run|tmp|dev|proc)\//;

const LEADS_TO: Readonly<Partial<Record<AgentVerb, ResourceState>>> = {
  start: "running",
  stop: "stopped",
  promote: "promoted",
  demote: "running",
  migrateFrom: "running",
};

export class Services implements AgentHost {
  readonly #setup: ServicesSetup;
  readonly #installed = new Map<string, Installed>();
  /** `ctx.state` of each resource. It survives restarts and power loss. */
  readonly #states = new Map<string, Map<string, string>>();
  readonly #calls = new Map<number, Running>();
  readonly #reporting = new Set<string>();

  constructor(setup: ServicesSetup) {
    this.#setup = setup;
  }

  world(resource: string): FakeWorld {
    return this.#install(resource).world;
  }

  state(resource: string): ResourceState {
    const found = this.#installed.get(resource);
    if (found === undefined) return "stopped";
    if (found.truth !== undefined) return found.truth.state();
    const lives = found.world.daemon() !== undefined;
    if (found.isDaemon && !lives) return "stopped";
    return found.state === "stopped" && lives ? "running" : found.state;
  }

  active(): string[] {
    return [...this.#installed.keys()].filter((resource) => this.state(resource) !== "stopped").sort();
  }

  crash(resource: string): void {
    const { truth, world } = this.#install(resource);
    if (truth?.kill !== undefined) truth.kill();
    else if (world.daemon() !== undefined) world.endDaemon("It was killed");
    else throw new Error(`Nothing of ${resource} can die on ${this.#setup.node.name}: give its world a \`kill\`.`);
  }

  /** Power loss: all services die, and only files on disk survive. */
  killed(): void {
    this.processEnded();
    const before = [...this.#installed];
    this.#installed.clear();
    for (const [resource, { world }] of before) {
      const files = [...world.files].filter(([path]) => !VOLATILE.test(path));
      for (const [path, text] of files) this.#install(resource).world.files.set(path, text);
      this.#setup.changed(resource, "stopped");
    }
  }

  /** Systole has exited; the services keep running. */
  processEnded(): void {
    for (const { drop } of this.#calls.values()) drop();
    this.#calls.clear();
  }

  abort(id: number): void {
    this.#calls.get(id)?.abort();
  }

  perform(call: AgentCall, answer: (outcome: AgentOutcome) => void): void {
    const resource = baseName(call.resource.id);
    const service = this.#setup.resources[resource];
    const parameters = this.#setup.parameters[resource];
    if (service === undefined || parameters === undefined) throw new Error(`there is no service ${resource}`);
    const mishap = this.#setup.mishap(resource, call.verb);
    const installed = this.#install(resource);
    const context = installed.world.context(parameters, { intervalMs: call.intervalMs });
    const running = this.#setup.calls.begin({
      context: inCluster(context, this.#setup.node, call.resource.id),
      invoke: async (ctx) => {
        if (mishap === "hang") await new Promise(() => undefined);
        if (mishap === "fail") throw new Error(`The ${call.verb} fails, as the story says.`);
        return await invoke(service, call, ctx);
      },
      timeoutMs: call.timeoutMs,
      state: this.#stateOf(resource),
      onDeed: (name, args) => this.#heed(resource, name, args),
      ended: (how) => {
        this.#calls.delete(call.id);
        const outcome = outcomeOf(call, how);
        this.#learn(resource, installed, call.verb, outcome);
        if (call.verb === "monitor" || call.verb === "stop") this.#report(resource, call.verb, how);
        // As on a node: an agent that can reload needs no restart for any parameter.
        answer(service.agent.spec.reload === undefined ? outcome : { ...outcome, notes: { restart: [] } });
      },
    });
    this.#calls.set(call.id, running);
  }

  /** As on a node, a report lasts until the next monitor or stop. */
  #report(resource: string, verb: "monitor" | "stop", how: CallEnd): void {
    const read = verb === "monitor" && "answer" in how ? readMonitorAnswer(how.answer) : undefined;
    const own = read !== undefined && "report" in read ? read.report : undefined;
    const runs = read?.state === "running" || read?.state === "promoted";
    const failure = runs ? this.#install(resource).failedReload : undefined;
    const text = reportText(failure === undefined ? (own ?? {}) : withFailedReload(own, failure));
    if (text !== null) this.#reporting.add(resource);
    else if (!this.#reporting.delete(resource)) return;
    this.#setup.onAttribute(reportAttribute(resource), text);
  }

  #install(resource: string): Installed {
    const known = this.#installed.get(resource);
    if (known !== undefined) return known;
    const made = this.#setup.resources[resource]?.world?.() ?? createFakeWorld();
    const installed: Installed =
      "world" in made
        ? { world: made.world, truth: made, state: "stopped", isDaemon: false }
        : { world: made, truth: undefined, state: "stopped", isDaemon: false };
    this.#installed.set(resource, installed);
    return installed;
  }

  #stateOf(resource: string): Map<string, string> {
    const known = this.#states.get(resource) ?? new Map<string, string>();
    this.#states.set(resource, known);
    return known;
  }

  /** Forwards attribute changes and promotion scores to the cluster. */
  #heed(resource: string, name: string, [first, second]: readonly unknown[]): void {
    const { onAttribute } = this.#setup;
    if (name === "promotionScore") onAttribute(`master-${resource}`, first === undefined ? null : String(first));
    if (name === "attributes.set") onAttribute(String(first), String(second));
    if (name === "attributes.remove") onAttribute(String(first), null);
  }

  #learn(resource: string, installed: Installed, verb: AgentVerb, outcome: AgentOutcome): void {
    const before = installed.state;
    installed.isDaemon ||= installed.world.daemon() !== undefined;
    if (outcome.outcome === "state") installed.state = outcome.state;
    else if (outcome.outcome === "done") installed.state = LEADS_TO[verb] ?? before;
    if (verb === "start" || verb === "migrateFrom") installed.failedReload = undefined;
    if (verb === "reload") installed.failedReload = outcome.outcome === "done" ? undefined : outcome.reason;
    // As on a node: a stopped instance loses its promotion score.
    if (verb === "stop" && outcome.outcome === "done") this.#setup.onAttribute(`master-${resource}`, null);
    if (installed.state !== before) this.#setup.changed(resource, installed.state);
  }
}

type Invoked = Parameters<Service["agent"]["spec"]["start"]>[0];

/** Calls the agent function for a verb. A missing `notify` is no error. */
async function invoke({ agent }: Service, call: AgentCall, ctx: Invoked): Promise<unknown> {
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
      return await spec.reload?.(ctx);
    case "veto":
      return await spec.promotion?.veto?.(ctx, { target: call.meta["target"], isPreview: false });
    case "action": {
      const name = call.meta["action"] ?? "";
      const action = new Map(Object.entries(spec.actions ?? {})).get(name);
      if (action === undefined) throw new AgentError("unimplemented", `Agent ${spec.name} has no action "${name}".`);
      return await action.run(ctx);
    }
    default:
      return await spec[call.verb](ctx);
  }
}

function outcomeOf({ verb, timeoutMs }: AgentCall, how: CallEnd): AgentOutcome {
  if ("error" in how) {
    const reason = how.error instanceof Error ? how.error.message : String(how.error);
    if (how.late) return { outcome: "timeout", reason: `${verb} had no end within ${timeoutMs} ms` };
    return { outcome: "error", code: isAgentError(how.error) ? how.error.code : "generic", reason };
  }
  const { answer } = how;
  if (verb === "veto" && answer !== undefined) return { outcome: "error", code: "generic", reason: String(answer) };
  if (verb === "action") return { outcome: "done", reason: String(answer) };
  if (verb !== "monitor") return { outcome: "done" };
  const read = readMonitorAnswer(answer);
  if (read === undefined) return { outcome: "unknown", reason: `monitor answered ${JSON.stringify(answer)}` };
  return read.state === "failed" ? { outcome: "state", ...read } : { outcome: "state", state: read.state };
}
