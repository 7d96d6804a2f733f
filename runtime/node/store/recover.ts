// Store recovery at startup: reads the newest generation, replays its log, and detects a torn tail or damage.
// The node can always start: either with all its data, or with a store that has no vote until it has caught up.
//
// A generation is a snapshot and the log that follows it (store.ts). A torn tail is a last write that a crash has
// interrupted (frames.ts).

import { join } from "node:path";
import { DurableLog } from "../../kernel/cib/log.ts";
import { applyPatchset } from "../../kernel/cib/patchset.ts";
import { EMPTY_POSITION } from "../../kernel/cib/selection.ts";
import { emptyCib } from "../../kernel/cib/version.ts";
import type { StoreRecord } from "../../kernel/messages.ts";
import { SystoleError } from "../../os/errors.ts";
import type { StoreFiles } from "./files.ts";
import { decodeHeader, decodeRecords, decodeSnapshot, type FileHeader, type LogBase, STORE_VERSION } from "./format.ts";
import { FIRST_SUM, type Frame, readFrames } from "./frames.ts";
import { hasMarked, type Mark, readMark } from "./mark.ts";

export interface Recovered {
  readonly log: DurableLog;
  readonly generation: number;
  readonly base: LogBase;
  /** Offset and preceding checksum for the log's next frame; undefined if the log must be created. */
  readonly tail: { readonly end: number; readonly sum: Uint8Array; readonly torn: boolean } | undefined;
  /** Files that are no longer needed. */
  readonly leftOver: readonly string[];
  /** Description of the damage, if any. */
  readonly damage: string | undefined;
}

const NAME = /^(snapshot|log)-(\d{1,15})$/;

/** The log of a store without content: a new store, or one that has lost its content because it was `damaged`. */
function emptyLog(damaged: boolean): DurableLog {
  return new DurableLog({
    cib: emptyCib(),
    position: { ...EMPTY_POSITION, empty: !damaged },
    recentRequests: [],
    entries: [],
    history: [],
  });
}

/** Changes nothing in the directory. */
export async function recover(directory: string, files: StoreFiles): Promise<Recovered> {
  const names = await files.list(directory);
  const generations = { snapshot: [] as number[], log: [] as number[] };
  for (const name of names) {
    const [, kind, number] = NAME.exec(name) ?? [];
    if (kind === "snapshot" || kind === "log") generations[kind].push(Number(number));
  }
  const generation = Math.max(0, ...generations.snapshot);
  const mark = await readMark(directory, files);
  const found =
    generation > 0
      ? await recoverGeneration(directory, files, generation)
      : await recoverWithoutSnapshot(directory, files, generations.log);
  const recovered = lacksMarked(found, mark) ? damagedStore(found.generation, endMissing(mark)) : found;
  const needed = new Set([`snapshot-${recovered.generation}`, `log-${recovered.generation}`]);
  const leftOver = names.filter((name) => (NAME.test(name) && !needed.has(name)) || name.endsWith(".tmp"));
  const { log, base, tail, damage } = recovered;
  return { log, generation: recovered.generation, base, tail, damage, leftOver };
}

/** The state of one generation, and the frames of its log. */
interface Generation extends Omit<Recovered, "leftOver"> {
  readonly frames: readonly Frame[];
}

/**
 * Whether data that was once durable is missing: the log ends before the point that the sync mark (mark.ts) records.
 */
function lacksMarked(found: Generation, mark: Mark | undefined): mark is Mark {
  if (mark === undefined || found.damage !== undefined || mark.generation < found.generation) return false;
  return mark.generation > found.generation || !hasMarked(found.frames, mark);
}

function endMissing({ generation }: Mark): string {
  return `the end of log-${generation}, which had been on the disk, is missing or cannot be read`;
}

