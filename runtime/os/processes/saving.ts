// Detects whether processes that were told to stop are saving data, from their open files and I/O counters in /proc.
// Source: proc(5).
//
// The files themselves are never touched: their file system may hang.

import { setImmediate as nextTurn } from "node:timers/promises";
import { processTrees } from "./descendants.ts";
import { SCAN_SLICE } from "./find.ts";
import { descriptorsOf, procLink, procText } from "./proc.ts";

/** The least that counts as saving between two samples. Less may be just a log. */
const MIN_WRITTEN_BYTES = 64 * 1024;
const STDERR = 2;
const ACCESS_MODE = 0o3;
/** Sockets, pipes, devices and kernel interfaces hold no data. */
const DATA_FILE = /^\/(?!dev\/(?!shm\/)|proc\/|sys\/|memfd:)/;

interface Sample {
  /** The letter in /proc/PID/stat. */
  readonly state: string;
  /** Bytes sent to storage. Undefined if the node may not inspect the process. */
  readonly writtenBytes: number | undefined;
  /** The position in each file that is open for writing, by path. */
  readonly files: ReadonlyMap<string, number>;
}

async function writableFiles(pid: number): Promise<ReadonlyMap<string, number>> {
  const files = new Map<string, number>();
  for (const [index, descriptor] of descriptorsOf(pid).entries()) {
    if (index % SCAN_SLICE === SCAN_SLICE - 1) await nextTurn();
    const path = descriptor > STDERR ? procLink(`${pid}/fd/${descriptor}`) : undefined;
    if (path === undefined || !DATA_FILE.test(path)) continue;

    const info = procText(`${pid}/fdinfo/${descriptor}`) ?? "";
    const [, position, flags = "0"] = /^pos:\s*(\d+)\nflags:\s*(\d+)/.exec(info) ?? [];
    if ((Number.parseInt(flags, 8) & ACCESS_MODE) !== 0) files.set(path, Number(position));
  }
  return files;
}

async function sampleAll(roots: readonly number[]): Promise<ReadonlyMap<number, Sample>> {
  const samples = new Map<number, Sample>();
  for (const { pid } of processTrees(roots)) {
    const stat = procText(`${pid}/stat`);
    if (stat === undefined) continue;

    const io = procText(`${pid}/io`);
    const isOpaque = io === undefined && procLink(`${pid}/cwd`) === undefined;
    const writtenBytes = isOpaque ? undefined : Number(/^write_bytes: (\d+)/m.exec(io ?? "")?.[1] ?? 0);
    samples.set(pid, { state: stat.charAt(stat.lastIndexOf(")") + 2), writtenBytes, files: await writableFiles(pid) });
  }
  return samples;
}

function hasWritten(before: Sample | undefined, { writtenBytes = 0, files }: Sample): boolean {
  const advances = [...files].map(([path, position]) => position - (before?.files.get(path) ?? position));
  return Math.max(writtenBytes - (before?.writtenBytes ?? 0), ...advances) >= MIN_WRITTEN_BYTES;
}

/** Whether these processes or their descendants have been saving since the previous call. */
export type SaveDetector = (pids: readonly number[]) => Promise<boolean>;

/**
 * Takes the first sample, so call this before the stop signal. A process is saving if it writes to storage, waits for
 * the disk, or holds a file that it has opened for writing since. A process that cannot be inspected counts as saving,
 * and a suspended process does not.
 */
export async function detectSaving(pids: readonly number[]): Promise<SaveDetector> {
  let last = await sampleAll(pids);
  const openBefore = new Set([...last.values()].flatMap(({ files }) => [...files.keys()]));

  return async (current) => {
    const before = last;
    last = await sampleAll(current);
    return [...last].some(([pid, now]) => {
      // T and t are suspended, Z and X have exited, and D (below) waits for the disk.
      if (/[TtZX]/.test(now.state)) return false;
      const hasNewFile = [...now.files.keys()].some((path) => !openBefore.has(path));
      return hasNewFile || now.state === "D" || now.writtenBytes === undefined || hasWritten(before.get(pid), now);
    });
  };
}
