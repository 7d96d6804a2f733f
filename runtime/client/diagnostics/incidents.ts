// Reads the incidents from the availability record. The event history of all members supplies their steps.

import { findIncident, parseIncidentId } from "../../advice/history/incidents/ids.ts";
import { incidentsOf } from "../../advice/history/incidents/incidents.ts";
import type { Incident, IncidentSummary } from "../../advice/history/incidents/types.ts";
import type { ClusterStatus } from "../../model/status/schema.ts";
import { SystoleError } from "../../os/errors.ts";
import type { Connection } from "../connection.ts";
import { readStatus } from "../read-status.ts";
import { readRecord } from "./availability.ts";
import { readEventHistory } from "./events.ts";

const DEFAULT_RANGE_MS = 7 * 86_400_000;
/** An incident's id contains the time of its first failure. Most incidents lie within this distance of that time. */
const NEARBY_MS = 15 * 60_000;

export interface IncidentQuery {
  /** Default: seven days ago. */
  readonly sinceEpochMs?: number;
}

export interface IncidentList {
  /** Newest first. */
  readonly incidents: readonly Incident[];
  /** The nodes whose events are unavailable: they are down, or did not respond. Steps may be missing. */
  readonly missing: readonly string[];
  /** The history was read from this time on. */
  readonly sinceEpochMs: number;
  /** The history does not go back as far as was asked, because it has too many events. */
  readonly truncated: boolean;
}

export interface FoundIncident {
  readonly incident: Incident;
  readonly missing: readonly string[];
}

export function listIncidents(connection: Connection, query: IncidentQuery = {}): Promise<IncidentList> {
  return readIncidents(connection, query.sinceEpochMs ?? Date.now() - DEFAULT_RANGE_MS, Number.MAX_SAFE_INTEGER);
}

/**
 * `id` may be `last`.
 * @throws SystoleError `no-such-incident`
 */
export async function readIncident(connection: Connection, id: string): Promise<FoundIncident> {
  const found = id === "last" ? await lastIncident(connection) : await incidentWithId(connection, id);
  if (found !== undefined) return found;
  const what = id === "last" ? "no incident in the last seven days" : `no incident "${id}"`;
  const text = `There is ${what} on record. "systole incident" lists the incidents.`;
  throw new SystoleError("no-such-incident", text);
}

async function lastIncident(connection: Connection): Promise<FoundIncident | undefined> {
  const { incidents, missing } = await listIncidents(connection);
  return incidents[0] && { incident: incidents[0], missing };
}

async function incidentWithId(connection: Connection, id: string): Promise<FoundIncident | undefined> {
  const epochMs = parseIncidentId(id)?.epochMs;
  if (epochMs === undefined || epochMs < NEARBY_MS) return undefined;
  const read = async (untilEpochMs: number): Promise<FoundIncident | undefined> => {
    const { incidents, missing } = await readIncidents(connection, epochMs - NEARBY_MS, untilEpochMs);
    const incident = findIncident(incidents, id);
    return incident && { incident, missing };
  };
  if (epochMs + NEARBY_MS > Date.now()) return read(Number.MAX_SAFE_INTEGER);

  // Search near that time first, and read on to the present only if the incident is not complete there.
  const nearby = await read(epochMs + NEARBY_MS);
  const isWhole = nearby?.incident.state === "closed" && nearby.incident.outcome !== "unknown";
  return nearby === undefined || isWhole ? nearby : ((await read(Number.MAX_SAFE_INTEGER)) ?? nearby);
}

/** The incidents that are open now. It reads no events, so they have no steps. */
export async function openIncidents(connection: Connection): Promise<IncidentSummary[]> {
  const record = await readRecord(connection, Math.max(0, Date.now() - DEFAULT_RANGE_MS));
  if (record.incidents.length === 0) return [];
  return incidentsOf(record, [], await readStatus(connection)).filter(({ state }) => state === "open");
}

async function readIncidents(connection: Connection, fromEpochMs: number, toEpochMs: number): Promise<IncidentList> {
  const wantedEpochMs = Math.max(0, fromEpochMs);
  const { events, silent, sinceEpochMs } = await readEventHistory(connection, wantedEpochMs, toEpochMs);
  const record = await readRecord(connection, wantedEpochMs);
  const status = await readStatus(connection);

  const knownEpochMs = Math.max(wantedEpochMs, Math.min(sinceEpochMs, record.sinceEpochMs));
  return {
    incidents: incidentsOf(record, events, status),
    missing: missingNodes(status, silent),
    sinceEpochMs: knownEpochMs,
    truncated: knownEpochMs > wantedEpochMs,
  };
}

/**
 * The nodes whose events are missing: those that did not respond (`silent`), and those that are down and so were not
 * asked.
 */
export function missingNodes({ nodes }: Pick<ClusterStatus, "nodes">, silent: Iterable<string>): string[] {
  const down = nodes.filter(({ kind, state }) => kind === "member" && (state === "offline" || state === "unclean"));
  return [...new Set([...down.map(({ name }) => name), ...silent])].sort();
}
