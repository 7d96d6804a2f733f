// Brings the files of a resource on this node's disk to the state that its parameters name. The files of one call
// change together or not at all, also through a crash, and a person's file is kept beside its replacement.

import { baseId } from "../../model/cib/resources.ts";
import { bytesOf, isUnitFile, type OwnedFile, parameterOf } from "../../model/files/parameters.ts";
import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import { epochMs } from "../../os/clock.ts";
import { concurrencyLimit } from "../../os/concurrency.ts";
import { unlessAborted } from "../../os/deadline.ts";
import { findGroups, findUser } from "../../os/system-names.ts";
import type { NodeAccess } from "../types.ts";
import { Ledger, type WrittenFile } from "./ledger.ts";
import { PrivateWords } from "./private-words.ts";
import { fingerprintOf, type Readings, Replacement, type StagedFile } from "./replacement.ts";
import { reloadSystemd } from "./systemd.ts";

export interface InstallerDeps extends Pick<NodeAccess, "onEvent" | "readContents"> {
  readonly stateDirectory: string;
  readonly ledgerFile: string;
}

export interface Order {
  readonly resource: string;
  readonly files: readonly OwnedFile[];
  /** The marks of the first versions that were taken back. */
  readonly withdrawn?: readonly string[];
  /** Leaves an edit by hand in place, unless the configured file has changed since. */
  readonly sparesEdits?: boolean;
  /** The files will not stay, so they need not reach the disk. */
  readonly isTrial?: boolean;
  readonly signal: AbortSignal;
}

interface Inspected {
  readonly file: OwnedFile;
  readonly found: string | undefined;
  /** The node has written this version before. */
  readonly isInstalled: boolean;
  /** The disk has what the node has written last. */
  readonly isUntouched: boolean;
}

/** The prepared part of a replacement. */
interface Prepared {
  readonly staged: StagedFile[];
  readonly written: WrittenFile[];
  /** The staged files that replace a person's. */
  readonly foreign: StagedFile[];
}

interface Ids {
  readonly uid: number;
  readonly gid: number;
}

async function idsOf(owner: string): Promise<Ids> {
  // The usual owner needs no program.
  if (owner === "root:root") return { uid: 0, gid: 0 };

  const [name = "", groupName] = owner.split(":");
  const user = /^\d+$/.test(name) ? { uid: Number(name), group: { id: Number(name) } } : await findUser(name);
  const group = groupName === undefined ? user?.group : (await findGroups([groupName]))[0];
  if (user === undefined) throw new Error(`This node has no user ${name}. Create it, or change the file's owner.`);
  if (group === undefined)
    throw new Error(`This node has no group ${groupName}. Create it, or change the file's owner.`);
  return { uid: user.uid, gid: group.id };
}

export class Installer {
  readonly words: PrivateWords;
  readonly #deps: InstallerDeps;
  readonly #ledger: Ledger;
  readonly #inTurn = concurrencyLimit(1);
  readonly #readings: Readings = new Map();
  #isLoaded = false;
  /** The paths of the replacements that are under way. */
  readonly #active = new Set<string>();

  constructor(deps: InstallerDeps) {
    this.#deps = deps;
    this.words = new PrivateWords(deps.readContents);
    this.#ledger = new Ledger(deps.ledgerFile);
  }

