// The cause of each task of a plan.

import { formatRoughDuration } from "../../../../model/values/duration.ts";
import type { Chore } from "../../chores/chore.ts";
import { factOn } from "../../observe/queries.ts";
import type { Task } from "../../order/plan.ts";
import type { Reason } from "../../result.ts";
import type { Claim, NodeStep, RoleStep } from "../../steps/step.ts";
import type { Decisions } from "../decisions.ts";
import { cause } from "./cause.ts";
import { premiseReasons } from "./premises.ts";
import { frozenReasons, removedReason } from "./settings.ts";

/** Shared, because there is one probe for each resource and node. */
const PROBE = cause("probe", "it is not known yet whether it runs there");
const NOTIFY = cause("notify", "another instance changes (notify=true)");

/** The claim that each operation fulfils. */
const CLAIMS = {
  start: "start",
  stop: "stop",
  promote: "promote",
  demote: "demote",
  migrate_to: "stop",
  migrate_from: "start",
  "reload-agent": "start",
} as const satisfies Record<RoleStep["operation"], Claim>;

/** Why a task is in the plan. Undefined for a task that only orders or records. */
export function taskReason(decisions: Decisions, task: Task): Reason | undefined {
  if (task.kind === "barrier") return undefined;
  if (task.kind === "node") return premiseReasons({ decisions }, task.why)[0];
  if (task.kind !== "role") return choreReason(decisions, task);

  const [reason] = premiseReasons({ decisions, instance: task.instance, claim: CLAIMS[task.operation] }, task.why);
  if (reason === undefined || task.operation !== "reload-agent") return reason;
  return { ...reason, text: `${reason.text}, and it can reload without a restart` };
}

/** Why a step cannot run. Empty if it can. */
export function blockReasons(decisions: Decisions, step: RoleStep | NodeStep): Reason[] {
  if (step.blocked === undefined) return [];
  if (step.kind === "node")
    return premiseReasons({ decisions }, step.blocked.kind === "unfenceable" ? step.blocked.premise : step.blocked);
  return premiseReasons({ decisions, instance: step.instance, claim: `no ${CLAIMS[step.operation]}` }, step.blocked);
}

/** Why nothing has to run for a step. */
export function impliedReason({ implied, node }: RoleStep): Reason {
  if (implied === "migration") return cause("migration", "it is live-migrated", { node });
  if (implied === "expected") return cause("expected", "it stays on its expected node", { node });
  return cause("fencing", `it is implied by the fencing of ${node.name}`, { node });
}

function choreReason({ cluster }: Decisions, chore: Chore): Reason | undefined {
  if (chore.kind === "record-maintenance") return undefined;
  if (chore.kind === "probe") return PROBE;
  if (chore.kind === "notify") return NOTIFY;
  if (chore.kind === "monitor")
    return cause("monitor", `it is to be monitored every ${chore.operation.intervalMs / 1000} s`);

  const { instance, node } = chore;
  const about = { resource: instance.id, node };
  const [paused] = chore.kind === "cancel" && chore.why === "maintenance" ? frozenReasons(cluster, instance) : [];
  if (paused !== undefined) return { ...paused, text: `nothing is monitored in maintenance, and ${paused.text}` };
  if (instance.service.orphan) return removedReason(instance);

  if (chore.kind === "cancel") {
    const operation = `${chore.name} every ${formatRoughDuration(chore.intervalMs / 1000)}`;
    return cause("operation-removed", `its ${operation} is not configured, or not for its role there`, about);
  }
  if (chore.kind === "clear-failures") {
    const text = `its failures on ${node.name} no longer count (failure-timeout, or changed since)`;
    return cause("failures-outdated", text, about);
  }
  if (factOn(instance, node)?.agentChanged === true)
    return cause("agent-changed", "its agent has changed, so the old history is deleted", about);
  return cause("history-outdated", `its history on ${node.name} is out of date`, about);
}
