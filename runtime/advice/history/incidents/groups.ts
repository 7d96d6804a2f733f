// Corrects the outcome of incidents that have affected members of a group. A group serves only while all its members
// do. So an incident has not recovered, even if its own resources are back, while another incident has kept a member of
// their group down ever since.

import { groupBy } from "../../../kernel/objects.ts";
import { groupIdOf } from "../../../model/records/availability/groups.ts";
import type { ClusterStatus } from "../../../model/status/schema.ts";
import { endOf, union } from "./periods.ts";
import type { AffectedResource, Incident } from "./types.ts";

/** A member of a group, as one incident has affected it. */
interface Member {
  readonly group: string;
  readonly incident: Incident;
  readonly resource: AffectedResource;
  /** The end of the member's last outage, or the present time if that outage lasts. */
  readonly endEpochMs: number;
}

export function withGroupOutcomes(
  incidents: readonly Incident[],
  { resources: tree, epochMs }: Pick<ClusterStatus, "resources" | "epochMs">,
): Incident[] {
  const members = incidents.flatMap((incident) =>
    incident.resources.flatMap((resource): Member | [] => {
      const group = groupIdOf(tree, resource.id);
      const last = resource.periods.at(-1);
      return group === undefined || last === undefined ? [] : { group, incident, resource, endEpochMs: endOf(last) };
    }),
  );
  const waits = [...groupBy(members, ({ group }) => group).values()].flatMap(waitsAmong);
  const waitsByIncident = groupBy(waits, ({ incident }) => incident);

  return incidents.map((incident) => {
    const missing = waitsByIncident.get(incident)?.map((wait) => wait.missing) ?? [];
    const worst = missing.find(isDown) ?? missing[0];
    return worst !== undefined && incident.outcome === "recovered" ? awaiting(incident, worst, epochMs) : incident;
  });
}

function isDown({ resource }: Member): boolean {
  return resource.outcome === "down";
}

/** The incidents within an outage of one group that no start has ended, each with the member that stayed down. */
function waitsAmong(members: readonly Member[]): { readonly incident: Incident; readonly missing: Member }[] {
  const unrecovered = members.filter((member) => isDown(member) || member.resource.outcome === "disabled");
  if (unrecovered.length === 0) return [];

  return union(members.flatMap(({ resource }) => resource.periods)).flatMap((outage) => {
    const missing = unrecovered.find(({ endEpochMs }) => endEpochMs === endOf(outage));
    if (missing === undefined) return [];
    const within = members.filter(({ endEpochMs }) => endEpochMs > outage.startEpochMs && endEpochMs <= endOf(outage));
    return within.map(({ incident }) => ({ incident, missing }));
  });
}

function awaiting(incident: Incident, missing: Member, nowEpochMs: number): Incident {
  const { group, resource, incident: cause } = missing;
  const state = isDown(missing) ? "is still down" : "stayed down until it was disabled";
  const notes = [...incident.notes, `${resource.id} of the group ${group} ${state}. See the incident ${cause.id}.`];
  if (!isDown(missing)) return { ...incident, outcome: "disabled", notes };
  return { ...incident, state: "open", outcome: cause.outcome, durationMs: nowEpochMs - incident.startEpochMs, notes };
}
