// Examines the files and directories of one resource: their state, access and keyed digest.

import { createHmac } from "node:crypto";
import { join } from "node:path";
import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import type { FilesRequest, SurveyedFile } from "../../model/records/preflight/survey.ts";
import { compareText } from "../../model/values/text.ts";
import { systemCode } from "../../os/errors.ts";
import type { FileFacts } from "../../os/files/calls.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { isOnSharedStorage } from "../../os/files/storage.ts";
import { followLinks } from "../capabilities/files/links.ts";
import { ANYBODY, accessChecker, accessText, accountOf, EXECUTE, READ } from "./access.ts";
import { contentHash } from "./digest.ts";

export interface WantedFile extends Pick<SurveyedFile, "path" | "kind"> {
  /** Who needs it. By default root. */
  readonly user?: string | undefined;
  /** It is not listed if it is missing. */
  readonly isOptional?: boolean;
  /** Each node has its own content. */
  readonly isIndividual?: boolean;
  /** The node reads what is at or below this path without links, and otherwise only what every user may read. */
  readonly granted: string | undefined;
}

/** A directory with more files is summarised. */
export const MAX_LISTED_FILES = 64;
/** Files and subdirectories below one directory. */
export const MAX_TREE_ENTRIES = 2_000;
const MAX_READ_BYTES = 256 * 1024 * 1024;
/** 96 bits. */
const DIGEST_CHARACTERS = 16;
/** Reading these can have effects. */
const KERNEL_DIRECTORIES = ["/proc", "/sys"];
/** What editors, package managers and running services leave on one node. */
const LEFTOVER =
  /(~|\.(sw[a-p]|bak|old|orig|tmp|log|pid|lock|(dpkg|ucf)-\w+|rpm(new|save|orig)))$|^(\.git|__pycache__|acme-challenge|lost\+found)$|\p{Cc}/u;

function ifMissing(error: unknown): undefined {
  if (!["ENOENT", "ENOTDIR"].includes(systemCode(error))) throw error;
  return undefined;
}

export class Examiner {
  readonly #request: FilesRequest;
  readonly #signal: AbortSignal;
  readonly #mounts = mountTable();
  readonly #mayUse = accessChecker();
  readonly #budget = { bytes: MAX_READ_BYTES };

  constructor(request: FilesRequest, signal: AbortSignal) {
    this.#request = request;
    this.#signal = signal;
  }

  digest(...parts: readonly unknown[]): string {
    const hmac = createHmac("sha256", this.#request.key).update(JSON.stringify(parts));
    return hmac.digest("base64url").slice(0, DIGEST_CHARACTERS);
  }

  /** The path itself, and at most `room` files below it. Never settles while its file system hangs. */
  async examine(wanted: WantedFile, room: number): Promise<SurveyedFile[]> {
    this.#signal.throwIfAborted();
    const realPath = await followLinks(wanted.path);
    if (isAnyWithin([wanted.path, realPath], this.#request.ignored)) return [];

    const { entry, mayRead } = await this.#examineOne(wanted, realPath);
    if (entry.state === "missing" && wanted.isOptional) return [];
    if (!entry.isDirectory || !mayRead) return [entry];

    const files = await this.#filesBelow(wanted, realPath);
    if (files.length === 0) return [{ ...entry, state: "empty" }];
    if (files.length <= Math.min(room, MAX_LISTED_FILES)) return [entry, ...files];

    const present = files.filter(({ state }) => state === "present").length;
    const contents = files.map(({ path, state, digest, access }) => [path, state, digest, access]);
    return [{ ...entry, digest: this.digest(contents), summary: { present } }];
  }

  async #mayRead({ granted }: WantedFile, realPath: string, facts: FileFacts): Promise<boolean> {
    const isGranted = granted !== undefined && isAnyWithin([realPath], [granted]);
    return isGranted || (await this.#mayUse(realPath, facts, ANYBODY, READ));
  }

  async #examineOne(wanted: WantedFile, realPath: string): Promise<{ entry: SurveyedFile; mayRead?: boolean }> {
    const { path, kind, user, isIndividual } = wanted;
    const named = { path, ...(realPath !== path && { realPath }), kind };
    // An open file would keep a resource from unmounting.
    if (kind === "unchecked" || isAnyWithin([path, realPath], [...this.#request.mountPoints, ...KERNEL_DIRECTORIES]))
      return { entry: { ...named, state: "unknown" } };

    const facts = await fileCall("describe", realPath).catch(ifMissing);
    // What is still a link is part of a loop.
    if (facts === undefined || facts.type === "symlink") return { entry: { ...named, state: "missing" } };

    const isFile = facts.type === "file";
    const isDirectory = facts.type === "directory";
    const right = isDirectory || kind === "program" ? EXECUTE : READ;
    const usability = (await this.#mayUse(realPath, facts, await accountOf(user), right)) ? "present" : "unreadable";

    const isShared = isOnSharedStorage(realPath, this.#mounts);
    const mayRead = !isShared && !isIndividual && (await this.#mayRead(wanted, realPath, facts));
    const entry: SurveyedFile = {
      ...named,
      state: isFile && facts.size === 0 ? "empty" : usability,
      ...(isFile && mayRead && { digest: this.digest(path, await contentHash(realPath, facts, this.#budget)) }),
      access: await accessText(facts),
      ...(isDirectory && { isDirectory }),
      ...(isShared && { isShared }),
    };
    return { entry, mayRead };
  }

  /** Relative names of files and links. It enters no other file system, and follows no link. */
  async #namesBelow(wanted: WantedFile, root: string) {
    const { ignored, mountPoints } = this.#request;
    const skipped = new Set([...ignored, ...mountPoints, ...this.#mounts.map(({ point }) => point)]);
    const found: { name: string; isLink: boolean }[] = [];
    const directories = [""];
    let room = MAX_TREE_ENTRIES;

    for (const directory of directories) {
      this.#signal.throwIfAborted();
      const path = join(root, directory);
      if (!(await this.#mayRead(wanted, path, await fileCall("stat", path)))) continue;

      const entries = await fileCall("list", path, room + 1);
      room -= entries.length;
      if (room < 0) throw new Error(`It has more than ${MAX_TREE_ENTRIES} entries.`);

      for (const { name: base, type } of entries) {
        const name = join(directory, base);
        if (LEFTOVER.test(base) || skipped.has(join(root, name)) || skipped.has(join(wanted.path, name))) continue;
        if (type === "directory") directories.push(name);
        if (type === "file" || type === "symlink") found.push({ name, isLink: type === "symlink" });
      }
    }
    return found.sort((left, right) => compareText(left.name, right.name));
  }

  async #filesBelow(wanted: WantedFile, root: string): Promise<SurveyedFile[]> {
    const files: SurveyedFile[] = [];
    for (const { name, isLink } of await this.#namesBelow(wanted, root)) {
      this.#signal.throwIfAborted();
      const realPath = isLink ? await followLinks(join(root, name)) : join(root, name);
      files.push((await this.#examineOne({ ...wanted, path: join(wanted.path, name) }, realPath)).entry);
    }
    return files;
  }
}
