// Keeps a sandbox's startup time out of an operation's timeout. A call whose plugin is still starting is reported as
// not begun; the executor then extends the deadline and retries (services/executor/run.ts).

import { resultWithin } from "../../os/deadline.ts";
import {
  type AgentCall,
  type AgentOutcome,
  type DeviceCall,
  type DeviceOutcome,
  REQUESTED_RELOAD,
  type StillStarting,
} from "../../services/calls.ts";
import { isNative } from "../../services/executor/ocf.ts";
import type { PluginPool } from "../sandbox/plugin-pool.ts";
import type { CallPlan, Planners } from "./calls.ts";
import { PREFIX } from "./devices.ts";

/** The longest wait for a sandbox. An ordinary machine starts one sooner, so calls are not repeated there. */
const MAX_WAIT_MS = 1_000;
/**
 * The largest share of a call's timeout that is spent waiting, so that the outcome arrives well before the deadline.
 */
const WAIT_SHARE = 0.25;
/** With less time left, the call waits for its plugin until the deadline. */
const MIN_TIMEOUT_MS = 200;

interface Plugins {
  load(...args: Parameters<PluginPool["load"]>): Promise<unknown>;
}

type LoadAgent = (resource: AgentCall["resource"]) => Promise<unknown>;

function deferred<Outcome>(
  plan: CallPlan<Outcome | StillStarting>,
  timeoutMs: number,
  load: () => Promise<unknown>,
): CallPlan<Outcome | StillStarting> {
  if (timeoutMs < MIN_TIMEOUT_MS) return plan;
  return {
    ...plan,
    async perform(signal) {
      // A failure of the load is left to the call, which meets it again.
      const settled = await resultWithin(Math.min(MAX_WAIT_MS, timeoutMs * WAIT_SHARE), Promise.allSettled([load()]));
      if (settled === undefined)
        return { outcome: "timeout", reason: `The sandbox of ${plan.plugin} is still starting.`, isStarting: true };
      signal.throwIfAborted();
      return await plan.perform(signal);
    },
  };
}

/** Defers only operations. An operator's request is not deferred, because no executor would retry it. */
function deferAgentCall(call: AgentCall, plan: CallPlan<AgentOutcome>, load: LoadAgent): CallPlan<AgentOutcome> {
  const { resource, verb, timeoutMs } = call;
  // Only a plugin (`isNative`) has a sandbox.
  if (!isNative(resource) || verb === "action" || verb === "veto" || REQUESTED_RELOAD in call.meta) return plan;
  return deferred(plan, timeoutMs, () => load(resource));
}

/**
 * Defers only the start, probe and monitor of a fence device. A fence keeps its deadline, on which other nodes rely.
 */
function deferDeviceCall(
  { device, verb, timeoutMs }: DeviceCall,
  plan: CallPlan<DeviceOutcome>,
  plugins: Plugins,
): CallPlan<DeviceOutcome> {
  if (verb !== "check" || !device.type.startsWith(PREFIX)) return plan;
  return deferred(plan, timeoutMs, () => plugins.load("fence-device", device.type.slice(PREFIX.length)));
}

/** Wraps planners so that operations do not wait long for a sandbox. */
export function deferringStartup(planners: Planners, plugins: Plugins, loadAgent: LoadAgent): Planners {
  return {
    ...planners,
    "resource-agent": (call) => deferAgentCall(call, planners["resource-agent"](call), loadAgent),
    "fence-device": (call) => deferDeviceCall(call, planners["fence-device"](call), plugins),
  };
}
