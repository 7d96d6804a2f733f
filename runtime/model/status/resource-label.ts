// Formats the state of a resource as text, for both the terminal and a web page.

import { append } from "../../kernel/objects.ts";
import type { StatusLabel } from "./format.ts";
import { cannotTell, isLeaf } from "./kinds.ts";
import { isDegraded } from "./reports.ts";
import type { Activity, ResourceStatus } from "./schema.ts";

/** "Promoted node1; Unpromoted node2 node3 (unmanaged)". Excludes the members of a group or clone. */
export function resourceLabel(resource: ResourceStatus): StatusLabel {
  const { activities, failed, disabled } = resource;
  const flags = resourceFlags(resource);
  if (!isLeaf(resource)) {
    const own = activities.length === 0 ? "" : whereText(activities);
    return { sign: "open", nameTone: failed ? "bad" : "plain", text: own + flags, tone: "warn" };
  }
  if (resource.unprobedOn !== undefined) {
    const text = `Unknown, not probed on ${resource.unprobedOn} yet${flags}`;
    return { sign: "busy", nameTone: "warn", text, tone: "warn" };
  }
  const text = whereText(activities) + flags;
  const isUnclean = activities.some(({ unclean, leftRunning }) => unclean && !leftRunning);
  if (failed || isUnclean) return { sign: "bad", nameTone: "bad", text, tone: "bad" };
  if (activities.some(({ unknown }) => unknown)) return { sign: "busy", nameTone: "warn", text, tone: "warn" };
  const running = activities.some((activity) => activity.role !== "Stopped");
  if (running) return { sign: "good", nameTone: "good", text, tone: activities.some(isDegraded) ? "warn" : "plain" };
  const tone = disabled ? "dim" : "warn";
  return { sign: "idle", nameTone: tone, text, tone };
}

/** A primitive's agent, or the kind of any other resource. */
export function resourceKind({ kind, agent = "" }: ResourceStatus): string {
  if (kind === "primitive") return agent;
  return kind === "promotable" ? "promotable clone" : kind;
}

function resourceFlags(resource: ResourceStatus): string {
  const degraded = resource.activities.filter(isDegraded).map(({ node }) => node);
  const left = resource.activities.filter(({ leftRunning }) => leftRunning).map(({ node }) => node);
  const flags = [
    left.length === 0 ? "" : `left running on ${left.join(" ")}`,
    resource.disabled ? "disabled" : "",
    resource.maintenance ? "maintenance" : resource.managed ? "" : "unmanaged",
    resource.orphan ? "orphan: no longer configured" : "",
    resource.activities.some((activity) => activity.blocked) ? "blocked" : "",
    degraded.length === 0 ? "" : `degraded on ${degraded.join(" ")}`,
  ].filter((flag) => flag !== "");
  return flags.length === 0 ? "" : ` (${flags.join(", ")})`;
}

/** `Promoted node1; Unpromoted node2 node3`, including pending and failed instances. */
function whereText(activities: readonly Activity[]): string {
  const byRole = new Map<string, string[]>();
  for (const activity of activities) {
    const role = roleText(activity);
    if (role === "Stopped") continue;
    append(byRole, role, activity.instance === undefined ? activity.node : `${activity.node} [${activity.instance}]`);
  }
  if (byRole.size === 0) return "Stopped";
  const order = ["Promoted", "Started", "Unpromoted"];
  const rank = (role: string): number => (order.includes(role) ? order.indexOf(role) : order.length);
  return [...byRole]
    .sort(([a], [b]) => rank(a) - rank(b) || (a < b ? -1 : 1))
    .map(([role, nodes]) => `${role} ${nodes.join(" ")}`)
    .join("; ");
}

function roleText(activity: Activity): string {
  const { role, failed, unclean, leftRunning, unknown, pending } = activity;
  if (failed) return "FAILED";
  if (unclean && !leftRunning) return "UNCLEAN";
  if (cannotTell(activity)) return "Unknown on";
  if (unknown) return role === "Promoted" ? "Unknown, last promoted on" : "Unknown, last on";
  return pending ?? role;
}
