// Harness for fence device scenarios: switches and reads as a node does, and compares with the actual power.

import type { FenceDeviceSpec, MachineIdentity, Power } from "../../../fence-device.ts";
import type { FakeWorld } from "../../fakes.ts";
import type { CallResult } from "../caller.ts";
import { recordEvidence, violation } from "../evidence.ts";
import { Violation } from "../finding.ts";
import { advanceTime, type CallOptions, Harness, messageOf, type ParameterValues } from "../harness.ts";
import type { FaultInjector } from "../recorded-context.ts";
import type { KitSetup } from "../report.ts";
import type { DEVICE_RULES } from "../rules.ts";
import { timeoutMsOf } from "../timeouts.ts";
import { Conversation, type Injection } from "./conversation.ts";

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
  /** The device's errors on a socket or in a dialogue. The kit cannot invent those of a binary protocol. */
  readonly errorReplies?: DeviceReplies;
  /** Like `errorReplies`, the device's replies with a state that is neither on nor off. */
  readonly stateReplies?: DeviceReplies;
  /**
   * States that resemble "off", by name, such as saved memory or a pending command. Each function puts the target into
   * one. `power` of this world returns "on" for as long as the machine runs or can resume.
   */
  readonly unsafeStates?: Readonly<Record<string, (target: string) => void>>;
  /** What the device knows about the machine, and `identity` must return in this spelling. */
  readonly identity?: (target: string) => MachineIdentity;
}

/**
 * Replies by name, which the kit sends in place of the device. Each function gets a write or a datagram of the driver,
 * and returns the whole reply, or undefined to let the device answer.
 */
export type DeviceReplies = Readonly<Record<string, (request: Uint8Array) => Uint8Array | string | undefined>>;

/** Creates the device in a new fake world. `state`: initial `ctx.state`. */
export type DeviceFactory = (state?: Map<string, string>) => DeviceHarness;
/** Checks one rule. Throws Violation if the driver breaks it. */
type Scenario = (enter: DeviceFactory) => Promise<unknown>;
export type Scenarios = Readonly<Partial<Record<keyof typeof DEVICE_RULES, Scenario>>>;

/** How often the kit reads the power after a switch. A node polls until its deadline instead. */
const MAXIMUM_READS = 20;
/** How long the kit polls, besides the declared `switchTime`: the default timeout of a fence. */
const POLL_MS = 60_000;

function declaredMs(duration: string | undefined): number {
  return Number.parseFloat(duration ?? "") > 0 ? timeoutMsOf(duration) : 0;
}

export class DeviceHarness {
  readonly spec: FenceDeviceSpec;
  readonly setup: FenceDeviceSetup;
  readonly harness: Harness;
  readonly victim: string;
  readonly bystander: string;
  /** The actual power of the machines, if the author's world provides it. */
  readonly truth: TruthfulWorld | undefined;

  constructor(spec: FenceDeviceSpec, setup: FenceDeviceSetup, params: ParameterValues, state?: Map<string, string>) {
    const fake = setup.world();
    this.spec = spec;
    this.setup = setup;
    this.truth = "world" in fake ? fake : undefined;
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
    if (error === undefined) recordEvidence("power-answers");
    return result;
  }

  /** Calls a function for the victim, `setPower` with off, and records the device's messages. */
  async converse(name: "power" | "setPower" | "check" | "list", injection?: Injection, fault?: FaultInjector) {
    const { spec, harness, victim } = this;
    const conversation = new Conversation(harness.world, injection);
    const options = { world: conversation.world, isTrial: true, ...(fault && { fault }) };
    const calls = {
      power: () => this.callPower(victim, options),
      setPower: () => this.callSetPower(victim, "off", options),
      list: () => harness.call(name, spec.list ?? spec.power, (ctx) => spec.list?.(ctx), options),
      check: () => harness.call(name, spec.check ?? spec.power, (ctx) => spec.check?.(ctx), options),
    };

    const result = await calls[name]();
    conversation.react(result.call.signal.aborted ? "waited" : "acted");
    return { ...result, messages: conversation.messages };
  }

  /** Reads the power. As in a cluster, an error counts as "unknown". `message` completes "`power` ...". */
  async readPower(
    target = this.victim,
    options?: CallOptions,
  ): Promise<{ readonly power: Power; readonly message: string }> {
    const { answer, error } = (await this.callPower(target, options)).outcome;
    if (answer === "on" || answer === "off") return { power: answer, message: `returned "${answer}"` };
    return { power: "unknown", message: error === undefined ? 'returned "unknown"' : `failed: ${messageOf(error)}` };
  }

  /** Reads the target until it has that state, and returns the last reading. */
  async pollPower(want: "on" | "off", options?: CallOptions, target = this.victim) {
    const pauseMs = (POLL_MS + declaredMs(this.spec.traits?.switchTime)) / (MAXIMUM_READS - 1);
    for (let reads = 1; ; reads += 1) {
      const seen = await this.readPower(target, options);
      if (seen.power === "off" && want === "off") await this.settle();
      if (seen.power === want || reads === MAXIMUM_READS) return seen;
      await advanceTime(this.harness.world, pauseMs);
    }
  }

  /** Lets the device's `settleTime` pass, as a node does before it relies on "off". */
  async settle(): Promise<void> {
    await advanceTime(this.harness.world, declaredMs(this.spec.settleTime));
  }

  async callSetPower(target: string, want: "on" | "off", options?: CallOptions): Promise<CallResult> {
    const { spec } = this;
    return await this.harness.call("setPower", spec.setPower, (ctx) => spec.setPower(target, want, ctx), options);
  }

  /** Calls `setPower`, and reads the power once if that has succeeded. */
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

    // A machine that is starting may already read as on.
    if (want === "on" && this.truth?.power(this.victim) === "off") {
      await advanceTime(this.harness.world, POLL_MS);
      await this.readPower();
    }

    if (this.truth !== undefined) recordEvidence("off-is-true");
    if (this.truth !== undefined && this.truth.power(this.victim) !== want)
      throw new Violation(
        "off-is-true",
        `\`power\` returned "${want}", and the machine is ${this.truth.power(this.victim)}`,
        this.spec.power,
      );
  }

  /** Whether the victim gets into that state. A switch may take a while. */
  async reaches(want: "on" | "off"): Promise<boolean> {
    await this.pollPower(want, { isTrial: true });
    return (await this.actualPower(this.victim)) === want;
  }

  /** The violation of a `setPower` that has hidden a failure. `seen` completes "although ...". */
  hiddenRefusal(seen: string, trace?: Error): Violation {
    return violation(`\`setPower\` reported success although ${seen}`, trace, this.spec.setPower);
  }

  /** The actual power if the fake world exposes it, or else the device's reading. */
  async actualPower(target: string): Promise<Power> {
    return this.truth?.power(target) ?? (await this.readPower(target)).power;
  }
}
