// Preconditions of a debug start: one more attempt to start a resource while its agent is traced.
//
// Pacemaker's tool runs the agent behind the cluster's back, which can start a second copy. Here the cluster starts the
// resource, so quorum, fencing and constraints hold, and what runs afterwards is monitored.

import { findStatus } from "../../model/edits/move.ts";
import { findResource } from "../../model/edits/plan.ts";
import { startEdits } from "../../model/edits/resource.ts";
import { primitiveOf } from "../../model/edits/update.ts";
import { KINDS } from "../../model/plugin-kinds.ts";
import { orThrow, refused } from "../../os/errors.ts";
import type { Connection } from "../connection.ts";
import { readStatus } from "../read-status.ts";
import { queryCib } from "../session.ts";
import { isActive, isManaged } from "./state.ts";

/** Returns the primitive, its plugin if it has one, and whether failures have to be cleared before the start. */
export async function checkDebugStart(connection: Connection, id: string) {
  const { cib } = await queryCib(connection);
  orThrow(findResource(cib, id));
  const place = primitiveOf(cib, id);
  if ("refused" in place) throw refused("not-primitive", place.refused);
  const start = startEdits(cib, id);
  if ("refused" in start) throw refused("stopped", start.refused);
  const resource = place.element.attributes["id"] ?? id;
  const plugin = KINDS["resource-agent"].usedBy(place.element);
  return { resource, plugin, hasFailed: await requireStopped(connection, resource) };
}

/**
 * Returns whether the resource has failures.
 * @throws SystoleError unless it is stopped everywhere, and the cluster may start it
 */
async function requireStopped(connection: Connection, id: string): Promise<boolean> {
  const { resources, maintenance, failures, failedOperations } = await readStatus(connection);
  const status = findStatus(resources, id);
  if (status !== undefined && isActive(status)) {
    const nodes = status.activities.flatMap(({ node, role, pending }) => (role !== "Stopped" || pending ? [node] : []));
    throw refused(
      "running",
      `Not started: "${id}" is active on ${nodes.join(", ")}, and must not run twice. "systole resource show ${id}" shows its state.`,
    );
  }
  if (maintenance || (status !== undefined && !isManaged(status))) {
    throw refused(
      "unmanaged",
      `Not started: "${id}" is unmanaged or in maintenance, so it may run without the cluster knowing. "systole status" shows how to end that.`,
    );
  }
  return [...failures, ...failedOperations].some(({ resource }) => resource === id);
}
