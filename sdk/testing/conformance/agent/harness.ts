// A resource agent at work in a scenario, in the words of its contract: it starts, shows that it runs, dies, is asked again.

import { readMonitorAnswer } from "../../../monitor-answer.ts";
import type { AnyResourceAgentSpec, ResourceState } from "../../../resource-agent.ts";
import { createFakeWorld, type FakeWorld } from "../../fakes.ts";
import type { Ended } from "../caller.ts";
import { Broken, type Work } from "../finding.ts";
import { Bench, type CallOptions, type Given, type KitContext, saidBy } from "../harness.ts";

/** A world that knows how the service is, whatever the agent says: then the kit looks there, too. */
export interface TruthfulService {
  readonly world: FakeWorld;
  readonly state: () => "running" | "promoted" | "stopped";
  /** The service dies, without its `stop`. */
  readonly kill?: () => void;
  /** The service hangs: from now on it ignores polite requests, and only force ends it. For what cannot hang, such as an address, it does nothing. */
  readonly hang?: () => void;
}

/** What the kit needs to know. */
export interface ResourceAgentSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** A world in which the service is installed and stopped; a new one for each rule. */
  readonly world?: () => FakeWorld | TruthfulService;
  /** The parameters in which a second instance in the same world differs. Without it, the kit derives them. False: a machine can run only one. */
  readonly sibling?: Readonly<Record<string, unknown>> | false;
}

/** Functions of an agent that need nothing but a context. */
export type Verb = "monitor" | "start" | "stop" | "promote" | "demote" | "reload";

function functionOf(spec: AnyResourceAgentSpec, verb: Verb): ((ctx: KitContext) => Promise<unknown>) | undefined {
  if (verb === "promote" || verb === "demote") return spec.promotion?.[verb];
  return verb === "reload" ? spec.reload?.bind(spec) : spec[verb];
}

/** An answer as it stands in the rules. */
export function spellState(state: ResourceState): string {
  return typeof state === "string" ? `"${state}"` : JSON.stringify(state);
}

/** Who enters a world. */
export interface Entrance {
  readonly spec: AnyResourceAgentSpec;
  /** The same as it was loaded first: places in the author's file are looked up there. */
  readonly written: AnyResourceAgentSpec;
  readonly setup: ResourceAgentSetup;
  readonly params: Given;
  /** What `ctx.state` holds. */
  readonly state: Map<string, string> | undefined;
}

/** An agent in a world of its own. */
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

  /** The function as the author wrote it. */
  work(verb: Verb): Work {
    const { promotion, reload, monitor, start, stop } = this.#written;
    const works = { monitor, start, stop, reload, promote: promotion?.promote, demote: promotion?.demote };
    return works[verb] ?? start;
  }

  async call(verb: Verb, options?: CallOptions): Promise<Ended> {
    return await this.bench.call(verb, this.work(verb), (ctx) => functionOf(this.spec, verb)?.(ctx), options);
  }

  /** It must succeed; `when` ends the sentence. */
  async succeeds(rule: string, verb: Verb, when = ""): Promise<void> {
    await this.bench.succeeds(rule, when, verb, this.work(verb), (ctx) => functionOf(this.spec, verb)?.(ctx));
  }

  /** What `monitor` sees, without a report; what it rejects with counts as a failure. */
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

  /** `monitor` must see that, and so it must be. `when`: "after a second `start`". */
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

  /** The service dies by itself; false where this world has nothing that could. */
  kill(leftBehind?: readonly number[]): boolean {
    const { world } = this.bench;
    if (this.truth?.kill !== undefined && leftBehind === undefined) this.truth.kill();
    else if (world.daemon() !== undefined) world.endDaemon("It was killed", leftBehind);
    else return false;
    return true;
  }

  /** Starts it; what follows needs a service that runs. */
  async run(): Promise<void> {
    await this.succeeds("start-works", "start");
    await this.shows("start-works", "running", "after `start`");
  }
}
