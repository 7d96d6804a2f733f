// Sync mark: a separate file that records how much of the log is on disk. A torn write and later corruption look the
// same at the end of a log, but anything up to the mark was durable, so failing to read it means corruption.
//
// The mark is written after each sync, and is itself synced only when the log is idle, so it costs almost nothing.
// After a power cut it may lag by a tenth of a second, but it never claims too much.

import { join } from "node:path";
import * as Type from "typebox";
import { Compile } from "typebox/schema";
import { closed } from "../../model/values/schema.ts";
import { tryParseJson } from "../../model/values/text.ts";
import type { StoreFiles } from "./files.ts";
import { FIRST_SUM, type Frame, makeFrame, readFrames } from "./frames.ts";

/** File name in the store's directory. */
export const MARK = "synced";

const markSchema = closed({
  generation: Type.Integer({ minimum: 1 }),
  /** End offset and hexadecimal checksum of the log's last synced frame. */
  end: Type.Integer({ minimum: 1 }),
  sum: Type.String(),
});
const markCheck = Compile(markSchema);

export type Mark = Type.Static<typeof markSchema>;

function hexOf(sum: Uint8Array): string {
  return Buffer.from(sum).toString("hex");
}

/** The complete file content. */
export function makeMark(generation: number, end: number, sum: Uint8Array): Uint8Array {
  const mark: Mark = { generation, end, sum: hexOf(sum) };
  return makeFrame(FIRST_SUM, Buffer.from(JSON.stringify(mark))).bytes;
}

/** Undefined if the mark is missing or unreadable. */
export async function readMark(directory: string, files: StoreFiles): Promise<Mark | undefined> {
  if (!(await files.list(directory)).includes(MARK)) return undefined;
  // Trailing bytes are left over from a longer, earlier mark.
  const [frame] = readFrames(await files.read(join(directory, MARK))).frames;
  if (frame === undefined) return undefined;
  const mark = tryParseJson(Buffer.from(frame.payload).toString());
  return markCheck.Check(mark) ? mark : undefined;
}

/** Whether the log of the mark's generation reaches the mark. */
export function hasMarked(frames: readonly Frame[], mark: Mark): boolean {
  return frames.some(({ end, sum }) => end === mark.end && hexOf(sum) === mark.sum);
}
