// Writes a restored store to a stopped node, with the files that go with it: all of them, or none. model/restore.ts
// defines what the store takes from the backup.

import { promises as fs, lstatSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { snapshotOf } from "../../kernel/cib/log.ts";
import type { LogSnapshot } from "../../kernel/messages.ts";
import type { NodeList } from "../../model/node-list.ts";
import { restoredSnapshot } from "../../model/restore.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { epochMs } from "../../os/clock.ts";
import { errorText, SystoleError, systemCode } from "../../os/errors.ts";
import { lockStateDirectory } from "../../os/state-directory.ts";
import { diskError, realFiles, systemCause } from "./files.ts";
import { recover } from "./recover.ts";
import { openStore, STORE_DIRECTORY } from "./store.ts";

const ONLY_OWNER = 0o600;

export interface RestoredFile {
  readonly path: string;
  readonly content: string | Uint8Array;
}

export interface Restored {
  /** Where the previous store was moved. */
  readonly aside: string | undefined;
  readonly cib: Element;
  /** The files that were created. */
  readonly written: readonly string[];
  /** The files that exist with another content, and were left as they are. */
  readonly kept: readonly string[];
}

/** The steps that undo a restore. They run in reverse order after a failure. */
type Rollback = (() => Promise<void>)[];

/**
 * Restores the store from a backup. A non-empty store is refused, unless `overwrite` is set: it is then moved aside,
 * not deleted. `filesFor` lists the other files to create; an existing one is never replaced. The store appears last,
 * so a restore that a crash has interrupted can be repeated.
 * @throws SystoleError `store-not-empty`, `already-running`, or a disk error.
 */
export async function restoreBackup(
  stateDirectory: string,
  backup: { readonly snapshot: LogSnapshot },
  overwrite: boolean,
  nodes: NodeList = [],
  filesFor: (hasStore: boolean) => readonly RestoredFile[] = () => [],
): Promise<Restored> {
  const state = lockStateDirectory(stateDirectory, epochMs());
  const rollback: Rollback = [];
  try {
    const directory = join(stateDirectory, STORE_DIRECTORY);
    const { aside, present } = await inspectStore(directory, overwrite);
    const snapshot = restoredSnapshot(backup.snapshot, present, nodes);

    const files = await createFiles(filesFor(aside !== undefined), rollback);
    if (aside === undefined) await writeStore(directory, snapshot);
    else await replaceStore(directory, aside, snapshot, rollback);
    return { aside, cib: snapshot.cib, ...files };
  } catch (error) {
    // The first failure is the one to report.
    for (const undo of rollback.reverse()) await undo().catch(() => undefined);
    throw error;
  } finally {
    state.release();
  }
}

async function createFiles(files: readonly RestoredFile[], rollback: Rollback) {
  const written: string[] = [];
  const kept: string[] = [];
  for (const { path, content } of files) {
    try {
      // A dangling link counts too: its target may be on a volume that is not mounted yet.
      if (lstatSync(path, { throwIfNoEntry: false }) !== undefined) {
        if (!(await fs.readFile(path)).equals(Buffer.from(content))) kept.push(path);
        continue;
      }

      await realFiles.makeDirectory(dirname(path));
      rollback.push(() => realFiles.remove(path));
      writeFileAtomic(path, content, { mode: ONLY_OWNER, durable: true, concurrent: true });
      written.push(path);
    } catch (error) {
      const text = `${path} cannot be written (${errorText(systemCause(error))}), so nothing was restored. Correct this, and repeat the command.`;
      throw new SystoleError("file-unwritable", text);
    }
  }
  return { written, kept };
}

async function writeStore(directory: string, snapshot: LogSnapshot): Promise<void> {
  const store = await openStore(directory);
  try {
    await store.persist([{ record: "whole", snapshot }]);
  } finally {
    await store.close();
  }
}

async function replaceStore(directory: string, aside: string, snapshot: LogSnapshot, rollback: Rollback) {
  const staged = `${directory}-restoring`;
  const removeStaged = () => fs.rm(staged, { recursive: true, force: true });
  rollback.push(removeStaged);
  await removeStaged();
  await writeStore(staged, snapshot);

  await realFiles.rename(directory, aside);
  rollback.push(() => realFiles.rename(aside, directory));
  await realFiles.rename(staged, directory);
  rollback.push(() => realFiles.rename(directory, staged));
  await realFiles.syncDirectory(dirname(directory));
}

/** Changes nothing. `aside` is where a store that is not empty has to go. */
async function inspectStore(
  directory: string,
  overwrite: boolean,
): Promise<{ readonly aside?: string; readonly present?: LogSnapshot }> {
  const exists = await fs.stat(directory).then(
    () => true,
    (error: unknown) => {
      if (systemCode(error) === "ENOENT") return false;
      throw diskError(directory, error);
    },
  );
  if (!exists) return {};

  const { log, damage } = await recover(directory, realFiles);
  if (log.position.empty && damage === undefined) return {};
  if (!overwrite) {
    const { epoch, admin_epoch: adminEpoch } = log.document.attributes;
    const has = damage === undefined ? `has configuration ${adminEpoch}.${epoch}` : `is damaged (${damage})`;
    const text = `The store in ${directory} ${has}, so nothing was restored. Name a node with an empty one, or use --overwrite: the present store is then moved aside.`;
    throw new SystoleError("store-not-empty", text);
  }

  const aside = `${directory}-before-restore-${epochMs()}`;
  // Whatever a damaged store still holds is used too.
  return log.position.index === 0 ? { aside } : { aside, present: snapshotOf(log) };
}
