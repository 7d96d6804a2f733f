// Translates a fencing action of the transition graph into an order for the fencer, with its cause.

import type { Element } from "../../../kernel/cib/element.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeState } from "../../../model/cib/status-section.ts";
import { isLastFailure } from "../../../model/history/entries.ts";
import { oneLine } from "../../../model/one-line.ts";
import { rosterOf } from "../../../model/records/roster.ts";
import { withoutOutput } from "../../../model/secrets.ts";
import { LOST } from "../../fencer/causes.ts";
import type { FenceAction, FenceOrder } from "../../fencer/types.ts";
import type { Cause, GraphAction } from "../../transition.ts";
import { historyOf } from "../status/history.ts";
import { INCARNATION } from "../status/node-states.ts";
import { digestAttributes } from "../transition/cluster-actions.ts";
import { metaOf } from "../transition/operations.ts";

const MAX_REASON_CHARACTERS = 200;

/** Scheduler codes that only mean "not a member". */
const MERELY_LOST: ReadonlySet<string> = new Set([LOST, "manager-lost", "node-unseen", "node-unclean"]);

export function fenceActionOf(action: GraphAction): FenceAction {
  const meta = metaOf(action, "stonith_action");
  return meta === "off" || meta === "on" ? meta : "reboot";
}

/**
 * The planned action, but "off" instead of "reboot" for a node that has not been a member since the last restore or
 * recovery, which began a new era (roster/eras.ts). If that node came back without reaching this side, it could have
 * quorum by its old configuration, and fence this side in turn.
 */
function safeActionOf(action: GraphAction, cib: Element): FenceAction {
  const planned = fenceActionOf(action);
  return planned === "reboot" && rosterOf(cib)?.missedEra?.includes(Number(action.nodeId)) ? "off" : planned;
}

export function fenceOrderOf(action: GraphAction, timeoutMs: number, cib: Element): FenceOrder {
  const wanted = safeActionOf(action, cib);
  const { code, text } = causeOf(action, cib);
  const incarnation = Number(nodeState(cib, action.nodeId ?? "")?.attributes[INCARNATION] ?? 0);
  return {
    target: action.node ?? "",
    action: wanted,
    timeoutMs,
    delayMs: Number(metaOf(action, "priority_fencing_delay") ?? 0) * 1000,
    why: text,
    code,
    isDecided: action.priorityDecides === true,
    ...(Number.isSafeInteger(incarnation) && incarnation > 0 ? { life: incarnation } : {}),
    ...(wanted === "on" ? { letInWith: digestAttributes(action) } : {}),
  };
}

function causeOf(action: GraphAction, cib: Element): Cause {
  const { cause, nodeId = "" } = action;
  if (fenceActionOf(action) === "on") return { code: "unfencing", text: "its resources require unfencing" };
  if (cause === undefined || MERELY_LOST.has(cause.code)) return { code: LOST, text: "it was lost" };
  if (cause.code === "requested") return { code: "operator", text: "its node attribute terminate was set" };
  const failure = cause.code === "resource-failed" ? failureOf(cib, nodeId, cause.resource ?? "") : undefined;
  return failure ?? cause;
}

/** The failed operation and its exit reason. An anonymous clone instance has its history under the plain id. */
function failureOf(cib: Element, nodeId: string, resource: string): Cause | undefined {
  const history = historyOf(cib, nodeId, resource) ?? historyOf(cib, nodeId, baseId(resource));
  const entry = history?.children.find(isLastFailure);
  if (entry === undefined) return undefined;
  const { operation = "operation", "exit-reason": reason = "" } = entry.attributes;
  const detail = reason === "" ? "" : ` (${oneLine(withoutOutput(reason), MAX_REASON_CHARACTERS).replace(/\.$/, "")})`;
  const text = `the ${operation} of ${history?.attributes["id"]} had failed there${detail}`;
  return operation === "stop"
    ? { code: "stop-failed", text }
    : { code: "operation-failed", text: `${text}, with on-fail=fence` };
}
