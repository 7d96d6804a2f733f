// The id of an incident. It has what is needed to find the incident again: a time and a subject.

import { formatInstant, parseInstant } from "../../../model/values/iso8601.ts";
import type { Fault, Incident } from "./types.ts";

/** The time of a fault depends on the node that noticed it. */
const TOLERANCE_MS = 10_000;

function subjectOf({ resource, node }: Fault): string {
  return resource ?? node ?? "quorum";
}

export function incidentId(cause: Fault): string {
  const time = formatInstant(Math.floor(cause.epochMs / 1_000))
    .replace(/[-:Z]/g, "")
    .replace(" ", "-");
  return `${time}-${subjectOf(cause)}`;
}

export function parseIncidentId(id: string): { readonly epochMs: number; readonly subject: string } | undefined {
  const [, year, month, day, hour, minute, second, subject] =
    /^(\d{4})(\d\d)(\d\d)-(\d\d)(\d\d)(\d\d)-(.+)$/.exec(id) ?? [];
  if (subject === undefined) return undefined;
  const epochSeconds = parseInstant(`${year}-${month}-${day}T${hour}:${minute}:${second}Z`, 0);
  return epochSeconds === undefined ? undefined : { epochMs: epochSeconds * 1_000, subject };
}

/**
 * Finds an incident by its id, or else by a fault that matches the id. So an old id stays valid when a node returns and
 * its events reveal an earlier cause, which gives the incident a new id.
 */
export function findIncident(incidents: readonly Incident[], id: string): Incident | undefined {
  const wanted = parseIncidentId(id);
  if (wanted === undefined) return undefined;
  const isMeant = (fault: Fault): boolean =>
    subjectOf(fault) === wanted.subject && Math.abs(fault.epochMs - wanted.epochMs) <= TOLERANCE_MS;
  return incidents.find((incident) => incident.id === id) ?? incidents.find(({ faults }) => faults.some(isMeant));
}
