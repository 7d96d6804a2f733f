// Harness for resource agent scenarios: calls the agent's functions and asserts the state of its service.

import { formatMonitorResult, parseMonitorResult } from "../../../monitor-result.ts";
import type { AnyResourceAgentSpec, ResourceState, UnknownState } from "../../../resource-agent.ts";
import type { FakeWorld } from "../../fakes.ts";
import type { CallResult } from "../caller.ts";
import { recordEvidence } from "../evidence.ts";
import { type PluginFunction, Violation } from "../finding.ts";
import {
  advanceTime,
  type CallOptions,
  Harness,
  type KitContext,
  messageOf,
  type ParameterValues,
} from "../harness.ts";
import type { KitSetup } from "../report.ts";
import { timeoutMsOf } from "../timeouts.ts";
import type { AgentWorld, TruthfulService } from "./service.ts";

/** The setup of the conformance kit for a resource agent. */
export interface ResourceAgentSetup extends KitSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /**
   * Creates a fake world in which the service is installed and stopped. Called for each rule. The kit adds the files
   * and the health check that `defineDaemon` declares, unless the world has them.
   */
  readonly world?: () => FakeWorld | TruthfulService;
  /**
   * Parameter overrides for a second instance in the same world. Default: derived by the kit. False: a machine can run
   * only one instance.
   */
  readonly sibling?: Readonly<Record<string, unknown>> | false;
  /**
   * What differs on a second node, which shares only remote servers and `ctx.record` with the first. Default: only
   * `ctx.node`. Give it if the agent identifies its machine by a parameter, a file, a program or a metadata service.
   * False: the service does not belong to one node.
   */
  readonly secondNode?:
    | { readonly parameters?: Readonly<Record<string, unknown>>; readonly world?: () => FakeWorld }
    | false;
}

/** Agent functions whose only argument is the context. */
export type Verb = "monitor" | "start" | "stop" | "promote" | "demote" | "reload" | "preflight";

function functionOf(
  spec: AnyResourceAgentSpec<UnknownState>,
  verb: Verb,
): ((ctx: KitContext) => Promise<unknown>) | undefined {
  if (verb === "promote" || verb === "demote") return spec.promotion?.[verb];
  return verb === "reload" || verb === "preflight" ? spec[verb]?.bind(spec) : spec[verb];
}

/** The result of `monitor`, without its report. */
export type Observation = ResourceState | UnknownState;

export function isUnknown(state: Observation): state is UnknownState {
  return typeof state === "object" && "unknown" in state;
}

/** The operations after which a node repeats `monitor`, until it shows the expected state. */
const CONFIRMED = ["start", "stop", "promote", "demote"] as const;
type Confirmed = (typeof CONFIRMED)[number];
const MAX_CONFIRMATIONS = 10;

/** The timeout of an operation that declares none. */
export const USUAL_TIMEOUT = "20s";

export function formatState(state: Observation): string {
  return typeof state === "string" ? `"${state}"` : JSON.stringify(state);
}

export interface AgentHarnessOptions {
  readonly spec: AnyResourceAgentSpec<UnknownState>;
  /** The definition as first loaded, for finding source locations. */
  readonly original: AnyResourceAgentSpec<UnknownState>;
  readonly setup: ResourceAgentSetup;
  readonly params: ParameterValues;
  /** Initial content of `ctx.state`. */
  readonly state: Map<string, string> | undefined;
  readonly fake: AgentWorld;
  /**
   * The operations that were seen to return before they take effect, each with the state that it then reaches. All
   * scenarios of a report share this map.
   */
  readonly lateOperations: Map<Verb, Observation>;
}

export class AgentHarness {
  readonly spec: AnyResourceAgentSpec<UnknownState>;
  readonly harness: Harness;
  /** The actual state of the service and the hooks that disturb it, if the author's world provides them. */
  readonly truth: TruthfulService | undefined;
  readonly setup: ResourceAgentSetup;
  readonly #original: AnyResourceAgentSpec<UnknownState>;
  readonly #lateOperations: Map<Verb, Observation>;
  /** The latest operation, if it has succeeded and no state was asserted since. */
  #unconfirmed: Confirmed | undefined;

  constructor({ spec, original, setup, params, state, fake, lateOperations }: AgentHarnessOptions) {
    this.#lateOperations = lateOperations;
    this.spec = spec;
    this.setup = setup;
    this.#original = original;
    this.truth = "world" in fake ? fake : undefined;
    this.harness = new Harness(spec, "world" in fake ? fake.world : fake, params, state);
  }

  /** The original function, for source locations. */
  sourceOf(verb: Verb): PluginFunction {
    const { promotion, reload, preflight, monitor, start, stop } = this.#original;
    const works = { monitor, start, stop, reload, preflight, promote: promotion?.promote, demote: promotion?.demote };
    return works[verb] ?? start;
  }

