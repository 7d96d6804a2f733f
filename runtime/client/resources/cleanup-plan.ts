// Predicts what follows from a cleanup: a resource that its failures have banned from a node may start there, or move
// back.

import { editNodeState } from "../../formats/simulate/status-edit.ts";
import { type Element, withChildren } from "../../kernel/cib/element.ts";
import { baseId } from "../../model/cib/resources.ts";
import { ENTRY, isLastFailure } from "../../model/history/entries.ts";
import { isLocked } from "../../model/records/shutdown-lock.ts";
import { clusterStatus } from "../../model/status.ts";
import { estimateDowntime } from "../change/downtime.ts";
import { planChange } from "../change/plan.ts";
import type { Connection } from "../connection.ts";
import { activeServices, isLeftOn } from "../left-running.ts";
import { queryCib } from "../session.ts";
import { Snapshot } from "../wait/snapshot.ts";

const FAILURE_ATTRIBUTE = /^(?:fail-count|last-failure)-([^#]+)/;

/** Assumes that the new probes find each resource as it is recorded. */
export async function planCleanup(connection: Connection, resource: string) {
  const { cib } = await queryCib(connection);
  const now = new Snapshot(cib, clusterStatus(cib, undefined, { epochMs: Date.now() }));
  const ids = new Set([resource, ...now.partsOf([resource])]);
  const isCleanedUp = (id = ""): boolean => ids.has(baseId(id)) || ids.has(now.primitiveOf(id));

  const active = activeServices(cib);
  const isRunningOn = (node: string, id: string): boolean =>
    now.primitiveOf(id) === baseId(id)
      ? now.running(baseId(id)).some((activity) => activity.node === node)
      : isLeftOn(active, id, node);

  // A node's status after the cleanup: without the resource's fail counts and last failures, and without its history
  // where it does not run. Shutdown locks stay.
  const cleaned = (node: string, part: Element): Element => {
    const kept = part.children.filter((child) => {
      const { name, attributes } = child;
      if (isLocked(child)) return true;
      const id = attributes["id"] ?? "";
      if (name === "lrm_resource") return !isCleanedUp(id) || isRunningOn(node, id);
      if (name === ENTRY) return !(isCleanedUp(part.attributes["id"]) && isLastFailure(child));
      return !isCleanedUp(FAILURE_ATTRIBUTE.exec(attributes["name"] ?? "")?.[1]);
    });
    return withChildren(
      part,
      kept.map((child) => cleaned(node, child)),
    );
  };

  const after = now.status.nodes.reduce(
    (edited, { name }) => editNodeState(edited, name, (state) => cleaned(name, state)),
    cib,
  );

  const plan = planChange(cib, after);
  const failures = now.status.failures.filter((failure) => isCleanedUp(failure.resource));
  const interruptions = await estimateDowntime(connection, { before: cib, after }, plan.actions);
  return { ...plan, before: cib, failures, interruptions };
}
