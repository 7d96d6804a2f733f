// Finds replicas that the cluster is about to probe, start or monitor for the first time.
// The status alone cannot tell them from replicas that a constraint bans.

import type { Element } from "../../kernel/cib/element.ts";
import { isPartialView } from "../../model/acl/partial.ts";
import { baseId } from "../../model/cib/resources.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import { schedule } from "../../services/scheduler/mod.ts";
import type { Problem } from "../problem.ts";
import { silentSlots } from "../status/check.ts";
import { problem } from "../table.ts";

/** A `role-changing` problem for each replica that has not reported yet, and for which the plan has an action. */
export function dueReplicas(cib: Element, status: ClusterStatus): Problem[] {
  if (isPartialView(cib)) return [];

  const nowEpochSeconds = Math.floor(status.epochMs / 1_000);
  const { graph } = schedule(cib, { nowEpochSeconds, md5Hex, timeZoneOffsetMinutes: localZone, secretsRemoved: true });
  const actions = graph.synapses.map(({ action }) => action);
  // A silent slot is a node from which a promotable resource has no agent report, although it has one elsewhere.
  return silentSlots(status)
    .filter(({ resource, node }) =>
      actions.some((action) => action.node === node && baseId(action.primitive?.id ?? "") === resource),
    )
    .map(({ resource, node }) => problem("role-changing", resource, node, "starting"));
}
