// Examines the files and directories of one resource: their state, access and keyed digest. The results of the nodes
// are compared to tell whether a standby could take over (docs/internals/file-surveys.md).
//
// Files that come and go, such as logs and backups, are listed apart as "extras". They are no part of a directory's
// summary, nor of the proof that a failover drill leaves, which a change of the other files voids.

import { createHmac } from "node:crypto";
import { join } from "node:path";
import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import type { FilesRequest, SurveyedFile } from "../../model/records/preflight/survey.ts";
import { compareText } from "../../model/values/text.ts";
import { systemCode } from "../../os/errors.ts";
import type { FileFacts, Results } from "../../os/files/calls.ts";
import { mountTable } from "../../os/files/mounts.ts";
import { isPrintable, printableName } from "../../os/files/raw-names.ts";
import { fileCall } from "../../os/files/resource-files.ts";
import { isOnSharedStorage } from "../../os/files/storage.ts";
import { followLinks } from "../capabilities/files/links.ts";
import { ANYBODY, accessChecker, accessText, accountOf, EXECUTE, READ } from "./access.ts";
import { contentHash, WHOLE_FILE_BYTES } from "./digest.ts";

export interface WantedFile extends Pick<SurveyedFile, "path" | "kind"> {
  /** The user who needs the file. Default: root. */
  readonly user?: string | undefined;
  /** It is not listed if it is missing. */
  readonly isOptional?: boolean;
  /** An optional file that the settings of this node name. If it is missing, it is among the extras. */
  readonly isMentioned?: boolean;
  /** It is only a neighbour of a named file. */
  readonly isUnnamed?: boolean;
  /** The administrator has declared it, and with it the files below it. */
  readonly namesAll?: boolean;
  /** Each node has its own content. */
  readonly isIndividual?: boolean;
  /**
   * At or below this path, without links, the node reads any file. Elsewhere it reads only what every user may read.
   */
  readonly granted: string | undefined;
}

export interface Examined {
  readonly entries: readonly SurveyedFile[];
  readonly extras: readonly SurveyedFile[];
}

interface FoundName {
  readonly name: string;
  readonly type: FileFacts["type"];
  /** It is a leftover or a backup, which not even a declaration of its directory names. */
  readonly isLeftover: boolean;
  readonly isExtra: boolean;
}

/** A directory with more files is summarised. */
export const MAX_LISTED_FILES = 64;
/** The most files and subdirectories below one directory. */
export const MAX_TREE_ENTRIES = 2_000;
/** The most extras of one resource. */
export const MAX_EXTRAS = 64;
const MAX_READ_BYTES = 256 * 1024 * 1024;
/** The length of a digest in Base64, which gives 96 bits. */
const DIGEST_CHARACTERS = 16;
/** The directories in which no file is read, because reading can have effects. */
const KERNEL_DIRECTORIES = ["/proc", "/sys"];
/**
 * Names of leftovers. They are extras, so that a log or a checkout neither voids a drill's proof nor exhausts the
 * limits.
 */
const LEFTOVER =
  /(~|\.(sw[a-p]|bak|old|orig|tmp|log|pid|lock|(dpkg|ucf)-\w+|rpm(new|save|orig)))$|^(\.git|__pycache__|acme-challenge|lost\+found)$/;
/** What the node keeps beside a file that it replaces (files/replacement.ts). */
const OWN_COPY = /^\..+\.systole-(new|old|\d[\dTZ.]+)$/;
/** Stands for the bytes of a link's target that are no UTF-8. */
const REPLACEMENT_CHARACTER = "\ufffd";
const UNREAD = { isUnread: true } as const;

