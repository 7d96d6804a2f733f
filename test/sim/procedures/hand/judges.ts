// What an administrator's work is judged by: no action of the cluster makes a second copy or a second primary, and the
// cluster does what the preview has said.

import { isNative } from "../../../../runtime/services/executor/ocf.ts";
import type { ResourceState } from "../../../../runtime/sim/observations.ts";
import { FencedWithoutCause } from "../../checkers/fenced-without-cause.ts";
import { LeftWhileActive } from "../../checkers/left-while-active.ts";
import { TwiceInOneView } from "../../checkers/twice-in-one-view.ts";
import { singleResources } from "../../configuration.ts";
import type { Checker, Facts, Observation } from "../../observations.ts";
import { PROMOTABLE } from "../../resources/definitions.ts";
import type { HandCase } from "./cases.ts";

/** The nodes on which a service has a state that only one may have. */
export function holdersOf(service: string, { members, dials }: Facts): string[] {
  const isExclusive = (state: ResourceState) =>
    service === PROMOTABLE ? state === "promoted" : state !== "stopped" && singleResources(dials).includes(service);
  return members.filter((node) => isExclusive(node.state(service))).map(({ name }) => name);
}

/** Replaces the checker of that name, because an administrator may run anything twice. */
export class TwiceByCluster implements Checker {
  readonly name = "active-twice";
  readonly sees = ["resource", "access"] as const;
  readonly #isByHand: () => boolean;

  constructor(isByHand: () => boolean) {
    this.#isByHand = isByHand;
  }

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen !== "resource" || this.#isByHand()) return undefined;

    const holders = holdersOf(seen.resource, facts);
    if (holders.length < 2 || !holders.includes(seen.node.name)) return undefined;
    return `${seen.resource} is ${seen.state} on ${seen.node.name}, and so on ${holders.join(" and ")}`;
  }
}

/** Replaces the checkers that blame the cluster for what the administrator has done, or has asked for with on-fail. */
export function mutedCheckers({ monitorOnFail }: HandCase): Checker[] {
  const muted = [
    new LeftWhileActive(),
    new TwiceInOneView(),
    ...(monitorOnFail === "fence" ? [new FencedWithoutCause()] : []),
  ];
  return muted.map(({ name, sees }) => ({ name, sees, see: () => undefined }));
}

/** Records the starts, stops and fences of the cluster until one of its actions fails, which no preview foresees. */
export class Calls implements Checker {
  readonly name = "calls";
  readonly sees = ["agent-call", "agent-answer", "event"] as const;
  /** As in a `Preview`. */
  readonly made = new Set<string>();
  hasFailed = false;

  see(seen: Observation): undefined {
    if (seen.seen === "agent-answer" && seen.call.verb !== "monitor") {
      const { outcome, call } = seen;
      this.hasFailed ||= isNative(call.resource) ? outcome.outcome !== "done" : "code" in outcome && outcome.code !== 0;
    }
    if (this.hasFailed) return;

    if (seen.seen === "event" && seen.event.code === "fence-begins") this.made.add(`fence ${seen.event.node}`);
    if (seen.seen === "agent-call" && ["start", "stop"].includes(seen.call.verb))
      this.made.add(`${seen.call.verb} ${seen.resource} ${seen.node.name}`);
  }

  /** Undefined if the calls are the predicted ones. A fence stands for the stops on its node. */
  differenceFrom(predicted: readonly string[]): string | undefined {
    const isImplied = (call: string) => call.startsWith("stop") && predicted.includes(`fence ${call.split(" ")[2]}`);
    const unforeseen = [...this.made].filter((call) => !predicted.includes(call));
    const missing = this.hasFailed ? [] : predicted.filter((call) => !this.made.has(call) && !isImplied(call));
    if (unforeseen.length + missing.length === 0) return undefined;
    return `not in the preview: [${unforeseen.join(", ")}]; only in the preview: [${missing.join(", ")}]`;
  }
}
