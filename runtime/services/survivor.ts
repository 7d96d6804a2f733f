// What a node does that learns that it was fenced and lives: its fence device has lied, or has switched another machine, or it switches no
// power and has cut the node off from its storage.
//
// The others count it as off and may have started its services already. So it ends them at once, each with its own stop and none waiting for another,
// and then itself with an error; what does not stop in time is killed. With fence-reaction=panic the machine is
// rebooted first, where that can be done. Source of the property: Pacemaker Explained, "Cluster Options".

import { childNamed, type Element, element, withChildren } from "../kernel/cib/element.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import type { Scheduler } from "./controller/effects.ts";
import { operationOf } from "./controller/transition/operations.ts";
import { namesOnlyCutting } from "./fencer/cutting.ts";
import type { Departure } from "./leaving.ts";
import type { NodeEffect, Operation } from "./messages.ts";
import type { Parts } from "./parts.ts";
import type { ScheduleOptions } from "./scheduler/result.ts";

/** So long its services have to stop. */
export const FORCED_STOP_MS = 10_000;

/** Under these everything that runs is to be stopped, whatever else is configured. */
const STOP_EVERYTHING = {
  "stop-all-resources": "true",
  "stonith-enabled": "false",
  "no-quorum-policy": "ignore",
  "maintenance-mode": "false",
} as const;

export interface SurvivorConfig {
  readonly name: string;
  readonly runId: string;
  readonly schedule: Scheduler;
  readonly options: () => ScheduleOptions;
  readonly emit: (effect: NodeEffect) => void;
}

/** Nothing, until the node learns of it. */
export class Survivor {
  readonly #config: SurvivorConfig;
  readonly #parts: Pick<Parts, "kernel" | "executor" | "hand" | "ownState">;
  #untilMs: number | undefined;
  #why = "";
  #isCutOff = false;

  constructor(config: SurvivorConfig, parts: Pick<Parts, "kernel" | "executor" | "hand" | "ownState">) {
    this.#config = config;
    this.#parts = parts;
  }

  /** From now on it obeys no coordinator: what is asked of it was meant for a node that is not off. */
  get isEnding(): boolean {
    return this.#untilMs !== undefined;
  }

  deadlineMs(): number | undefined {
    return this.#untilMs;
  }

  /** `device` said that this node is off. */
  begin(device: string, nowMs: number): void {
    if (this.isEnding) return;
    const { name } = this.#config;
    this.#untilMs = nowMs + FORCED_STOP_MS;
    const { cib } = this.#parts.kernel;
    const { nowEpochSeconds, timeZoneOffsetMinutes: zoneMinutes = 0 } = this.#config.options();
    const moment = { nowEpochSeconds, zoneMinutes };
    this.#isCutOff = namesOnlyCutting(cib, device);
    this.#why = this.#isCutOff
      ? `${device} has cut ${name} off from its storage. Reboot ${name}: it runs no services before that`
      : `${device} said that ${name} is off, and the others count on it, but ${name} lives. Check which machine ${device} switches for ${name}`;
    if (propertiesOf(cib, moment).fenceReaction === "panic") {
      this.#config.emit({ type: "panic", text: `${this.#why}. The machine reboots now (fence-reaction=panic)` });
    }
    this.#parts.hand({ part: "executor", input: { type: "activation", allowed: false } });
    for (const operation of this.#stops(cib))
      this.#parts.hand({ part: "executor", input: { type: "operation", operation } });
  }

  /** It goes when nothing runs any more, or its time is over; only then without a farewell, so that the others know. */
  decide(nowMs: number): Departure | undefined {
    if (this.#untilMs === undefined) return undefined;
    const { active } = this.#parts.executor;
    if (active.length === 0 && this.#isCutOff) {
      // What an earlier life has left behind ends, too. And the others are to see a fence, which says that the machine has to reboot, not a farewell.
      const text = `${this.#why}. Everything that this node has started is ended now.`;
      return { code: 1, text, farewell: false, withServices: true };
    }
    if (active.length === 0) return { code: 1, text: `${this.#why}. All services here were stopped.`, farewell: true };
    if (nowMs < this.#untilMs) return undefined;
    const text = `${this.#why}. ${active.join(", ")} did not stop within ${FORCED_STOP_MS / 1000} s: everything that this node has started is killed now.`;
    return { code: 1, text, farewell: false, withServices: true };
  }

  /** The scheduler knows how each is stopped; in which order does not matter now. */
  #stops(cib: Element): readonly Operation[] {
    const { schedule, options, name, runId } = this.#config;
    const { graph } = schedule(withOnly(cib, this.#parts.ownState), options());
    return graph.synapses
      .filter(({ action }) => action.kind === "resource" && action.operation === "stop" && action.node === name)
      .flatMap(({ action }) => operationOf(action, 0, runId) ?? []);
  }
}

/** The cluster as if there were nothing but this node, and nothing were to run. */
function withOnly(cib: Element, state: Element): Element {
  const pairs = Object.entries(STOP_EVERYTHING).map(([name, value]) => element("nvpair", { id: name, name, value }));
  const options = element("crm_config", {}, [element("cluster_property_set", { id: "stop-everything" }, pairs)]);
  const configuration = childNamed(cib, "configuration") ?? element("configuration");
  const others = configuration.children.filter((child) => child.name !== "crm_config");
  return withChildren(cib, [withChildren(configuration, [options, ...others]), element("status", {}, [state])]);
}
