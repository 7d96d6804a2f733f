// The verbs of `systole agent run` for a fence device. As in a cluster, switching the power succeeds only when the new
// state has been read back.

import type { Power } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { errorText, SystoleError } from "../../os/errors.ts";
import type { StandaloneAgent } from "../../plugin-host/sandboxing.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { POLL_MAX_MS } from "../../services/fencer/switching.ts";
import { type PowerSwitch, type PowerTimings, powerOff, powerOn } from "../../standalone/fence-agent/power.ts";
import type { RunIo, Trace } from "./run-io.ts";

export interface DeviceRun {
  readonly verb: string;
  readonly id: string;
  readonly parameters: Readonly<Record<string, string>>;
  readonly target?: string | undefined;
  readonly yes?: true | undefined;
  /** The timeout of a function of the device. */
  readonly timeoutMs: (name: string) => number;
}

/** The exit codes are those of a fence agent. */
const POWER_EXIT_CODES: Readonly<Record<Power, number>> = { on: 0, unknown: 1, off: 2 };
const FAILED = 1;

/** Calls one device, and traces each call. */
class TracedDevice implements PowerSwitch {
  readonly #agent: StandaloneAgent;
  readonly #report: Trace;
  readonly #run: DeviceRun;
  /** Resolves when the last call is in the trace. */
  idle: Promise<unknown> = Promise.resolve();

  constructor(agent: StandaloneAgent, report: Trace, run: DeviceRun) {
    this.#agent = agent;
    this.#report = report;
    this.#run = run;
  }

  get #device(): DeviceCall["device"] {
    return { id: this.#run.id, type: `systole:${this.#agent.manifest.name}`, parameters: this.#run.parameters };
  }

  /** Rejects if the call has failed. */
  async call(request: Pick<DeviceCall, "verb" | "target" | "want">, signal?: AbortSignal): Promise<DeviceOutcome> {
    this.#report.call(request.verb);
    const call = { id: 1, device: this.#device, timeoutMs: this.#run.timeoutMs(request.verb), ...request };
    const traced = this.#agent.device.call(call, signal).then((outcome) => {
      this.#report.outcome(outcome);
      return outcome;
    });
    this.idle = traced;

    const outcome = await traced;
    if ("reason" in outcome) throw new Error(outcome.reason);
    return outcome;
  }

  async power(target: string, signal?: AbortSignal): Promise<Power> {
    const outcome = await this.call({ verb: "power", target }, signal);
    return outcome.outcome === "power" ? outcome.power : "unknown";
  }

  async setPower(target: string, want: "on" | "off", signal: AbortSignal): Promise<void> {
    await this.call({ verb: "setPower", target, want }, signal);
  }

  async list(): Promise<number> {
    this.#report.call("list");
    const outcome = await this.#agent.device.list(this.#device, this.#run.timeoutMs("list"));
    this.#report.outcome(outcome);
    if ("reason" in outcome) throw new Error(outcome.reason);
    return outcome.targets.length;
  }
}

/** The timings of one direct switch, without the delays, waits and retries of a fence. */
function timingsOf({ manifest }: StandaloneAgent, { timeoutMs }: DeviceRun): PowerTimings {
  return {
    timing: { settleMs: manifest.device?.settleMs ?? 0, minOffMs: 0 },
    changeMs: timeoutMs("setPower"),
    requestMs: timeoutMs("power"),
    pauseMs: POLL_MAX_MS,
    delayMs: 0,
    waitMs: 0,
    refusalsMs: 0,
    retriesOn: 0,
  };
}

/**
 * Switches the power, and returns a sentence on the result. After a failure, the command may still have had its effect,
 * so the power is read once more.
 */
async function switchPower(
  device: TracedDevice,
  target: string,
  want: "on" | "off",
  timings: PowerTimings,
): Promise<string> {
  try {
    await (want === "off" ? powerOff : powerOn)(device, target, timings);
    return `${target} reads "${want}".`;
  } catch (error) {
    await device.idle;
    const power = await device.power(target).catch(() => "unknown");
    throw new Error(`${errorText(error).replace(/\.?$/, ".")} The power of ${target} now reads "${power}".`);
  }
}

async function announce(io: RunIo, { verb, yes }: DeviceRun, name: string, target: string): Promise<void> {
  if (verb === "on") io.warn(`This switches the real power of ${target} on, through ${name}.\n`);
  if (verb !== "off") return;

  io.warn(`This cuts the real power of ${target} through ${name}, without a shutdown. No cluster is notified.\n`);
  if (!yes) await io.confirmPowerOff(target);
}

function targetOf({ verb, target }: DeviceRun): string {
  if (target !== undefined && target.trim() !== "") return target;
  throw new SystoleError("request-invalid", `${verb} needs --target: the device's name for a machine or an outlet.`);
}

/** Returns the exit code. */
export async function runDevice(io: RunIo, agent: StandaloneAgent, run: DeviceRun): Promise<number> {
  const report = io.trace;
  const { verb } = run;
  const { name, functions } = agent.manifest;
  const target = verb === "check" || verb === "list" ? "" : targetOf(run);
  const end = (rc: number, meaning: string, reason = ""): number =>
    report.end(verb, { rc, status: "done", reason }, meaning);
  const isSwitch = verb === "on" || verb === "off";
  // A node treats a missing `check` as a success. Here it is reported, because nothing would have been tested.
  if (!isSwitch && !functions.includes(verb)) return end(OCF.unimplemented, "unimplemented", `${name} has no ${verb}.`);
  await announce(io, run, name, target);

  const device = new TracedDevice(agent, report, run);
  try {
    if (isSwitch) return end(0, "ok", await switchPower(device, target, verb, timingsOf(agent, run)));
    if (verb === "list") return end(0, "ok", `${await device.list()} listed.`);
    if (verb === "power") {
      const power = await device.power(target);
      return end(POWER_EXIT_CODES[power], power);
    }
    await device.call({ verb: verb === "check" ? verb : "identity", ...given({ target: run.target }) });
    return end(0, "ok");
  } catch (error) {
    return end(FAILED, "error", errorText(error));
  }
}
