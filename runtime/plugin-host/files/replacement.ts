// Replaces several files together, and can take that back. Each file is replaced atomically. What was there stays
// beside it under a hidden name, until the replacement is made final or undone.
//
// The steps are `stage`, `flush`, `swap`, and then `finish` or `undo`. A caller that records the staged files before the swap
// can undo it after a crash too.

import { createHash } from "node:crypto";
import { constants } from "node:fs";
import { basename, dirname } from "node:path";
import { MAX_FILE_BYTES } from "../../model/files/parameters.ts";
import { epochMs } from "../../os/clock.ts";
import { errorText, systemCode } from "../../os/errors.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { ifMissing } from "../capabilities/files/paths.ts";
import { HeldDirectories } from "./directories.ts";

export interface NewFile {
  readonly path: string;
  readonly bytes: Uint8Array;
  readonly mode: number;
  readonly uid: number;
  readonly gid: number;
}

export interface StagedFile {
  readonly path: string;
  /** Something was at the path before. */
  readonly existed: boolean;
}

/** The names within a file's directory. Patterns such as `*` and `*.conf` match only `file`. */
interface Names {
  readonly directory: string;
  readonly file: string;
  readonly next: string;
  readonly former: string;
  readonly hidden: (suffix: string) => string;
}

/** The last fingerprint of each path. It holds while the file keeps its inode and the time of its last change. */
export type Readings = Map<string, { readonly stamp: string; readonly fingerprint: string }>;

/** Two changes within this time may give a file the same time of change. */
const CLOCK_STEP_MS = 2_000;

/** Equal for files with the same bytes, mode and owner. */
export function fingerprintOf({ bytes, mode, uid, gid }: Omit<NewFile, "path">): string {
  return `${createHash("sha256").update(bytes).digest("hex")} ${mode.toString(8)} ${uid}:${gid}`;
}

export class Replacement {
  readonly #directories = new HeldDirectories();
  readonly #isForbidden: (realPath: string) => boolean;
  readonly #readings: Readings;

  constructor(isForbidden: (realPath: string) => boolean, readings: Readings) {
    this.#readings = readings;
    this.#isForbidden = isForbidden;
  }

  /** The fingerprint of what is at the path, or its type if it is no regular file. Undefined if nothing is there. */
  inspect(path: string): Promise<string | undefined> {
    return this.#at(path, false, async ({ file }) => {
      const found = await fileCall("describe", file).catch(ifMissing);
      if (found?.type !== "file") return found?.type;

      const stamp = `${found.identity} ${found.details.ctimeNs}`;
      const known = this.#readings.get(path);
      if (known?.stamp === stamp) return known.fingerprint;

      const isAtRest = epochMs() - Number(found.details.ctimeNs) / 1e6 > CLOCK_STEP_MS;
      const { facts, bytes } = await fileCall("readHead", file, MAX_FILE_BYTES + 1);
      const fingerprint = fingerprintOf({ ...facts, bytes });
      if (isAtRest) this.#readings.set(path, { stamp, fingerprint });
      return fingerprint;
    });
  }

  /** Writes the file under a temporary name. Missing directories are created. */
  async stage({ path, bytes, mode, uid, gid }: NewFile): Promise<StagedFile> {
    const existed = await this.#at(path, true, async ({ file, next, former }) => {
      const facts = await fileCall("lstat", file).catch(ifMissing);
      if (facts !== undefined && facts.type !== "file" && facts.type !== "symlink")
        throw new Error(`It is a ${facts.type.replace("-", " ")}. Move that away.`);

      for (const leftover of [next, former]) await fileCall("removeFile", leftover);
      await fileCall("create", next, bytes, mode, { owner: { uid, gid } });
      return facts !== undefined;
    });
    return { path, existed: existed === true };
  }

  /** Writes the staged files to the disk. For many files, that is much faster afterwards than between them. */
  async flush(files: readonly StagedFile[]): Promise<void> {
    for (const { path } of files)
      await this.#at(path, false, ({ next }) => fileCall("flush", next, constants.O_NOFOLLOW));
  }

  async swap(files: readonly StagedFile[]): Promise<void> {
    // The former files must be safe under their second names before any of them loses its first.
    const replaced = files.filter(({ existed }) => existed);
    await this.#change(replaced, ({ file, former }) => fileCall("hardLink", file, former));
    await this.#change(files, ({ file, next }) => fileCall("rename", next, file));
  }

  /** Gives the former file a lasting name beside the new one, which ends with `suffix`. Returns its path. */
  async keep(file: StagedFile, suffix: string): Promise<string> {
    await this.#change([file], ({ former, hidden }) => fileCall("hardLink", former, hidden(suffix)));
    return `${dirname(file.path)}/${hiddenName(file.path, suffix)}`;
  }

  /** Puts back the file that `keep` has named with `suffix`. Without one, it removes the file. */
  restore(path: string, suffix: string | undefined): Promise<void> {
    return this.#change([{ path, existed: true }], ({ file, hidden }) =>
      suffix === undefined ? fileCall("removeFile", file) : fileCall("rename", hidden(suffix), file).catch(ifMissing),
    );
  }

  /** Removes the former files. */
  async finish(files: readonly StagedFile[]): Promise<void> {
    for (const { path } of files) await this.#at(path, false, ({ former }) => fileCall("removeFile", former));
  }

  /** Puts back what was there. It works after any part of the steps before `finish`, and may be repeated. */
  undo(files: readonly StagedFile[]): Promise<void> {
    return this.#change(files, async ({ file, next, former }, { existed }) => {
      const isSwapped = (await fileCall("lstat", next).catch(ifMissing)) === undefined;
      if (existed && isSwapped) await fileCall("rename", former, file).catch(ifMissing);
      else if (isSwapped) await fileCall("removeFile", file);

      // In this order, because a missing `next` says that the former file has to be put back.
      for (const leftover of [former, next]) await fileCall("removeFile", leftover);
    });
  }

  close(): Promise<void> {
    return this.#directories.close();
  }

  /** Performs a step for each file, and then writes their directories to the disk. */
  async #change(files: readonly StagedFile[], step: (names: Names, file: StagedFile) => Promise<unknown>) {
    for (const file of files) await this.#at(file.path, false, (names) => step(names, file));
    for (const { path } of new Map(files.map((file) => [dirname(file.path), file])).values())
      await this.#at(path, false, ({ directory }) => fileCall("flush", directory));
  }

  /** Undefined if the directory is missing. An error names the file. */
  async #at<Result>(path: string, creates: boolean, work: (names: Names) => Promise<Result>) {
    try {
      const held = await this.#directories.hold(dirname(path), creates);
      if (held === undefined) return undefined;
      if (this.#isForbidden(`${held.real}/${basename(path)}`)) throw new Error("It is in Systole's own directory.");

      const directory = held.path;
      const hidden = (suffix: string) => `${directory}/${hiddenName(path, suffix)}`;
      const file = `${directory}/${basename(path)}`;
      return await work({ directory, file, next: hidden("new"), former: hidden("old"), hidden });
    } catch (error) {
      const code = systemCode(error);
      const text = `${path} cannot be written${code === "" ? `. ${errorText(error)}` : ` (${code}).`}`;
      throw new Error(text, { cause: error });
    }
  }
}

function hiddenName(path: string, suffix: string): string {
  return `.${basename(path)}.systole-${suffix}`;
}