async function recoverGeneration(directory: string, files: StoreFiles, generation: number): Promise<Generation> {
  const name = `snapshot-${generation}`;
  const { frames, damaged } = readFrames(await files.read(join(directory, name)));
  const header = headerOf(directory, name, frames[0]?.payload);
  const snapshot = frames[1] === undefined ? undefined : decodeSnapshot(frames[1].payload);
  if (damaged || header?.generation !== generation || snapshot === undefined) {
    return damagedStore(generation, `${name} cannot be read: its checksums do not match`);
  }
  const log = new DurableLog({ ...snapshot, entries: [] });
  return replay(directory, files, generation, log, "snapshot");
}

/** Before the first snapshot there is one log, of a store that is new or was found damaged. */
async function recoverWithoutSnapshot(
  directory: string,
  files: StoreFiles,
  logs: readonly number[],
): Promise<Generation> {
  if (logs.length === 0)
    return { log: emptyLog(false), generation: 1, base: "empty", tail: undefined, frames: [], damage: undefined };
  let lost: number | undefined;
  for (const generation of [...logs].sort((a, b) => b - a)) {
    const name = `log-${generation}`;
    const { frames } = readFrames(await files.read(join(directory, name)));
    const header = headerOf(directory, name, frames[0]?.payload);
    if (header?.base === "snapshot") lost ??= generation;
    else if (header !== undefined) {
      return replay(directory, files, generation, emptyLog(header.base === "damaged"), header.base);
    } else if (logs.length === 1 && frames.length === 0 && generation === 1) {
      // The first log was torn during its creation, or is damaged. An empty store has no vote, which is right in both
      // cases.
      return { log: emptyLog(false), generation, base: "empty", tail: undefined, frames, damage: undefined };
    }
  }
  const newest = lost ?? Math.max(...logs);
  return damagedStore(newest, lost === undefined ? `log-${newest} cannot be read` : `snapshot-${newest} is missing`);
}

function headerOf(directory: string, name: string, payload: Uint8Array | undefined): FileHeader | undefined {
  const header = payload === undefined ? undefined : decodeHeader(payload);
  if (header !== undefined && header.version > STORE_VERSION) {
    const text = `${join(directory, name)} was written by a later release (version ${header.version}, this one knows ${STORE_VERSION}). Start that release, or give this node an empty stateDirectory.`;
    throw new SystoleError("store-version", text);
  }
  return header;
}

async function replay(
  directory: string,
  files: StoreFiles,
  generation: number,
  log: DurableLog,
  base: LogBase,
): Promise<Generation> {
  const name = `log-${generation}`;
  const names = await files.list(directory);
  if (!names.includes(name)) return damagedStore(generation, `${name} is missing`);

  const { frames, end, torn, damaged } = readFrames(await files.read(join(directory, name)));
  const [first, ...batches] = frames;
  const header = headerOf(directory, name, first?.payload);
  if (damaged || header?.generation !== generation || header.base !== base) {
    return damagedStore(generation, `${name} cannot be read: its checksums do not match`);
  }

  for (const { payload } of batches) {
    const records = decodeRecords(payload);
    const problem = records === undefined ? "a record is malformed" : replayRecords(log, records);
    if (problem !== undefined) return damagedStore(generation, `${name} cannot be replayed: ${problem}`);
  }

  const sum = frames[frames.length - 1]?.sum ?? FIRST_SUM;
  return { log, generation, base, tail: { end, sum, torn }, frames, damage: undefined };
}

/** Applies durable records to a log. Returns the reason if one does not apply. */
export function replayRecords(log: DurableLog, records: readonly StoreRecord[]): string | undefined {
  for (const record of records) {
    if (record.record !== "entry") log.advance({ record });
    else {
      if (record.entry.index !== log.position.index + 1)
        return `entry ${record.entry.index} follows ${log.position.index}`;
      const patched = applyPatchset(log.document, record.entry.patchset);
      if (!patched.ok) return patched.reason;
      log.advance({ record, after: patched.cib });
    }
  }
  return undefined;
}

function damagedStore(generation: number, damage: string): Generation {
  return { log: emptyLog(true), generation, base: "damaged", tail: undefined, frames: [], damage };
}
