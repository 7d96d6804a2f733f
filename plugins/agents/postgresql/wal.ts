// Names and formats of the WAL: positions, segments and timeline history files. A `history` is a timeline in eight
// hexadecimal digits, and an `offset` is an LSN in bytes.

/** A position in a timeline. */
export interface Point {
  readonly history: string;
  readonly offset: number;
}

export interface Geometry {
  readonly pageBytes: number;
  readonly segmentBytes: number;
}

export const FIRST_HISTORY = "00000001";
/** Each page begins with a header, which is longer at the start of a segment. */
const PAGE_HEADER_BYTES = 24;
const SEGMENT_HEADER_BYTES = 40;
const ALIGNMENT_BYTES = 8;

function hex(value: number): string {
  return value.toString(16).toUpperCase();
}

/** `16/B374D848` in bytes. */
export function offsetOf(lsn: string): number {
  const [high = "0", low = "0"] = lsn.split("/");
  return Number.parseInt(high, 16) * 2 ** 32 + Number.parseInt(low, 16);
}

export function lsnOf(offset: number): string {
  return `${hex(Math.floor(offset / 2 ** 32))}/${hex(offset % 2 ** 32)}`;
}

/** A timeline as in the names of WAL files. */
export function historyOf(timeline: number): string {
  return hex(timeline).padStart(8, "0");
}

export function timelineOf(history: string): number {
  return Number.parseInt(history, 16);
}

/** The name of the segment that contains a position. */
export function segmentOf({ history, offset }: Point, segmentBytes: number): string {
  const numbers = [offset / 2 ** 32, (offset % 2 ** 32) / segmentBytes];
  return history + numbers.map((number) => hex(Math.floor(number)).padStart(8, "0")).join("");
}

/** The offset at which a segment begins. Its name may lack the timeline. */
export function startOf(segment: string, segmentBytes: number): number {
  return offsetOf(`${segment.slice(-16, -8)}/0`) + Number.parseInt(segment.slice(-8), 16) * segmentBytes;
}

/** Skips the header, if the offset is at the start of a page. */
export function contentAt(offset: number, { pageBytes, segmentBytes }: Geometry): number {
  if (offset % segmentBytes === 0) return offset + SEGMENT_HEADER_BYTES;
  return offset % pageBytes === 0 ? offset + PAGE_HEADER_BYTES : offset;
}

/** The offset after a record of this length. */
export function endOfRecord(start: number, recordBytes: number, geometry: Geometry): number {
  let offset = start;
  for (let leftBytes = recordBytes; leftBytes > 0; ) {
    offset = contentAt(offset, geometry);
    const partBytes = Math.min(leftBytes, geometry.pageBytes - (offset % geometry.pageBytes));
    offset += partBytes;
    leftBytes -= partBytes;
  }
  return Math.ceil(offset / ALIGNMENT_BYTES) * ALIGNMENT_BYTES;
}

/** Where each ancestor of a timeline ends, oldest first, from its history file. */
export function parseHistory(text: string): readonly Point[] {
  const lines = [...text.matchAll(/^(\d+)\s+([0-9A-F]+\/[0-9A-F]+)/gm)];
  return lines.map(([, parent, lsn = ""]) => ({ history: historyOf(Number(parent)), offset: offsetOf(lsn) }));
}

/** The history file that a promotion at `fork` writes. `parentText`: that of the timeline which ends there. */
export function formatHistory(parentText: string, fork: Point): string {
  const line = `${timelineOf(fork.history)}\t${lsnOf(fork.offset)}\tno recovery target specified\n`;
  return parentText === "" ? line : `${parentText.trimEnd()}\n\n${line}`;
}

/** The complete segments between two offsets, each in the timeline that finished it. */
export function segmentsBetween(from: number, to: number, ancestors: readonly Point[], segmentBytes: number): string[] {
  const segments: string[] = [];
  for (let offset = from - (from % segmentBytes); offset + segmentBytes <= to; offset += segmentBytes) {
    const history = ancestors.find((end) => end.offset >= offset + segmentBytes)?.history;
    if (history !== undefined) segments.push(segmentOf({ history, offset }, segmentBytes));
  }
  return segments;
}
