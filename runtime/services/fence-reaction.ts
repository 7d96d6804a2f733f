// Reaction of a node that learns that it was fenced but is still running (Pacemaker's fence-reaction).
//
// The others may already have started its services. So it stops them all in parallel, kills what does not stop in time,
// and exits with an error. With fence-reaction=panic it reboots the machine first, if it can.

import { childNamed, type Element, element, withChildren } from "../kernel/cib/element.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import type { Scheduler } from "./controller/effects.ts";
import { operationOf } from "./controller/transition/operations.ts";
import { areStorageDevices } from "./fencer/storage-fencing.ts";
import type { NodeEffect } from "./messages.ts";
import type { Operation } from "./operation.ts";
import type { Router } from "./router.ts";
import type { ScheduleOptions } from "./scheduler/mod.ts";
import type { NodeExit } from "./shutdown.ts";

export const FORCED_STOP_MS = 10_000;

/** Properties that make the scheduler stop everything. */
const STOP_EVERYTHING = {
  "stop-all-resources": "true",
  "stonith-enabled": "false",
  "no-quorum-policy": "ignore",
  "maintenance-mode": "false",
} as const;

export interface FenceReactionConfig {
  readonly name: string;
  readonly runId: string;
  readonly schedule: Scheduler;
  readonly options: () => ScheduleOptions;
  readonly emit: (effect: NodeEffect) => void;
}

export class FenceReaction {
  readonly #config: FenceReactionConfig;
  readonly #router: Pick<Router, "kernel" | "executor" | "post" | "ownState">;
  #untilMs: number | undefined;
  #why = "";
  #isCutOff = false;

  constructor(config: FenceReactionConfig, router: Pick<Router, "kernel" | "executor" | "post" | "ownState">) {
    this.#config = config;
    this.#router = router;
  }

  /** From then on, the node obeys no coordinator. */
  get isEnding(): boolean {
    return this.#untilMs !== undefined;
  }

  deadlineMs(): number | undefined {
    return this.#untilMs;
  }

  /** `device` reported this node as off. */
  begin(device: string, nowMs: number): void {
    if (this.isEnding) return;
    const { name } = this.#config;
    this.#untilMs = nowMs + FORCED_STOP_MS;
    const { cib } = this.#router.kernel;
    const { nowEpochSeconds, timeZoneOffsetMinutes: zoneMinutes = 0 } = this.#config.options();
    const moment = { nowEpochSeconds, zoneMinutes };
    this.#isCutOff = areStorageDevices(cib, device);
    this.#why = this.#isCutOff
      ? `${device} has cut ${name} off from its storage. Reboot ${name}: it runs no services before that`
      : `${device} reported ${name} as off, and the other nodes rely on that, but ${name} is still running. Check which machine ${device} switches for ${name}`;
    if (propertiesOf(cib, moment).fenceReaction === "panic") {
      this.#config.emit({ type: "panic", text: `${this.#why}. The machine reboots now (fence-reaction=panic)` });
    }
    this.#router.post({ part: "executor", input: { type: "activation", allowed: false } });
    for (const operation of this.#stops(cib))
      this.#router.post({ part: "executor", input: { type: "operation", operation } });
  }

  /** Exits once nothing runs, or on timeout; in that case without a clean leave. */
  decide(nowMs: number): NodeExit | undefined {
    if (this.#untilMs === undefined) return undefined;
    const { active } = this.#router.executor;
    if (active.length === 0 && this.#isCutOff) {
      // Also kill what earlier incarnations left. No clean leave: the others must record a fence, which requires a
      // reboot.
      const text = `${this.#why}. Everything that this node has started is killed now.`;
      return { code: 1, text, leavesCleanly: false, withServices: true };
    }
    if (active.length === 0)
      return { code: 1, text: `${this.#why}. All services here were stopped.`, leavesCleanly: true };
    if (nowMs < this.#untilMs) return undefined;
    const text = `${this.#why}. ${active.join(", ")} did not stop within ${FORCED_STOP_MS / 1000} s: everything that this node has started is killed now.`;
    return { code: 1, text, leavesCleanly: false, withServices: true };
  }

  /** The scheduler provides the stop operations; their order no longer matters. */
  #stops(cib: Element): readonly Operation[] {
    const { schedule, options, name, runId } = this.#config;
    const { graph } = schedule(withOnly(cib, this.#router.ownState), options());
    return graph.synapses
      .filter(({ action }) => action.kind === "resource" && action.operation === "stop" && action.node === name)
      .flatMap(({ action }) => operationOf(action, 0, runId) ?? []);
  }
}

/** A CIB with only this node's state, in which everything must stop. */
function withOnly(cib: Element, state: Element): Element {
  const pairs = Object.entries(STOP_EVERYTHING).map(([name, value]) => element("nvpair", { id: name, name, value }));
  const options = element("crm_config", {}, [element("cluster_property_set", { id: "stop-everything" }, pairs)]);
  const configuration = childNamed(cib, "configuration") ?? element("configuration");
  const others = configuration.children.filter((child) => child.name !== "crm_config");
  return withChildren(cib, [withChildren(configuration, [options, ...others]), element("status", {}, [state])]);
}
