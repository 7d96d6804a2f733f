// How far a copy of the data goes. Redis' replication id and offset say it while the server runs, but a restart from an append-only file loses them.
// So the primary also keeps a marker in the data: a function library, which is replicated and persisted, and which is not a key.

import type { Position, ReplicationRecord } from "../replication/record.ts";
import type { Command } from "./client.ts";

/** What a server says about its data. */
export interface Data {
  readonly replicationId: string;
  /** 0 if the server has no replication state. */
  readonly offset: number;
  readonly hasKeys: boolean;
  readonly marker: Position | undefined;
}

/** The database of copies that release 5ee2072 has made, until the first promotion names it. */
export const UNNAMED = "unnamed";

export const READ_MARKER: Command = ["FUNCTION", "LIST", "LIBRARYNAME", "systole", "WITHCODE"];

export function writeMarker({ database, history, offset }: Position): Command {
  const callback = `function() return '${database} ${history} ${offset}' end`;
  const code = `redis.register_function{function_name='systole_position', callback=${callback}, flags={'no-writes'}}`;
  return ["FUNCTION", "LOAD", "REPLACE", `#!lua name=systole\n${code}`];
}

export function parseMarker(library: string): Position | undefined {
  const [, database, history, offset] = /return '(\w+) (\d+-\w*) (\d+)'/.exec(library) ?? [];
  return database === undefined || history === undefined ? undefined : { database, history, offset: Number(offset) };
}

/** Replication ids are random, so a sequence number makes histories sort. */
function historyName(sequence: number, replicationId: string): string {
  return `${String(sequence).padStart(10, "0")}-${replicationId}`;
}

export function historyAfter(earlier: readonly (string | undefined)[], replicationId: string): string {
  return historyName(Math.max(...earlier.map((name) => Number.parseInt(name || "0", 10))) + 1, replicationId);
}

/** Whether a history began beside the other or after it, so that the other cannot contain it. */
export function isOutside(history: string, other: string): boolean {
  return history !== other && Number.parseInt(history, 10) >= Number.parseInt(other, 10);
}

export function isHistoryOf({ replicationId }: Data, history: string): boolean {
  return history.endsWith(`-${replicationId}`);
}

/** The position by the replication id, if the record or the marker knows that id. */
function livePosition(data: Data, record: ReplicationRecord | undefined): Position | undefined {
  const { marker } = data;
  const parent = record?.parent && { database: record.database, history: record.parent.history };
  const known = [record, parent, marker].find((one) => one !== undefined && isHistoryOf(data, one.history));
  if (known === undefined) return undefined;
  const offset = Math.max(data.offset, marker?.history === known.history ? marker.offset : 0);
  return { database: known.database, history: known.history, offset };
}

/** Of a primary, or of a replica that streams: an unknown replication id begins a history. */
export function currentPosition(data: Data, record: ReplicationRecord | undefined): Position {
  const { marker, replicationId, offset } = data;
  const database = marker?.database ?? record?.database ?? replicationId;
  const history = historyAfter([record?.history, marker?.history], replicationId);
  return livePosition(data, record) ?? { database, history, offset };
}

/**
 * Of a server that is connected to no primary; undefined if it is empty. It may have more, never less.
 * `generation`: defined if this node is known to hold a copy without a marker.
 */
export function restingPosition(
  data: Data,
  record: ReplicationRecord | undefined,
  generation: number | undefined,
): Position | undefined {
  const known = livePosition(data, record) ?? data.marker;
  if (known !== undefined) return known;
  if (!data.hasKeys) return undefined;
  if (generation === undefined) return unknownPosition(data);
  if (record !== undefined) return { database: record.database, history: "", offset: 0 };
  return { database: UNNAMED, history: historyName(generation, ""), offset: data.offset };
}

/** Of data that the cluster has never served. */
export function unknownPosition({ replicationId, offset }: Data): Position {
  return { database: replicationId, history: historyName(0, replicationId), offset };
}
