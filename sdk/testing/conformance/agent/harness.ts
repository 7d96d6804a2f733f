// Harness for resource agent scenarios: calls the agent's functions and asserts the state of its service.

import { readMonitorAnswer } from "../../../monitor-answer.ts";
import type { AnyResourceAgentSpec, ResourceState } from "../../../resource-agent.ts";
import { createFakeWorld, type FakeWorld } from "../../fakes.ts";
import type { Ended } from "../caller.ts";
import { Broken, type Work } from "../finding.ts";
import { Bench, type CallOptions, type Given, type KitContext, saidBy } from "../harness.ts";

/** A fake world that exposes the actual state of the service, so that the kit need not trust `monitor`. */
export interface TruthfulService {
  readonly world: FakeWorld;
  readonly state: () => "running" | "promoted" | "stopped";
  /** Crashes the service, without calling `stop`. */
  readonly kill?: () => void;
  /** Makes the service hang: it ignores graceful requests until it is killed. A no-op for a resource that cannot hang, such as an address. */
  readonly hang?: () => void;
}

/** The setup of the conformance kit for a resource agent. */
export interface ResourceAgentSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Creates a fake world in which the service is installed and stopped. Called for each rule. */
  readonly world?: () => FakeWorld | TruthfulService;
  /** Parameter overrides for a second instance in the same world. Default: derived by the kit. False: a machine can run only one instance. */
  readonly sibling?: Readonly<Record<string, unknown>> | false;
}

/** Agent functions whose only argument is the context. */
export type Verb = "monitor" | "start" | "stop" | "promote" | "demote" | "reload";

function functionOf(spec: AnyResourceAgentSpec, verb: Verb): ((ctx: KitContext) => Promise<unknown>) | undefined {
  if (verb === "promote" || verb === "demote") return spec.promotion?.[verb];
  return verb === "reload" ? spec.reload?.bind(spec) : spec[verb];
}

export function spellState(state: ResourceState): string {
  return typeof state === "string" ? `"${state}"` : JSON.stringify(state);
}

export interface Entrance {
  readonly spec: AnyResourceAgentSpec;
  /** The definition as first loaded, for finding source locations. */
  readonly written: AnyResourceAgentSpec;
  readonly setup: ResourceAgentSetup;
  readonly params: Given;
  /** Initial content of `ctx.state`. */
  readonly state: Map<string, string> | undefined;
}

export class AgentBench {
  readonly spec: AnyResourceAgentSpec;
  readonly bench: Bench;
  readonly truth: TruthfulService | undefined;
  readonly setup: ResourceAgentSetup;
  readonly #written: AnyResourceAgentSpec;

  constructor({ spec, written, setup, params, state }: Entrance) {
    const made = setup.world?.() ?? createFakeWorld();
    this.spec = spec;
    this.setup = setup;
    this.#written = written;
    this.truth = "world" in made ? made : undefined;
    this.bench = new Bench(spec, "world" in made ? made.world : made, params, state);
  }

  /** The original function, for source locations. */
  work(verb: Verb): Work {
    const { promotion, reload, monitor, start, stop } = this.#written;
    const works = { monitor, start, stop, reload, promote: promotion?.promote, demote: promotion?.demote };
    return works[verb] ?? start;
  }

  async call(verb: Verb, options?: CallOptions): Promise<Ended> {
    return await this.bench.call(verb, this.work(verb), (ctx) => functionOf(this.spec, verb)?.(ctx), options);
  }

  /** `when` ends the failure message. */
  async succeeds(rule: string, verb: Verb, when = ""): Promise<void> {
    await this.bench.succeeds(rule, when, verb, this.work(verb), (ctx) => functionOf(this.spec, verb)?.(ctx));
  }

  /** Returns the state from `monitor`, without its report. A rejection counts as failed. */
  async sees(options?: CallOptions): Promise<ResourceState> {
    const { outcome } = await this.call("monitor", options);
    if ("error" in outcome) return { failed: saidBy(outcome.error) };
    const where = { work: this.spec.monitor };
    const said = `\`monitor\` answered ${JSON.stringify(outcome.answer) ?? "nothing"}`;
    const read = readMonitorAnswer(outcome.answer);
    if (read === undefined || (read.state === "failed" && read.reason.trim() === ""))
      throw new Broken("monitor-answers", said, where);
    if (read.state === "failed") return { failed: read.reason };
    if (read.state !== "stopped" && read.problems.length > 0)
      throw new Broken("monitor-answers", `${said}: ${read.problems.join("; ")}`, where);
    return read.state;
  }

  /** Asserts both the result of `monitor` and the actual state. `when`: such as "after a second `start`". */
  async shows(rule: string, wanted: "running" | "promoted" | "stopped", when: string): Promise<void> {
    const seen = await this.sees();
    if (seen !== wanted)
      throw this.bench.missed(rule, `\`monitor\` answered ${spellState(seen)} ${when}`, { work: this.spec.monitor });
    const truth = this.truth?.state() ?? wanted;
    if (truth !== wanted)
      throw this.bench.missed(rule, `the service is ${truth} ${when}, and \`monitor\` answered "${wanted}"`, {
        work: this.spec.monitor,
      });
    const left = wanted === "stopped" ? this.bench.world.daemon() : undefined;
    if (left !== undefined)
      throw this.bench.missed(rule, `\`${[left.program, ...left.args].join(" ")}\` still runs ${when}`, {
        work: this.spec.stop,
      });
  }

  /** Crashes the service. Returns false if this fake world cannot do that. */
  kill(leftBehind?: readonly number[]): boolean {
    const { world } = this.bench;
    if (this.truth?.kill !== undefined && leftBehind === undefined) this.truth.kill();
    else if (world.daemon() !== undefined) world.endDaemon("It was killed", leftBehind);
    else return false;
    return true;
  }

  async run(): Promise<void> {
    await this.succeeds("start-works", "start");
    await this.shows("start-works", "running", "after `start`");
  }
}
