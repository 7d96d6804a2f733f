// Finds the services that should run and do not. The host runs this search when outage-tracker.ts asks for it.

import { configurationAt } from "../../model/cib/configuration.ts";
import { momentAt } from "../../model/cib/moment.ts";
import { propertiesIn } from "../../model/cib/properties.ts";
import { formatStartWait } from "../../model/records/cluster-stop.ts";
import { Configured } from "../../model/status/configured.ts";
import { isLeaf } from "../../model/status/kinds.ts";
import type { ResourceStatus } from "../../model/status/schema.ts";
import { statusSteps } from "../../model/status.ts";
import type { Steps } from "../../model/steps.ts";
import type { ZoneOffset } from "../../model/values/iso8601.ts";
import type { OutageQuery } from "../messages.ts";
import type { Outage } from "./outage-tracker.ts";

export function* findOutages({ cib, standing, epochMs }: OutageQuery, zoneMinutes: ZoneOffset = 0): Steps<Outage[]> {
  const configuration = configurationAt(cib, momentAt(epochMs, zoneMinutes));
  const { maintenance, stopAll } = propertiesIn(configuration);
  // After `cluster stop --start-again`, the services should run as soon as the cluster is back.
  const wait = formatStartWait(cib);
  const isLeftAlone = maintenance || (stopAll && wait === undefined);

  const { resources } = yield* statusSteps(cib, standing, { epochMs, zoneMinutes });
  const { primitives } = yield* Configured.of(configuration);
  return resources.flatMap((resource): Outage[] => {
    const isBundle = resource.kind === "bundle";
    const members = primitivesOf(resource);
    // The members of a group that follow a disabled one are stopped on purpose, too.
    const disabledAt = members.findIndex(({ disabled }) => disabled);
    const enabled = members
      .slice(0, disabledAt < 0 ? undefined : disabledAt)
      .filter(({ id }) => isBundle || primitives.get(id)?.isProbed === true);
    const managed = enabled.filter(
      (member) => primitives.get(member.id)?.isManaged ?? (member.managed && !member.maintenance),
    );

    // If only unmanaged primitives are down, the entry is marked, and neither begins an outage nor ends one.
    const reason = isLeftAlone ? undefined : reasonOf(resource, managed, primitives);
    if (reason !== undefined) return [{ resource: resource.id, reason: wait ? `${reason}; ${wait}` : reason }];

    const unmanaged = reasonOf(resource, enabled, primitives);
    return unmanaged === undefined ? [] : [{ resource: resource.id, reason: unmanaged, isUnmanaged: true }];
  });
}

/** Why the resource is down. Undefined if all of its primitives in `wanted` run, and one is promoted if need be. */
function reasonOf(
  resource: ResourceStatus,
  wanted: readonly ResourceStatus[],
  primitives: Configured["primitives"],
): string | undefined {
  const down = wanted.find(({ activities }) => activities.every(({ role, failed }) => role === "Stopped" || failed));
  if (down !== undefined) return down === resource ? "does not run" : `does not run: ${down.id} is down`;

  const promotable = wanted.filter(({ id }) => primitives.get(id)?.wantsPromotion === true);
  const isPromoted = promotable.some(({ activities }) => activities.some(({ role }) => role === "Promoted"));
  return promotable.length === 0 || isPromoted ? undefined : "has no promoted instance";
}

function primitivesOf(resource: ResourceStatus): ResourceStatus[] {
  return isLeaf(resource) ? [resource] : resource.members.flatMap(primitivesOf);
}