  /** Takes back the replacements that a crash or a failure has left unfinished. Rejects if one remains. */
  recover(): Promise<void> {
    return this.#inTurn(async () => {
      if (!this.#isLoaded) await this.#ledger.load();
      this.#isLoaded = true;

      const abandoned = this.#ledger.pending.filter(({ path }) => !this.#active.has(path));
      if (abandoned.length > 0) await this.#withDisk((disk) => this.#undo(disk, abandoned));
    });
  }

  /** The paths whose files a person has changed or removed. */
  async edited(files: readonly OwnedFile[]): Promise<string[]> {
    await this.recover();
    const inspected = await this.#withDisk((disk) => this.#inspect(disk, files));
    const known = inspected.filter(({ file }) => this.#ledger.written(file.path) !== undefined);
    return known.filter(({ isUntouched }) => !isUntouched).map(({ file }) => file.path);
  }

  /**
   * Replaces the files, and calls `use`. They stay if `keeps` accepts its result. Otherwise, and after any error, the
   * disk is as it was. The caller runs one such call for a resource at a time.
   */
  async install<Result>(order: Order, use: () => Promise<Result>, keeps: (result: Result) => boolean): Promise<Result> {
    await this.recover();
    return await this.#withDisk(async (disk) => {
      const prepared: Prepared = { staged: [], written: [], foreign: [] };
      const { staged } = prepared;
      let isFinal = false;
      try {
        await this.#withdraw(disk, order);
        await this.#prepare(disk, order, prepared);
        if (order.isTrial !== true) await disk.flush(staged);
        if (staged.length > 0) await this.#swap(disk, staged);
        // Also for a file that a person has put in place already.
        if (prepared.written.some(({ path }) => isUnitFile(path))) await reloadSystemd();

        const result = await use();
        if (!keeps(result)) return result;

        await this.#makeFinal(disk, order.resource, prepared);
        isFinal = true;
        return result;
      } finally {
        // A former file that stays is removed by the next replacement, and an undo is repeated by `recover`.
        await (isFinal ? disk.finish(staged) : this.#undo(disk, staged)).catch(() => undefined);
        for (const { path } of staged) this.#active.delete(path);
      }
    });
  }

  async #withDisk<Result>(work: (disk: Replacement) => Promise<Result>): Promise<Result> {
    const disk = new Replacement((path) => isAnyWithin([path], [this.#deps.stateDirectory]), this.#readings);
    return await work(disk).finally(() => disk.close());
  }

  /** Puts back what was there before a version that was taken back, unless a person has changed that version. */
  async #withdraw(disk: Replacement, { resource, files, withdrawn = [] }: Order): Promise<void> {
    const isDue = ({ path, value }: WrittenFile) =>
      withdrawn.some((mark) => value.includes(` ${mark}`)) && !files.some((file) => file.path === path);
    const due = withdrawn.length === 0 ? [] : this.#ledger.firstVersions(baseId(resource)).filter(isDue);
    if (due.length === 0) return;

    for (const { path, fingerprint, first } of due)
      if ((await disk.inspect(path)) === fingerprint) await disk.restore(path, first?.keptAs);
    if (due.some(({ path }) => isUnitFile(path))) await reloadSystemd();
    await this.#ledger.forget(due.map(({ path }) => path));
  }

  async #inspect(disk: Replacement, files: readonly OwnedFile[]): Promise<Inspected[]> {
    const inspected: Inspected[] = [];
    for (const file of files) {
      const found = await disk.inspect(file.path);
      const written = this.#ledger.written(file.path);
      const isUntouched = written !== undefined && written.fingerprint === found;
      inspected.push({ file, found, isUntouched, isInstalled: written?.value === parameterOf(file)[1] });
    }
    return inspected;
  }

  async #prepare(disk: Replacement, { resource, files, sparesEdits, signal }: Order, into: Prepared): Promise<void> {
    const isSettled = ({ found, isInstalled, isUntouched }: Inspected) =>
      isInstalled && (isUntouched || (sparesEdits === true && found !== undefined));
    const due = (await this.#inspect(disk, files)).filter((one) => !isSettled(one));
    if (due.length === 0) return;

    const wanted = due.map(({ file }) => file);
    const contents = await unlessAborted(this.#deps.readContents?.(wanted, resource) ?? Promise.resolve([]), signal);
    const owners = new Map<string, Ids>();
    for (const [at, { file, found, isUntouched }] of due.entries()) {
      signal.throwIfAborted();
      const { path, owner } = file;
      const content = contents[at];
      if (content === undefined) throw new Error(`The content of ${path} has not arrived on this node.`);
      this.words.remember(resource, file, content);

      const ids = owners.get(owner) ?? (await idsOf(owner));
      owners.set(owner, ids);
      const next = { path, bytes: bytesOf(file, content), mode: Number.parseInt(file.mode, 8), ...ids };
      const fingerprint = fingerprintOf(next);
      const isForeign = !isUntouched || this.#ledger.written(path)?.isAdopted === true;
      const hasSameBytes = found?.split(" ")[0] === fingerprint.split(" ")[0];
      const isAdopted = isForeign && hasSameBytes;
      into.written.push({ path, value: parameterOf(file)[1], fingerprint, ...(isAdopted && { isAdopted }) });
      if (fingerprint === found) continue;

      this.#active.add(path);
      const staged = await disk.stage(next).catch((error: unknown) => {
        this.#active.delete(path);
        throw error;
      });
      into.staged.push(staged);
      if (staged.existed && isForeign && !hasSameBytes) into.foreign.push(staged);
    }
  }

  async #swap(disk: Replacement, files: readonly StagedFile[]): Promise<void> {
    await this.#ledger.begin(files);
    await disk.swap(files);
  }

  async #undo(disk: Replacement, files: readonly StagedFile[]): Promise<void> {
    if (files.length === 0) return;

    await disk.undo(files);
    await this.#ledger.end(files);
    if (files.some(({ path }) => isUnitFile(path))) await reloadSystemd();
  }

  async #makeFinal(disk: Replacement, resource: string, { staged, written, foreign }: Prepared): Promise<void> {
    if (written.length === 0) return;

    const suffix = new Date(epochMs()).toISOString().replace(/[-:]/g, "");
    for (const file of foreign) {
      const text = `${file.path} was not written by the cluster, so it is kept as ${await disk.keep(file, suffix)}.`;
      this.#deps.onEvent({ kind: "plugin", code: "plugin-file-kept", severity: "info", text, resource });
    }

    // Nothing has to be put back for a file whose bytes were there already.
    const noted = written.map((file): WrittenFile => {
      const isKept = foreign.some(({ path }) => path === file.path);
      const isAdded = staged.some(({ path, existed }) => path === file.path && !existed);
      const isFirst = this.#ledger.written(file.path) === undefined && (isKept || isAdded);
      return isFirst ? { ...file, first: { resource: baseId(resource), ...(isKept && { keptAs: suffix }) } } : file;
    });
    await this.#ledger.end(staged, noted);
  }
}
