// Harness for fence device scenarios: switches and reads as a node does, and compares with the actual power.

import type { FenceDeviceSpec, Power } from "../../../fence-device.ts";
import type { FakeWorld } from "../../fakes.ts";
import type { Ended } from "../caller.ts";
import { Broken } from "../finding.ts";
import { Bench, type CallOptions, type Given, saidBy } from "../harness.ts";
import type { DEVICE_RULES } from "../rules.ts";

/** The setup of the conformance kit for a fence device. */
export interface FenceDeviceSetup {
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Creates a fake world in which the device responds, and `victim` and `bystander` are on. Called for each rule. */
  readonly world: () => FakeWorld | TruthfulWorld;
  /** Whether it can power on. Default true. */
  readonly switchesOn?: boolean;
  /** Two target names. Default: `victim` and `bystander`. */
  readonly targets?: readonly [string, string];
}

/** A fake world that exposes the actual power, so that the kit need not trust the device. */
export interface TruthfulWorld {
  readonly world: FakeWorld;
  readonly power: (target: string) => "on" | "off";
}

/** Creates the device in a new fake world. `state`: initial `ctx.state`. */
export type Enter = (state?: Map<string, string>) => DeviceBench;
export type DeviceRule = keyof typeof DEVICE_RULES;
/** Throws Violation. */
export type Scenario = (enter: Enter) => Promise<void>;

/** A node polls until its deadline. */
const MAXIMUM_READS = 20;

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

  /** As in a cluster, an error counts as "unknown". */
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
    // A node always reads after switching.
    if (!("error" in ended.outcome)) await this.reads(target);
    return ended;
  }

  /** Switches the victim and polls until it has that state. */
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

  /** The actual power if the fake world exposes it, or else the device's reading. */
  async truthOf(target: string): Promise<Power> {
    return this.#known?.(target) ?? (await this.reads(target)).power;
  }
}
