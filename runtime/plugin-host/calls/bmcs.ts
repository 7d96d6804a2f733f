// Finds the BMCs that a device call uses, and queues it for them (bmc-queue.ts). Plugins declare their BMC; fence
// agents have it in `ip`.

import { renamesOf } from "../../../sdk/parameters.ts";
import { isFenceAgent } from "../../model/plugin-kinds.ts";
import { withCurrentNames } from "../../model/records/renamed-parameters.ts";
import type { DeviceCall, DeviceOutcome } from "../../services/calls.ts";
import { deviceActionLimit } from "../../services/fencer/devices.ts";
import type { DeviceUse } from "../../services/fencer/types.ts";
import { splitArguments } from "../catalogue/parameters.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import { BmcQueue, SKIPPED, type Urgency } from "./bmc-queue.ts";
import type { CallPlan } from "./calls.ts";
import { PREFIX } from "./devices.ts";

/** Names of the address among the parameters of fence agents, the current one first. */
const AGENT_ADDRESS = ["ip", "ipaddr"];

type Addressed = Pick<DeviceCall, "device" | "target">;

/** Identifies a BMC by its address and port. Virtual BMCs on one host differ only in the port. */
function bmcKey(address: string, port: string | undefined): string {
  const isStandard = port === undefined || ["623", "443"].includes(port);
  return `${address.toLowerCase().replace(/^\[(.*)\]$/, "$1")}${isStandard ? "" : ` ${port}`}`;
}

/** The BMC of an installed fence agent. An agent without an address is serialized by its resource, as in Pacemaker. */
function bmcsOfAgent({ id, type, parameters }: DeviceCall["device"]): readonly string[] {
  // The operator has allowed concurrent actions with `pcmk_action_limit`, so nothing is queued.
  if (deviceActionLimit({ type, settings: parameters }) > 1) return [];
  const address = AGENT_ADDRESS.map((name) => parameters[name]).find((value) => value !== undefined);
  return [address === undefined ? `resource ${id}` : bmcKey(address, parameters["ipport"])];
}

/**
 * The BMCs of a plugin's call. `parameter` may list several addresses. If the target names one of them, as ADDRESS or
 * ADDRESS/..., the call uses only that one.
 */
function bmcsOfPlugin({ device: { parameters }, target = "" }: Addressed, parameter: string): readonly string[] {
  const all = splitArguments(parameters[parameter] ?? "") ?? [];
  const named = all.filter((address) => address === target.split("/")[0]);
  return (named.length > 0 ? named : all).map((address) => bmcKey(address, parameters["port"]));
}

function urgencyOf({ verb, want, isMonitor }: DeviceCall): Urgency {
  if (verb === "check" || verb === "identity" || isMonitor === true) return "monitor";
  return want === "on" ? "power-on" : "fence";
}

/**
 * The outcome of a skipped call. A skipped monitor counts as passed, because only a device that last worked is
 * monitored.
 */
function skipped({ verb }: DeviceCall): DeviceOutcome {
  if (verb === "check") return { outcome: "done" };
  return { outcome: "error", reason: "It was not read: the device is busy with other calls. Ask again.", isBusy: true };
}

export class Bmcs {
  readonly #plugins: Pick<PluginPool, "load">;
  readonly #queue = new BmcQueue();
  #latest: readonly DeviceUse[] = [];

  constructor(plugins: Pick<PluginPool, "load">) {
    this.#plugins = plugins;
  }

  /** Wraps a plan so that it waits for its BMCs. */
  enqueue(call: DeviceCall, plan: CallPlan<DeviceOutcome>): CallPlan<DeviceOutcome> {
    const perform = async (signal: AbortSignal): Promise<DeviceOutcome> => {
      const endsMs = performance.now() + call.timeoutMs;
      const bmcs = await this.#bmcsOf(call, signal);
      if (bmcs.length === 0) return await plan.perform(signal);
      const queued = { bmcs, urgency: urgencyOf(call), timeoutMs: endsMs - performance.now(), signal };
      const outcome = await this.#queue.run(queued, plan.perform);
      return outcome === SKIPPED ? skipped(call) : outcome;
    };
    return { ...plan, perform };
  }

  /** Keeps monitors off the BMCs of these devices. Replaces earlier reservations. */
  async reserve(uses: readonly DeviceUse[]): Promise<void> {
    this.#latest = uses;
    const reservations = await Promise.all(
      uses.map(async (use) => ({ bmcs: await this.#bmcsOf(use), forMs: use.forMs })),
    );
    if (this.#latest === uses) this.#queue.reserve(reservations);
  }

  /** The BMCs that a call uses. Empty if the plugin cannot be loaded, which the call itself then reports. */
  async #bmcsOf(call: Addressed, signal?: AbortSignal): Promise<readonly string[]> {
    const { type } = call.device;
    if (isFenceAgent(type)) return bmcsOfAgent(call.device);
    if (!type.startsWith(PREFIX)) return [];
    const loaded = await this.#plugins.load("fence-device", type.slice(PREFIX.length), signal).catch(() => undefined);
    const parameter = loaded?.manifest.device?.bmcParameter;
    if (loaded === undefined || parameter === undefined) return [];

    const parameters = withCurrentNames(call.device.parameters, renamesOf(loaded.manifest.parameters));
    return bmcsOfPlugin({ ...call, device: { ...call.device, parameters } }, parameter);
  }
}
