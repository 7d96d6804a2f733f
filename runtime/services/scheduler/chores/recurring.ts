// Recurring operations: each runs where its instance has the operation's role, and begins again when the instance does.
//
// `outlook.reachable` are the nodes that can execute operations now, and `lasting` those that can after the steps.
// `isKeptUp` is false for a node that is being emptied by standby or shutdown.

import { NOT_RECURRING } from "../../../model/operations.ts";
import type { Verb } from "../compile/cluster.ts";
import type { Operation, Role } from "../define/definitions.ts";
import { awaitsProbe } from "../observe/broken-migrations.ts";
import { factOn, isOffLimits } from "../observe/queries.ts";
import type { Fact, Instance, Monitor, Node } from "../observe/state.ts";
import type { Path } from "../steps/step.ts";
import type { CancelReason, Chore } from "./chore.ts";
import { isKeptUp, type Outlook, stepOf, stepsOf, stopsOn } from "./outlook.ts";

/** The steps after which an operation that suits the role both before and after must begin again. */
const INTERRUPTING: ReadonlySet<string> = new Set(["stop", "start", "reload-agent"]);

export function recurring(outlook: Outlook): Chore[] {
  const chores: Chore[] = [];
  for (const instance of outlook.cluster.instances) {
    for (const fact of instance.facts) {
      for (const monitor of fact.monitors) {
        const why = reasonToCancel(outlook, instance, fact, monitor);
        if (why === undefined) continue;

        const before = why === "role" ? firstChange(outlook, instance, fact.role) : undefined;
        if (!monitor.isCancellable && before === undefined) continue;

        const { name, intervalMs } = monitor;
        chores.push({ kind: "cancel", instance, node: fact.node, name, intervalMs, why, before });
      }
    }

    if (!isMonitored(instance) || instance.facts.some(awaitsProbe)) continue;
    const { operations } = instance.primitive;
    for (const operation of operations) {
      if (!recurs(operation, operations)) continue;
      for (const node of nodesFor(outlook, instance, operation)) {
        if (keepsRunning(outlook, instance, node, operation)) continue;
        chores.push({ kind: "monitor", instance, node, operation });
      }
    }
  }
  return chores;
}

/**
 * Whether the operation is to run repeatedly. Two with the same name and interval do not: the history could not tell
 * them apart.
 */
function recurs(operation: Operation, all: readonly Operation[]): boolean {
  if (!operation.enabled || operation.intervalMs === 0 || NOT_RECURRING.has(operation.name)) return false;
  return all.every((other) => other === operation || !isSame(other, operation));
}

function isSame(left: Operation | Monitor, right: Operation | Monitor): boolean {
  return left.name === right.name && left.intervalMs === right.intervalMs;
}

function isMonitored({ primitive, frozen, removed }: Instance): boolean {
  return !removed && !primitive.settings.maintenance && (frozen === undefined || frozen === "unmanaged");
}

/** An operation without a role is for an instance that is active and not promoted. */
function suits({ role: wanted }: Operation, role: Role): boolean {
  return wanted === undefined ? role === "Started" || role === "Unpromoted" : wanted === role;
}

/**
 * The instance's node and role after the steps. Undefined if a blocked step keeps it from them: its operations then
 * stay as they are.
 */
function plannedState({ placement, steps }: Outlook, { index, active }: Instance): Path | undefined {
  const assigned = placement.assignments[index];
  const path = steps.paths[index];
  if (assigned?.why.kind === "blocked" && active.some(({ failed }) => failed !== undefined)) return undefined;
  return assigned?.node === path?.node && assigned?.role === path?.role ? path : undefined;
}

/** The nodes on which the instance has the operation's role after the steps. */
function nodesFor(outlook: Outlook, instance: Instance, operation: Operation): readonly Node[] {
  const { cluster, placement, steps, reachable, lasting } = outlook;
  if (operation.role !== "Stopped") {
    const { node, role = "Stopped" } = plannedState(outlook, instance) ?? {};
    return node !== undefined && lasting.has(node) && !isOffLimits(instance, node) && suits(operation, role)
      ? [node]
      : [];
  }

  // On one node, the copies of an anonymous clone cannot be told apart.
  if (instance.service.pool?.unique === false) return [];
  const occupied = [placement.assignments[instance.index]?.node, steps.paths[instance.index]?.node];
  return cluster.nodes.filter(
    (node) => reachable.has(node) && lasting.has(node) && !node.maintenance && !occupied.includes(node),
  );
}

/** Whether the recurring operation runs on the node already, and nothing in the plan ends it. */
function keepsRunning({ cluster, steps }: Outlook, instance: Instance, node: Node, operation: Operation): boolean {
  const monitor = factOn(instance, node)?.monitors.find((running) => isSame(running, operation));
  if (monitor === undefined || (monitor.changed && isKeptUp(node))) return false;
  if (stepsOf(steps, instance).some((step) => step.node === node && INTERRUPTING.has(step.operation))) return false;

  // The results of a remote node's operations are reported over its connection.
  const connection = cluster.links.get(node)?.connection;
  const reconnection = connection && stepOf(steps, connection, "start");
  return reconnection === undefined || reconnection.migration !== undefined;
}

/**
 * Why a running monitor has to be cancelled: its resource or node is in maintenance, it is no longer configured, or the
 * instance stays on the node in a role that the monitor is not for. Undefined if it goes on, or ends without a
 * cancellation.
 */
function reasonToCancel(outlook: Outlook, instance: Instance, fact: Fact, monitor: Monitor): CancelReason | undefined {
  const { primitive, removed, frozen } = instance;
  const { node } = fact;
  if (removed || !outlook.reachable.has(node)) return undefined;

  if (isOffLimits(instance, node) || primitive.settings.maintenance || frozen === "node-maintenance") {
    return fact.role !== "Stopped" && (node.maintenance || isKeptUp(node)) ? "maintenance" : undefined;
  }

  // A stop ends the recurring operations, and so does the demotion before it.
  if (stopsOn(outlook.steps, instance, node)) return undefined;

  const operation = primitive.operations.find((configured) => configured.enabled && isSame(configured, monitor));
  const { cancelRemoved } = outlook.cluster.definitions.properties;
  if (operation === undefined) return cancelRemoved && isKeptUp(node) ? "removed" : undefined;

  const planned = plannedState(outlook, instance);
  if (planned?.node !== node || suits(operation, planned.role)) return undefined;
  if (monitor.changed && operation.role !== "Stopped") return undefined;
  return isMonitored(instance) && recurs(operation, primitive.operations) ? "role" : undefined;
}

/** The step that takes the instance out of its present role. */
function firstChange({ steps }: Outlook, instance: Instance, role: Role): Verb | undefined {
  const verb = role === "Stopped" ? "start" : role === "Promoted" ? "demote" : "promote";
  return stepOf(steps, instance, verb) === undefined ? undefined : verb;
}
