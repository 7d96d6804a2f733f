// Harness for resource agent scenarios: calls the agent's functions and asserts the state of its service.

import { formatMonitorResult, parseMonitorResult } from "../../../monitor-result.ts";
import type { AnyResourceAgentSpec, ResourceState, UnknownState } from "../../../resource-agent.ts";
import { createFakeWorld, type FakeWorld } from "../../fakes.ts";
import type { CallResult } from "../caller.ts";
import { recordEvidence } from "../evidence.ts";
import { type PluginFunction, Violation } from "../finding.ts";
import { type CallOptions, Harness, type KitContext, messageOf, type ParameterValues } from "../harness.ts";
import type { KitSetup } from "../report.ts";
import { daemonWorld } from "./daemon-world.ts";

/** A fake world that exposes the actual state of the service, so that the kit need not trust `monitor`. */
export interface TruthfulService {
  readonly world: FakeWorld;
  readonly state: () => "running" | "promoted" | "stopped";
  /** Crashes the service, without calling `stop`. */
  readonly kill?: () => void;
  /**
   * Makes the service hang: it ignores graceful requests until it is killed. A no-op for a resource that cannot hang,
   * such as an address.
   */
  readonly hang?: () => void;
  /**
   * Makes the running service refuse the agent's login, or its connection, while it serves its clients. With it, the
   * kit also delays and withholds its answers.
   */
  readonly busy?: (how: "login" | "connections") => void;
  /**
   * Makes the next graceful stop take this long by `world.nowMs()`, because the service saves its data. A no-op for a
   * daemon, which the kit delays itself.
   */
  readonly save?: (durationMs: number) => void;
}

/** The setup of the conformance kit for a resource agent. */
export interface ResourceAgentSetup extends KitSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /**
   * Creates a fake world in which the service is installed and stopped. Called for each rule. The default has only what
   * `defineDaemon` declares.
   */
  readonly world?: () => FakeWorld | TruthfulService;
  /**
   * Parameter overrides for a second instance in the same world. Default: derived by the kit. False: a machine can run
   * only one instance.
   */
  readonly sibling?: Readonly<Record<string, unknown>> | false;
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

export function formatState(state: ResourceState): string {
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
}

export class AgentHarness {
  readonly spec: AnyResourceAgentSpec<UnknownState>;
  readonly harness: Harness;
  readonly truth: TruthfulService | undefined;
  readonly setup: ResourceAgentSetup;
  readonly #original: AnyResourceAgentSpec<UnknownState>;

  constructor({ spec, original, setup, params, state }: AgentHarnessOptions) {
    const fake = setup.world?.() ?? daemonWorld(spec, params) ?? createFakeWorld();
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
    return await this.harness.call(verb, this.sourceOf(verb), (ctx) => functionOf(this.spec, verb)?.(ctx), options);
  }

  /** `when` ends the failure message. */
  async expectSuccess(rule: string, verb: Verb, when = ""): Promise<void> {
    await this.harness.expectSuccess(rule, when, verb, this.sourceOf(verb), (ctx) =>
      functionOf(this.spec, verb)?.(ctx),
    );
  }

  /** Returns the state from `monitor`, without its report. A rejection counts as failed. */
  async monitor(options?: CallOptions): Promise<ResourceState> {
    return this.stateOf(await this.call("monitor", options));
  }

  stateOf({ outcome }: CallResult): ResourceState {
    if ("error" in outcome) return { failed: messageOf(outcome.error) };

    recordEvidence("monitor-answers");
    const message = `\`monitor\` returned ${formatMonitorResult(outcome.answer)}`;
    const read = parseMonitorResult(outcome.answer);
    if (read === undefined || ("reason" in read && read.reason.trim() === ""))
      throw new Violation("monitor-answers", message, this.spec.monitor);
    if ("reason" in read) return { failed: read.reason };
    if (read.state !== "stopped" && read.problems.length > 0)
      throw new Violation("monitor-answers", `${message}: ${read.problems.join("; ")}`, this.spec.monitor);
    return read.state;
  }

  /** Asserts both the result of `monitor` and the actual state. `when`: such as "after a second `start`". */
  async expectState(rule: string, wanted: "running" | "promoted" | "stopped", when: string): Promise<void> {
    const seen = await this.monitor();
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