/** Whether the name is that of a neighbour with something added, as in `shop.conf.2026-03-01` and `#shop.conf#`. */
function isBackup(name: string, neighbours: ReadonlySet<string>): boolean {
  const bare = name.replace(/^[.#]+/, "");
  return [...bare.matchAll(/[^\p{L}\p{N}]/gu)].some(({ index }) => {
    const original = bare.slice(0, index);
    return original.includes(".") && neighbours.has(original);
  });
}

function identified({ path, kind, isUnnamed }: WantedFile, realPath = path) {
  return {
    path: printableName(path),
    ...(realPath !== path && { realPath: printableName(realPath) }),
    kind,
    ...(isUnnamed && { isUnnamed }),
  };
}

export function unexamined(file: WantedFile): SurveyedFile {
  return { ...identified(file), state: "unknown" };
}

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
  readonly #largeFileBudget = { bytes: MAX_READ_BYTES };

  constructor(request: FilesRequest, signal: AbortSignal) {
    this.#request = request;
    this.#signal = signal;
  }

  digest(...parts: readonly unknown[]): string {
    const hmac = createHmac("sha256", this.#request.key).update(JSON.stringify(parts));
    return hmac.digest("base64url").slice(0, DIGEST_CHARACTERS);
  }

  /** Examines the path itself, and lists at most `room` entries below it. Never settles while its file system hangs. */
  async examine(wanted: WantedFile, room: number): Promise<Examined> {
    this.#signal.throwIfAborted();
    const realPath = await followLinks(wanted.path);
    if (isAnyWithin([wanted.path, realPath], this.#request.ignored)) return { entries: [], extras: [] };

    const { entry, mayRead } = await this.#examineOne(wanted, realPath);
    if (entry.state === "missing" && wanted.isOptional)
      return { entries: [], extras: wanted.isMentioned ? [entry] : [] };
    if (!entry.isDirectory || !mayRead) return { entries: [entry], extras: [] };

    const { entries: files, extras } = await this.#filesBelow(wanted, realPath);
    if (files.length === 0) return { entries: [{ ...entry, state: "empty" }], extras };
    if (files.length <= Math.min(room, MAX_LISTED_FILES)) return { entries: [entry, ...files], extras };
    return { entries: [this.#summarised(entry, files)], extras };
  }

  #summarised(directory: SurveyedFile, files: readonly SurveyedFile[]): SurveyedFile {
    const present = files.filter(({ state }) => state === "present");
    const fullDigests = files.flatMap(({ fullDigest }) => fullDigest ?? []);
    return {
      ...directory,
      digest: this.digest(files.map(({ path, state, digest, access }) => [path, state, digest, access])),
      summary: { present: present.length, named: present.filter(({ isUnnamed }) => !isUnnamed).length },
      ...(fullDigests.length > 0 && { fullDigest: this.digest(fullDigests) }),
      ...(files.some(({ state, isUnread }) => isUnread || state === "unknown") && { isUnread: true }),
    };
  }

  /** Whether the node may read the content: below the `granted` path, or if every user may read it. */
  async #mayRead({ granted }: WantedFile, realPath: string, facts: FileFacts): Promise<boolean> {
    if (granted !== undefined && isAnyWithin([realPath], [granted])) return true;

    const mayEnter = facts.type !== "directory" || (await this.#mayUse(realPath, facts, ANYBODY, EXECUTE));
    return mayEnter && (await this.#mayUse(realPath, facts, ANYBODY, READ));
  }

  async #examineOne(wanted: WantedFile, realPath: string): Promise<{ entry: SurveyedFile; mayRead?: boolean }> {
    const { path, kind, user, isIndividual } = wanted;
    const named = identified(wanted, realPath);
    // An open file would keep a resource from unmounting.
    if (kind === "unchecked" || isAnyWithin([path, realPath], [...this.#request.mountPoints, ...KERNEL_DIRECTORIES]))
      return { entry: { ...named, state: "unknown" } };

    const facts = await fileCall("describe", realPath, true).catch(ifMissing);
    // What is still a link is part of a loop.
    if (facts === undefined || facts.type === "symlink") return { entry: { ...named, state: "missing" } };

    const isDirectory = facts.type === "directory";
    const right = isDirectory || kind === "program" ? EXECUTE : READ;
    const usability = (await this.#mayUse(realPath, facts, await accountOf(user), right)) ? "present" : "unreadable";

    const isShared = isOnSharedStorage(realPath, this.#mounts);
    // No digest is made of a file on shared storage, nor of one that is meant to differ between nodes.
    const mayRead = !isShared && !isIndividual && (await this.#mayRead(wanted, realPath, facts));
    const entry: SurveyedFile = {
      ...named,
      state: facts.type === "file" && facts.size === 0 ? "empty" : usability,
      ...(mayRead ? await this.#contentOf(named.path, realPath, facts) : !isIndividual && UNREAD),
      access: await accessText(facts),
      ...(isDirectory && { isDirectory }),
      ...(isShared && { isShared }),
    };
    return { entry, mayRead };
  }

  async #contentOf(path: string, realPath: string, facts: Results["describe"]): Promise<Partial<SurveyedFile>> {
    if (facts.type === "directory") return {};
    if (facts.type === "block-device") return UNREAD;
    if (facts.type !== "file") return { fullDigest: this.digest(path, facts.type) };

    const ends = await contentHash(realPath, facts, this.#budget, "ends");
    if (ends === undefined) throw new Error("There is too much to read at once; the next survey continues.");

    const digest = this.digest(path, ends);
    // For a large file, `digest` covers only the size and both ends, as on nodes of 0.3.0. `fullDigest` covers all of
    // it.
    if (facts.size <= WHOLE_FILE_BYTES) return { digest };

    const whole = await contentHash(realPath, facts, this.#largeFileBudget, "whole");
    return { digest, ...(whole === undefined ? UNREAD : { fullDigest: this.digest(path, whole) }) };
  }

  /**
   * Lists the entries below a directory by relative name, except the subdirectories that it enters. It enters no other
   * file system, and follows no link.
   */
  async #namesBelow(wanted: WantedFile, root: string): Promise<FoundName[]> {
    const skipped = new Set([...this.#request.ignored, ...this.#request.mountPoints]);
    const mounted = new Set(this.#mounts.map(({ point }) => point));
    const found: FoundName[] = [];
    const directories = [""];
    let room = MAX_TREE_ENTRIES;

    for (const directory of directories) {
      this.#signal.throwIfAborted();
      const path = join(root, directory);
      if (!(await this.#mayRead(wanted, path, await fileCall("describe", path, true)))) {
        found.push({ name: directory, type: "directory", isLeftover: false, isExtra: true });
        continue;
      }

      const entries = await fileCall("list", path, room + 1, true);
      room -= entries.length;
      if (room < 0) throw new Error(`It has more than ${MAX_TREE_ENTRIES} entries.`);

      const files = new Set(entries.flatMap(({ name, type }) => (type === "file" ? name : [])));
      for (const { name: base, type } of entries) {
        const name = join(directory, base);
        if (OWN_COPY.test(base) || skipped.has(join(root, name)) || skipped.has(join(wanted.path, name))) continue;

        const isOrdinary = ["file", "symlink", "directory"].includes(type) && !LEFTOVER.test(base);
        const isApart = !isOrdinary || mounted.has(join(root, name));
        const isLeftover = !isOrdinary || isBackup(base, files);
        if (type === "directory" && !isApart) directories.push(name);
        else found.push({ name, type, isLeftover, isExtra: isApart || !isPrintable(name) });
      }
    }
    return found.sort((left, right) => compareText(left.name, right.name));
  }

  async #filesBelow(wanted: WantedFile, root: string): Promise<Examined> {
    const entries: SurveyedFile[] = [];
    const extras: SurveyedFile[] = [];
    for (const found of await this.#namesBelow(wanted, root)) {
      this.#signal.throwIfAborted();
      const file = { ...wanted, path: join(wanted.path, found.name), isUnnamed: !wanted.namesAll || found.isLeftover };
      if (!found.isExtra) entries.push(await this.#examineBelow(file, root, found));
      else if (extras.length <= MAX_EXTRAS)
        // A leftover may be gone or replaced by now, which says nothing about the other files.
        extras.push(await this.#examineBelow(file, root, found).catch(() => unexamined(file)));
    }
    return { entries, extras };
  }

  async #examineBelow(file: WantedFile, root: string, { name, type }: FoundName): Promise<SurveyedFile> {
    // A directory here is not examined, because it may be a mount that hangs. A link is followed only if its name is
    // text.
    if (type === "directory" || (type === "symlink" && !isPrintable(name))) return unexamined(file);

    const realPath = type === "symlink" ? await followLinks(join(root, name)) : join(root, name);
    const { entry } = await this.#examineOne(file, realPath);
    if (entry.state === "missing" && realPath.includes(REPLACEMENT_CHARACTER)) return unexamined(file);
    return entry.isDirectory && !isAnyWithin([realPath], [root]) ? { ...entry, ...UNREAD } : entry;
  }
}
