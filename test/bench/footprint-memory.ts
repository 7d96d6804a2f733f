// Measures the memory of a set of processes as if they had a machine of their own.
//
// The kernel's PSS divides a page among all processes that map it, also those of other nodes on this machine. That
// flatters a large program. So the pages are read from /proc/PID/pagemap (which needs root), and divided only among the
// given processes.

import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { proportionalMebibytes } from "./processes.ts";

const MEBIBYTE = 2 ** 20;
const PRESENT = 1n << 63n;
const FRAME_MASK = (1n << 55n) - 1n;
/** Limits the buffer: V8 reserves gigabytes of addresses. */
const PAGES_PER_READ = 65_536;

export interface Memory {
  readonly residentMiB: number;
  readonly proportionalMiB: number;
  readonly privateMiB: number;
}

/** The sum of these fields of /proc/PID/smaps. */
function bytesOf(smaps: string, field: string): number {
  const lines = [...smaps.matchAll(new RegExp(`^(?:${field}):\\s+(\\d+) kB$`, "gm"))];
  return lines.reduce((sum, [, kibibytes]) => sum + Number(kibibytes) * 1024, 0);
}

/** The size of each physical page that a process maps, by frame number. */
function residentPages(pid: number, smaps: string): Map<bigint, number> {
  const pages = new Map<bigint, number>();
  const entries = new BigUint64Array(PAGES_PER_READ);
  const pagemap = openSync(`/proc/${pid}/pagemap`, "r");
  try {
    for (const mapping of smaps.split(/^(?=[\da-f]+-[\da-f]+ )/m)) {
      if (bytesOf(mapping, "Rss") === 0) continue;
      const pageBytes = bytesOf(mapping, "KernelPageSize");
      const [first = 0, end = 0] = mapping.split(/[- ]/, 2).map((address) => Number.parseInt(address, 16) / pageBytes);
      for (let page = first; page < end; page += PAGES_PER_READ) {
        const wantedBytes = Math.min(PAGES_PER_READ, end - page) * entries.BYTES_PER_ELEMENT;
        const readBytes = readSync(pagemap, entries, 0, wantedBytes, page * entries.BYTES_PER_ELEMENT);
        for (const entry of entries.subarray(0, readBytes / entries.BYTES_PER_ELEMENT))
          if ((entry & PRESENT) !== 0n) pages.set(entry & FRAME_MASK, pageBytes);
      }
    }
  } finally {
    closeSync(pagemap);
  }
  if (pages.has(0n)) throw new Error(`/proc/${pid}/pagemap hides the page frames. It needs CAP_SYS_ADMIN.`);
  return pages;
}

/** The memory of each process, by its pid. */
export function memoryOf(pids: readonly number[]): Map<number, Memory> {
  const processes = pids.map((pid) => {
    const smaps = readFileSync(`/proc/${pid}/smaps`, "utf8");
    return { pid, smaps, pages: residentPages(pid, smaps) };
  });
  const sharers = new Map<bigint, number>();
  for (const { pages } of processes)
    for (const frame of pages.keys()) sharers.set(frame, (sharers.get(frame) ?? 0) + 1);
  return new Map(
    processes.map(({ pid, smaps, pages }) => {
      const residentBytes = [...pages].reduce((sum, [frame, bytes]) => sum + bytes / (sharers.get(frame) ?? 1), 0);
      const privateMiB = bytesOf(smaps, "Private_Clean|Private_Dirty") / MEBIBYTE;
      return [pid, { residentMiB: residentBytes / MEBIBYTE, proportionalMiB: proportionalMebibytes(pid), privateMiB }];
    }),
  );
}
