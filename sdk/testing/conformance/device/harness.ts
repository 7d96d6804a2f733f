// Harness for fence device scenarios: switches and reads as a node does, and compares with the actual power.

import type { FenceDeviceSpec, Power } from "../../../fence-device.ts";
import type { FakeWorld } from "../../fakes.ts";
import type { CallResult } from "../caller.ts";
import { Violation } from "../finding.ts";
import { type CallOptions, Harness, messageOf, type ParameterValues } from "../harness.ts";
import type { KitSetup } from "../report.ts";
import type { DEVICE_RULES } from "../rules.ts";

/** The setup of the conformance kit for a fence device. */
export interface FenceDeviceSetup extends KitSetup {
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
export type DeviceFactory = (state?: Map<string, string>) => DeviceHarness;
/** Throws Violation. */
type Scenario = (enter: DeviceFactory) => Promise<void>;
export type Scenarios = Readonly<Partial<Record<keyof typeof DEVICE_RULES, Scenario>>>;

/** A node polls until its deadline. */
const MAXIMUM_READS = 20;

export class DeviceHarness {
  readonly spec: FenceDeviceSpec;
  readonly setup: FenceDeviceSetup;
  readonly harness: Harness;
  readonly victim: string;
  readonly bystander: string;
  readonly #actualPower: ((target: string) => "on" | "off") | undefined;

  constructor(spec: FenceDeviceSpec, setup: FenceDeviceSetup, params: ParameterValues, state?: Map<string, string>) {
    const fake = setup.world();
    this.spec = spec;
    this.setup = setup;
    this.#actualPower = "world" in fake ? fake.power : undefined;
    this.harness = new Harness(spec, "world" in fake ? fake.world : fake, params, state);
    [this.victim, this.bystander] = setup.targets ?? ["victim", "bystander"];
  }

  async callPower(target: string, options?: CallOptions): Promise<CallResult> {
    const result = await this.harness.call("power", this.spec.power, (ctx) => this.spec.power(target, ctx), options);
    const { answer, error } = result.outcome;
    if (error === undefined && answer !== "on" && answer !== "off" && answer !== "unknown")
      throw new Violation(
        "power-answers",
        `\`power\` returned ${JSON.stringify(answer) ?? "nothing"}`,
        this.spec.power,
      );
    return result;
  }

  /** As in a cluster, an error counts as "unknown". */
  async readPower(
    target = this.victim,
    options?: CallOptions,
  ): Promise<{ readonly power: Power; readonly message: string }> {
    const { answer, error } = (await this.callPower(target, options)).outcome;
    if (answer === "on" || answer === "off") return { power: answer, message: `returned "${answer}"` };
    return { power: "unknown", message: error === undefined ? 'returned "unknown"' : `failed: ${messageOf(error)}` };
  }

  /** Reads the victim until it has that state, and returns the last reading. */
  async pollPower(want: "on" | "off", options?: CallOptions) {
    for (let reads = 1; ; reads += 1) {
      const seen = await this.readPower(this.victim, options);
      if (seen.power === want || reads === MAXIMUM_READS) return seen;
    }
  }

  async callSetPower(target: string, want: "on" | "off", options?: CallOptions): Promise<CallResult> {
    const { spec } = this;
    return await this.harness.call("setPower", spec.setPower, (ctx) => spec.setPower(target, want, ctx), options);
  }

  async set(want: "on" | "off", options?: CallOptions, target = this.victim): Promise<CallResult> {
    const result = await this.callSetPower(target, want, options);
    // A node always reads after switching.
    if (!("error" in result.outcome)) await this.readPower(target);
    return result;
  }

  /** Switches the victim and polls until it has that state. */
  async expectSwitch(rule: string, want: "on" | "off", when = ""): Promise<void> {
    const { setPower } = this.spec;
    await this.harness.expectSuccess(rule, when, "setPower", setPower, (ctx) =>
      this.spec.setPower(this.victim, want, ctx),
    );

    const seen = await this.pollPower(want);
    if (seen.power !== want)
      throw this.harness.violation(
        rule,
        `after \`setPower\` ${want}${when}, \`power\` ${seen.message}`,
        this.spec.setPower,
      );
    if (this.#actualPower !== undefined && this.#actualPower(this.victim) !== want)
      throw new Violation(
        "off-is-true",
        `\`power\` returned "${want}", and the machine is ${this.#actualPower(this.victim)}`,
        this.spec.power,
      );
  }

  /** The actual power if the fake world exposes it, or else the device's reading. */
  async actualPower(target: string): Promise<Power> {
    return this.#actualPower?.(target) ?? (await this.readPower(target)).power;
  }
}
