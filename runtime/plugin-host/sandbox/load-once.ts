// Evaluates a module once in the sandbox, without permissions, and returns its export as data. Used for configuration
// files.

import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isRecord } from "../../kernel/objects.ts";
import { type Confinement, findDeno, guestProgram, NOBODY } from "./program.ts";
import { GuestGone, GuestSession } from "./session.ts";
import { watchGuest } from "./watch-guest.ts";
import { LINE_LIMIT_BYTES } from "./wire.ts";

const MEMORY_LIMIT_MIB = 256;
/** The copies that loading makes of a source and of its result. */
const MEMORY_PER_SOURCE = 24;
/**
 * The limit for loading, without the time spent waiting for a CPU (own-time.ts). Unlike a plugin, the module does all
 * its work while it loads, which takes seconds for the largest cluster.
 */
const LOAD_LIMIT_MS = 10_000;
/** Attempts while the machine is too busy to start it. */
const MAXIMUM_LATE_STARTS = 5;

export interface LoadOnceOptions {
  /** Its name in messages. */
  readonly name: string;
  /** A self-contained bundle (see package/closed.ts). It exports `{ kind, api: 1, spec }`. */
  readonly source: string;
  readonly kind: string;
  /** Receives `console` output. */
  readonly log: (text: string) => void;
}

/**
 * Resolves to the exported `spec`, and to whether the module was sandboxed (`held`). Rejects with GuestFailure (the
 * module's fault) or GuestGone (time or memory limit).
 */
export async function loadOnce(
  module: LoadOnceOptions,
): Promise<{ readonly spec: unknown; readonly held: Confinement }> {
  const directory = await mkdtemp(join(tmpdir(), "systole-read-"));
  try {
    for (let starts = 1; ; starts += 1) {
      try {
        return await load(module, directory);
      } catch (error) {
        if (!(error instanceof GuestGone && error.late) || starts >= MAXIMUM_LATE_STARTS) throw error;
      }
    }
  } finally {
    await rm(directory, { recursive: true, force: true });
  }
}

async function load(
  { name, source, kind, log }: LoadOnceOptions,
  directory: string,
): Promise<{ readonly spec: unknown; readonly held: Confinement }> {
  // The limits grow with the source, which may contain the contents of files.
  const sourceMiB = Math.floor(source.length / 2 ** 20);
  const heapMiB = MEMORY_LIMIT_MIB + MEMORY_PER_SOURCE * sourceMiB;
  const lineLimitBytes = LINE_LIMIT_BYTES + 2 * source.length;

  // `wall`: with bubblewrap, where that works.
  const limits = { uid: NOBODY, gid: NOBODY, heapMiB, wall: true };
  const program = { ...(await guestProgram(findDeno(), limits)), lineLimitBytes };
  const session = new GuestSession(program, directory, {
    log: (_level, text) => log(text),
    ended: () => watch?.stop(),
  });
  const watch = watchGuest(session, heapMiB, () => true);
  try {
    const response = await session.load(
      { name, source, kinds: [kind], apis: [1], lineLimitBytes },
      LOAD_LIMIT_MS + 1_000 * sourceMiB,
    );
    const summary = isRecord(response) ? response["summary"] : undefined;
    return { spec: isRecord(summary) ? summary["spec"] : undefined, held: program.confinement };
  } finally {
    await session.close();
  }
}