  async call(verb: Verb, options?: CallOptions): Promise<CallResult> {
    const invoke = (ctx: KitContext) => functionOf(this.spec, verb)?.(ctx);
    const result = await this.harness.call(verb, this.sourceOf(verb), invoke, options);
    if ("error" in result.outcome) this.#unconfirmed = undefined;
    else if (verb !== "monitor") await this.#follow(verb, options);
    return result;
  }

  /** `when` ends the failure message. */
  async expectSuccess(rule: string, verb: Verb, when = ""): Promise<void> {
    await this.harness.expectSuccess(rule, when, verb, this.sourceOf(verb), (ctx) =>
      functionOf(this.spec, verb)?.(ctx),
    );
    await this.#follow(verb);
  }

  /**
   * Records an operation that has succeeded. If the operation is known to return before it takes effect, waits for that
   * effect.
   */
  async #follow(verb: Verb, { fault: _, ...options }: CallOptions = {}): Promise<void> {
    const operation = CONFIRMED.find((name) => name === verb);
    const wanted = this.#lateOperations.get(verb);
    if (operation !== undefined && wanted !== undefined) await this.#confirm(operation, wanted, options);
    this.#unconfirmed = wanted === undefined ? operation : undefined;
  }

  /** Repeats `monitor` within the operation's timeout. Returns whether it has confirmed the state. */
  async #confirm(operation: Confirmed, wanted: Observation, options?: CallOptions): Promise<boolean> {
    const pauseMs = timeoutMsOf(this.spec.timeouts?.[operation] ?? USUAL_TIMEOUT) / MAX_CONFIRMATIONS;
    for (let round = 0; round < MAX_CONFIRMATIONS; round += 1) {
      await advanceTime(this.harness.world, pauseMs);
      if ((await this.monitor(options)) === wanted) return true;
    }
    return false;
  }

  /** Like `monitor`, but gives the latest operation the time that a node gives it. */
  async #awaitState(wanted: Observation): Promise<Observation> {
    const operation = this.#unconfirmed;
    this.#unconfirmed = undefined;
    const seen = await this.monitor();
    if (seen === wanted || operation === undefined) return seen;

    // A node stops waiting if a start has promoted the service or has failed for good, or if a change of role has
    // failed.
    const isFailure = typeof seen === "object" && "failed" in seen;
    const isFinal =
      operation === "start" ? seen === "promoted" || (isFailure && seen.final) : operation !== "stop" && isFailure;
    if (isFinal || !(await this.#confirm(operation, wanted))) return seen;

    this.#lateOperations.set(operation, wanted);
    return wanted;
  }

  /** Returns the state from `monitor`, without its report. A rejection counts as failed. */
  async monitor(options?: CallOptions): Promise<Observation> {
    return this.stateOf(await this.call("monitor", options));
  }

  stateOf({ outcome }: CallResult): Observation {
    if ("error" in outcome) return { failed: messageOf(outcome.error) };

    recordEvidence("monitor-answers");
    const message = `\`monitor\` returned ${formatMonitorResult(outcome.answer)}`;
    const read = parseMonitorResult(outcome.answer);
    if (read === undefined || ("reason" in read && read.reason.trim() === ""))
      throw new Violation("monitor-answers", message, this.spec.monitor);
    if (read.state === "unknown") return { unknown: read.reason };
    if (read.state === "failed") return { failed: read.reason, ...(read.final && { final: true }) };
    if (read.state !== "stopped" && read.problems.length > 0)
      throw new Violation("monitor-answers", `${message}: ${read.problems.join("; ")}`, this.spec.monitor);
    return read.state;
  }

  /** Asserts both the result of `monitor` and the actual state. `when`: such as "after a second `start`". */
  async expectState(rule: string, wanted: "running" | "promoted" | "stopped", when: string): Promise<void> {
    const seen = await this.#awaitState(wanted);
    if (seen !== wanted)
      throw this.harness.violation(rule, `\`monitor\` returned ${formatState(seen)} ${when}`, this.spec.monitor);
    const truth = this.truth?.state() ?? wanted;
    if (truth !== wanted)
      throw this.harness.violation(
        rule,
        `the service is ${truth} ${when}, and \`monitor\` returned "${wanted}"`,
        this.spec.monitor,
      );
    const left = wanted === "stopped" ? this.harness.world.daemon() : undefined;
    if (left !== undefined)
      throw this.harness.violation(
        rule,
        `\`${[left.program, ...left.args].join(" ")}\` still runs ${when}`,
        this.spec.stop,
      );
  }

  /** Crashes the service. Returns false if this fake world cannot do that. */
  kill(leftBehind?: readonly number[]): boolean {
    const { world } = this.harness;
    if (this.truth?.kill !== undefined && leftBehind === undefined) this.truth.kill();
    else if (world.daemon() !== undefined) world.endDaemon("It was killed", leftBehind);
    else return false;
    return true;
  }

  async start(): Promise<void> {
    await this.expectSuccess("start-works", "start");
    await this.expectState("start-works", "running", "after `start`");
  }
}
