// Recurring operations: each runs where its instance has the operation's role, and begins again when the instance does.

import { OCF } from "../../../model/cib/ocf-codes.ts";
import { NOT_RECURRING } from "../../../model/operations.ts";
import type { Verb } from "../compile/cluster.ts";
import type { Operation, Role } from "../define/definitions.ts";
import { containerOf, factOn } from "../observe/queries.ts";
import type { Fact, Instance, Monitor, Node } from "../observe/state.ts";
import type { Path } from "../steps/step.ts";
import type { CancelReason, Chore } from "./chore.ts";
import { isKeptUp, type Outlook, stepOf, stepsOf } from "./outlook.ts";

const EXPECTED_RESULTS: Readonly<Record<Role, number>> = {
  Stopped: OCF.notRunning,
  Started: OCF.ok,
  Unpromoted: OCF.ok,
  Promoted: OCF.promoted,
};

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

    if (!isMonitored(instance)) continue;
    const { operations } = instance.primitive;
    for (const operation of operations) {
      if (!recurs(operation, operations)) continue;
      for (const node of nodesFor(outlook, instance, operation)) {
        if (keepsRunning(outlook, instance, node, operation)) continue;
        const expectedResult = EXPECTED_RESULTS[operation.role ?? "Started"];
        chores.push({ kind: "monitor", instance, node, operation, expectedResult });
      }
    }
  }
  return chores;
}

/** The history tells operations apart by name and interval, so equal ones cannot run. */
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
    return node !== undefined && lasting.has(node) && !node.maintenance && suits(operation, role) ? [node] : [];
  }

  // On one node, the copies of an anonymous clone cannot be told apart.
  if (instance.service.pool?.unique === false) return [];
  const occupied = [placement.assignments[instance.index]?.node, steps.paths[instance.index]?.node];
  return cluster.nodes.filter(
    (node) => reachable.has(node) && lasting.has(node) && !node.maintenance && !occupied.includes(node),
  );
}

function keepsRunning({ cluster, steps }: Outlook, instance: Instance, node: Node, operation: Operation): boolean {
  const monitor = factOn(instance, node)?.monitors.find((running) => isSame(running, operation));
  if (monitor === undefined || (monitor.changed && isKeptUp(node))) return false;
  if (stepsOf(steps, instance).some((step) => step.node === node && INTERRUPTING.has(step.operation))) return false;

  // The results of a remote node's operations are reported over its connection.
  const connection = cluster.links.get(node)?.connection;
  const reconnection = connection && stepOf(steps, connection, "start");
  return reconnection === undefined || reconnection.migration !== undefined;
}

/** An instance that leaves its node needs no cancellation, since the stop ends its recurring operations. */
function reasonToCancel(outlook: Outlook, instance: Instance, fact: Fact, monitor: Monitor): CancelReason | undefined {
  const { primitive, removed, frozen } = instance;
  const { node } = fact;
  if (removed || !outlook.reachable.has(node)) return undefined;

  if (node.maintenance || primitive.settings.maintenance || frozen === "node-maintenance") {
    return fact.role !== "Stopped" && (node.maintenance || isKeptUp(node)) ? "maintenance" : undefined;
  }

  const operation = primitive.operations.find((configured) => configured.enabled && isSame(configured, monitor));
  if (operation === undefined) {
    const { cancelRemoved } = outlook.cluster.definitions.properties;
    const isDisabled = primitive.settings.roleLimit === "Stopped" && frozen === undefined;
    return cancelRemoved && isKeptUp(node) && !isDisabled ? "removed" : undefined;
  }

  const planned = intendedState(outlook, instance, fact) ?? plannedState(outlook, instance);
  if (planned?.node !== node || suits(operation, planned.role)) return undefined;
  if (!isMonitored(instance) || !recurs(operation, primitive.operations)) return undefined;
  return operation.role === "Stopped" || !isSuperseded(outlook, instance, fact, monitor) ? "role" : undefined;
}

/** The role that was meant for an instance that stops only because quorum, its container or a prerequisite is gone. */
function intendedState(outlook: Outlook, instance: Instance, fact: Fact): Pick<Path, "node" | "role"> | undefined {
  const { assignments } = outlook.placement;
  const isDisabled = instance.primitive.settings.roleLimit === "Stopped";
  if (isDisabled || stepOf(outlook.steps, instance, "stop") === undefined) return undefined;

  const container = containerOf(instance.row);
  const isEvicted = container !== undefined && assignments[container.index]?.node === undefined;
  const demoted =
    isEvicted && fact.role === "Promoted" ? ({ node: fact.node, role: "Unpromoted" } as const) : undefined;
  const assigned = assignments[instance.index];
  const isHeldDown = assigned?.role === "Promoted" && stepOf(outlook.steps, instance, "start") === undefined;
  return assigned?.forgone ?? demoted ?? (isHeldDown ? assigned : undefined);
}

/** It belongs to an earlier configuration, or it found the failure for which the instance is stopped. */
function isSuperseded({ steps }: Outlook, instance: Instance, { changed, failed }: Fact, monitor: Monitor): boolean {
  if (monitor.changed || changed === "restart") return true;
  return monitor.entry === failed?.failure.entry && stepOf(steps, instance, "stop") !== undefined;
}

/** The step that takes the instance out of its present role. */
function firstChange({ steps }: Outlook, instance: Instance, role: Role): Verb | undefined {
  const verb = role === "Stopped" ? "start" : role === "Promoted" ? "demote" : "promote";
  return stepOf(steps, instance, verb) === undefined ? undefined : verb;
}
