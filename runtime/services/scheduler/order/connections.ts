// The order between a connection and the operations on its remote or guest node.
//
// A link is the connection resource of such a node and, for a guest, its machine or container (`host`). `draft.link(a,
// b)` is unrelated: it makes b wait for a.

import { isOutdated } from "../observe/outdated-replicas.ts";
import { stillResponds } from "../observe/queries.ts";
import type { Link } from "../observe/state.ts";
import type { RoleStep } from "../steps/step.ts";
import type { Agenda, InstanceChore } from "./agenda.ts";
import type { Context } from "./context.ts";

export function orderConnections(context: Context): void {
  const { agenda, draft } = context;
  const { links } = agenda.cluster;
  if (links.size === 0) return;

  for (const task of [...agenda.roleSteps, ...agenda.chores]) {
    const link = links.get(task.node);
    if (link !== undefined) orderBehind(context, task, link);
  }

  // An instance that moves to a remote or guest node leaves its old node only when the connection has started.
  for (const { operation, instance, node } of agenda.roleSteps) {
    const link = operation === "start" ? links.get(node) : undefined;
    if (link === undefined) continue;
    if (agenda.stepsOf(instance, "migrate_from").some((step) => usesOldConnection(agenda, step, link))) continue;

    const departures = [...agenda.stepsOf(instance, "migrate_to"), ...agenda.stepsOf(instance, "stop")].filter(
      (step) => step.node !== node,
    );
    draft.link(agenda.stepsOf(link.connection, "start"), departures, "target-reachable");
  }

  for (const { connection, host } of links.values()) {
    // Failures are cleared before the start. Otherwise the clearing could erase a failure of the new connection.
    const clearings = agenda.choresOf(connection, "clear-failures");
    draft.link(clearings, agenda.stepsOf(connection, "start"), "connection-for-chore");

    // A bundle's connection can be probed only in a running container.
    if (host?.primitive.implicit !== "container") continue;
    draft.link(agenda.stepsOf(host, "start"), agenda.choresOf(connection, "probe"), "host");
  }
}

/** Orders a task on a remote or guest node: before the old connection stops, or after the new one starts. */
function orderBehind({ agenda, draft }: Context, task: RoleStep | InstanceChore, link: Link): void {
  const { connection, host } = link;
  const rule = task.kind === "role" ? "connection" : "connection-for-chore";
  const starts = agenda.stepsOf(connection, "start");
  const stops = agenda.stepsOf(connection, "stop");

  if (task.kind === "role" && task.implied === "fence") {
    if (host === undefined) draft.link([task], stops, rule);
  } else if (starts.length === 0 || usesOldConnection(agenda, task, link)) {
    draft.link([task], stops, rule);
    if (task.kind === "role" && (task.migration === undefined || task.operation === "migrate_from")) {
      draft.link([task], agenda.stepsOf(connection, "migrate_to"), "before-migration");
    }
  } else {
    draft.link(starts, [task], rule);
  }
}

/** While it works, the old connection serves the tasks that wind a resource down. Every other task uses the new one. */
function usesOldConnection(agenda: Agenda, task: RoleStep | InstanceChore, link: Link): boolean {
  if (!isUsable(agenda, link)) return false;
  if (agenda.stepsOf(link.connection, "migrate_to").length === 0) return windsDown(task);

  // A connection's migration is brief, so a notification waits for it, unless its instance must wind down first.
  if (task.kind === "notify") return windsDown(task) && agenda.stepsOf(task.instance).some(windsDown);
  return windsDown(task) || (task.kind === "role" && task.operation === "migrate_from");
}

/** Whether the task is part of taking an instance off its node or out of its role. */
export function windsDown(task: RoleStep | InstanceChore): boolean {
  switch (task.kind) {
    case "role":
      return task.operation === "stop" || task.operation === "demote" || task.operation === "migrate_to";
    case "notify":
      return task.verb === "demote" || (task.verb === "stop" && task.phase === "pre");
    // An outdated container's failures are cleared before it is replaced. Later, no plan could tell whose they are.
    case "clear-failures":
      return task.instance.primitive.implicit === undefined && isOutdated(task.instance.row);
    default:
      return task.kind === "cancel" && task.before !== "promote";
  }
}

/** The connection works until the plan stops it. */
function isUsable(agenda: Agenda, { connection, host }: Link): boolean {
  const [fact] = connection.active;
  if (fact === undefined || connection.active.length > 1 || connection.migrations.length > 0) return false;
  if (fact.failed !== undefined) return false;
  if (host !== undefined && stillResponds(agenda.cluster.distrusted, fact.node)) return true;
  return agenda.stepsOf(connection, "stop").every((stop) => stop.implied !== "fence");
}
