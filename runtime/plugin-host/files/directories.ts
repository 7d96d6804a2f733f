// Opens the directories of files that the node writes as root, so that no other user can redirect the write.

import { constants } from "node:fs";
import { basename, dirname, resolve } from "node:path";
import { systemCode } from "../../os/errors.ts";
import { fileCall, type OpenFile, openFile } from "../../os/files/resource-files.ts";
import { isTrusted } from "../capabilities/files/links.ts";
import { ifMissing } from "../capabilities/files/paths.ts";

/** As many as Linux follows. */
const MAX_LINKS = 40;
const DIRECTORY_MODE = 0o755;
const OTHERS_MAY_WRITE = 0o022;
const OPEN_FLAGS = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

export interface HeldDirectory {
  /** Stays with the directory through renames. */
  readonly path: string;
  /** With its links resolved. */
  readonly real: string;
}

export class HeldDirectories {
  readonly #held = new Map<string, HeldDirectory>();
  readonly #open: OpenFile[] = [];

  /**
   * Opens one component after the other. It follows a link only if nobody but root can have made or replaced it.
   * Undefined if the directory is missing, and `creates` is false.
   */
  async hold(path: string, creates: boolean, links = 0): Promise<HeldDirectory | undefined> {
    const known = this.#held.get(path);
    if (known !== undefined) return known;
    if (path === "/") return await this.#keep(path, "/", "/");

    const parent = await this.hold(dirname(path), creates, links);
    if (parent === undefined) return undefined;

    const entry = `${parent.path}/${basename(path)}`;
    const real = resolve(parent.real, basename(path));
    const facts = await fileCall("lstat", entry).catch(ifMissing);
    if (facts === undefined && !creates) return undefined;
    if (facts === undefined) await fileCall("createDirectory", entry, DIRECTORY_MODE, undefined).catch(unlessPresent);
    if (facts?.type !== "symlink") return await this.#keep(path, entry, real);

    const around = await fileCall("stat", parent.path);
    const isSafe = isTrusted(facts.uid) && isTrusted(around.uid) && (around.mode & OTHERS_MAY_WRITE) === 0;
    if (!isSafe || links >= MAX_LINKS)
      throw new Error(`${real} is a link that another user can change, or a loop. Name the directory itself.`);

    // A missing target may be a file system that is not mounted, so it is not created.
    const target = await this.hold(resolve(parent.real, await fileCall("readlink", entry)), false, links + 1);
    if (target !== undefined) this.#held.set(path, target);
    else if (creates) throw new Error(`${real} is a link to a directory that does not exist.`);
    return target;
  }

  async #keep(path: string, entry: string, real: string): Promise<HeldDirectory> {
    const file = await openFile(entry, OPEN_FLAGS);
    this.#open.push(file);
    const held = { path: file.path, real };
    this.#held.set(path, held);
    return held;
  }

  async close(): Promise<void> {
    this.#held.clear();
    await Promise.allSettled(this.#open.splice(0).map((file) => file.close()));
  }
}

/** Another resource's files may have the same directory. */
function unlessPresent(error: unknown): void {
  if (systemCode(error) !== "EEXIST") throw error;
}
