// A fence device at work in a scenario: it switches and reads, as a node has it do, beside a device that may know better.

import type { FenceDeviceSpec, Power } from "../../../fence-device.ts";
import type { FakeWorld } from "../../fakes.ts";
import type { Ended } from "../caller.ts";
import { Broken } from "../finding.ts";
import { Bench, type CallOptions, type Given, saidBy } from "../harness.ts";
import type { DEVICE_RULES } from "../rules.ts";

/** What the kit needs to know. */
export interface FenceDeviceSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** A world in which the device answers, and `victim` and `bystander` are on; a new one for each rule. */
  readonly world: () => FakeWorld | TruthfulWorld;
  /** Whether it can switch on. Default true. */
  readonly switchesOn?: boolean;
  /** Names of two nodes, if not `victim` and `bystander`. */
  readonly targets?: readonly [string, string];
}

/** A world that knows how things are, whatever the device says: then the kit looks there, too. */
export interface TruthfulWorld {
  readonly world: FakeWorld;
  readonly power: (target: string) => "on" | "off";
}

/** Gives the device in a new world. `state`: what `ctx.state` holds. */
export type Enter = (state?: Map<string, string>) => DeviceBench;
/** Id of a rule. */
export type DeviceRule = keyof typeof DEVICE_RULES;
/** Throws Broken. */
export type Scenario = (enter: Enter) => Promise<void>;

/** A node reads until its deadline. */
const MAXIMUM_READS = 20;

/** A device in a world of its own. */
export class DeviceBench {
  readonly spec: FenceDeviceSpec;
  readonly setup: FenceDeviceSetup;
  readonly bench: Bench;
  readonly victim: string;
  readonly bystander: string;
  readonly #known: ((target: string) => "on" | "off") | undefined;

  constructor(spec: FenceDeviceSpec, setup: FenceDeviceSetup, params: Given, state?: Map<string, string>) {
    const made = setup.world();
    this.spec = spec;
    this.setup = setup;
    this.#known = "world" in made ? made.power : undefined;
    this.bench = new Bench(spec, "world" in made ? made.world : made, params, state);
    [this.victim, this.bystander] = setup.targets ?? ["victim", "bystander"];
  }

  async callPower(target: string, options?: CallOptions): Promise<Ended> {
    const ended = await this.bench.call("power", this.spec.power, (ctx) => this.spec.power(target, ctx), options);
    const { answer, error } = ended.outcome;
    if (error === undefined && answer !== "on" && answer !== "off" && answer !== "unknown")
      throw new Broken("power-answers", `\`power\` answered ${JSON.stringify(answer) ?? "nothing"}`, {
        work: this.spec.power,
      });
    return ended;
  }

  /** What `power` reads; an error counts as "unknown", as in a cluster. */
  async reads(target = this.victim, options?: CallOptions): Promise<{ readonly power: Power; readonly said: string }> {
    const { answer, error } = (await this.callPower(target, options)).outcome;
    if (answer === "on" || answer === "off") return { power: answer, said: `answered "${answer}"` };
    return { power: "unknown", said: error === undefined ? 'answered "unknown"' : `failed: ${saidBy(error)}` };
  }

  async callSetPower(target: string, want: "on" | "off", options?: CallOptions): Promise<Ended> {
    const { spec } = this;
    return await this.bench.call("setPower", spec.setPower, (ctx) => spec.setPower(target, want, ctx), options);
  }

  async set(want: "on" | "off", options?: CallOptions, target = this.victim): Promise<Ended> {
    const ended = await this.callSetPower(target, want, options);
    // A node always reads after it has switched.
    if (!("error" in ended.outcome)) await this.reads(target);
    return ended;
  }

  /** Switches the victim, and reads until it is so. */
  async switches(rule: string, want: "on" | "off", when = ""): Promise<void> {
    const { setPower } = this.spec;
    await this.bench.succeeds(rule, when, "setPower", setPower, (ctx) => this.spec.setPower(this.victim, want, ctx));
    await this.settles(rule, want, when);
  }

  async settles(rule: string, want: "on" | "off", when = ""): Promise<void> {
    let seen = await this.reads();
    for (let read = 1; read < MAXIMUM_READS && seen.power !== want; read += 1) seen = await this.reads();
    if (seen.power !== want)
      throw this.bench.missed(rule, `after \`setPower\` ${want}${when}, \`power\` ${seen.said}`, {
        work: this.spec.setPower,
      });
    if (this.#known !== undefined && this.#known(this.victim) !== want)
      throw new Broken("off-is-true", `\`power\` answered "${want}", and the machine is ${this.#known(this.victim)}`, {
        work: this.spec.power,
      });
  }

  /** How a machine is: where the world knows, as it says; otherwise as the device reads it. */
  async truthOf(target: string): Promise<Power> {
    return this.#known?.(target) ?? (await this.reads(target)).power;
  }
}
