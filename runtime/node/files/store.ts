// The contents of the cluster's files on this node's disk, each under its digest. Every read verifies it.

import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { mkdir, readdir, readFile, rm, stat, utimes } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { MAX_TOTAL_BYTES } from "../../model/files/parameters.ts";
import { epochMs } from "../../os/clock.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { writeFilesDurably } from "../../os/durable-file.ts";

/** How long a content stays after its last use, so that a change can be undone. */
export const KEPT_MS = 30 * 24 * 3_600_000;
/** The oldest unused contents go earlier if they take more room than this. */
const KEPT_BYTES = 4 * MAX_TOTAL_BYTES;

export function digestOf(content: Uint8Array): string {
  return createHash("sha256").update(content).digest("hex");
}

export function contentDirectory(stateDirectory: string): string {
  return join(stateDirectory, "files", "contents");
}

export class ContentStore {
  readonly #directory: string;
  /** One change at a time, so that the store of the configuration keeps its share of the disk and of the threads. */
  readonly #inTurn = concurrencyLimit(1);

  constructor(stateDirectory: string) {
    this.#directory = contentDirectory(stateDirectory);
  }

  /** Undefined if it is missing, damaged or unreadable. Such a content is fetched again. */
  async read(digest: string): Promise<Uint8Array | undefined> {
    const content = await readFile(join(this.#directory, digest)).catch(() => undefined);
    return content !== undefined && digestOf(content) === digest ? content : undefined;
  }

  /** Unverified. Empty if it is missing or unreadable. */
  async readPiece(digest: string, start: number, bytes: number): Promise<Uint8Array> {
    const stream = createReadStream(join(this.#directory, digest), { start, end: start + bytes - 1 });
    return await buffer(stream).catch(() => new Uint8Array());
  }

  /** Resolves when the contents are on the disk. Rejects with the system's error. */
  write(contents: readonly Uint8Array[]): Promise<void> {
    const files = new Map(contents.map((content) => [digestOf(content), content]));
    return this.#inTurn(async () => {
      await mkdir(this.#directory, { recursive: true, mode: 0o700 });
      await writeFilesDurably(this.#directory, files);
    });
  }

  /** Notes the use of a content in its time of modification. Resolves with false if it is missing. */
  touch(digest: string): Promise<boolean> {
    const now = new Date(epochMs());
    return this.#inTurn(() => utimes(join(this.#directory, digest), now, now)).then(
      () => true,
      () => false,
    );
  }

  /** Erases the old contents that are not `used`. A failure only loses disk space until the next call. */
  prune(used: ReadonlySet<string>): Promise<void> {
    const erase = async (): Promise<void> => {
      const unused = [];
      for (const name of (await readdir(this.#directory)).filter((digest) => !used.has(digest)))
        unused.push({ name, facts: await stat(join(this.#directory, name)) });

      let bytes = 0;
      for (const { name, facts } of unused.sort((a, b) => b.facts.mtimeMs - a.facts.mtimeMs)) {
        bytes += facts.size;
        if (bytes > KEPT_BYTES || epochMs() - facts.mtimeMs > KEPT_MS) await rm(join(this.#directory, name));
      }
    };
    return this.#inTurn(erase).catch(() => undefined);
  }
}
