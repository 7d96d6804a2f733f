// Determines the replication position of a Redis server. Its replication id and offset are lost in a restart from an
// append-only file, so the primary also keeps a marker in the data: a function library, which is replicated and
// persisted but is not a key. A history is named by a sequence number and the replication id.

import type { Position, ReplicationRecord } from "../shared/replication/record.ts";
import type { Command } from "./client.ts";

/** What a server reports about its data. */
export interface Data {
  readonly replicationId: string;
  /** 0 if the server has no replication state. */
  readonly offset: number;
  readonly hasKeys: boolean;
  readonly marker: Position | undefined;
}

/**
 * The database id of a copy that has no marker and no record, until the first promotion assigns one. Release 5ee2072
 * made such copies.
 */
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

export function isHistoryOf({ replicationId }: Pick<Data, "replicationId">, history: string): boolean {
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

/** For a primary or a streaming replica. An unknown replication id begins a new history. */
export function currentPosition(data: Data, record: ReplicationRecord | undefined): Position {
  const { marker, replicationId, offset } = data;
  const database = marker?.database ?? record?.database ?? replicationId;
  const history = historyAfter([record?.history, marker?.history], replicationId);
  return livePosition(data, record) ?? { database, history, offset };
}

/**
 * The position of a server that follows no primary, as a lower bound; undefined if it is empty.
 *
 * If neither its replication id nor a marker identifies the data, `generation` decides. It is defined if this node is
 * known to have replicated without a marker, and is the counter that release 5ee2072 kept, or 0. Such data counts as
 * the record's database, in an unknown history (""). Any other data is a database of its own.
 */
export function detachedPosition(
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

/** The position of data that the cluster has never served. */
export function unknownPosition({ replicationId, offset }: Data): Position {
  return { database: replicationId, history: historyName(0, replicationId), offset };
}
