// File system of the fake world, backed by its map of texts. A directory exists if it was created or contains a file.

import { posix } from "node:path";
import type {
  DirectoryEntry,
  FileDetails,
  FileOwner,
  FileReader,
  FileStatus,
  FileWriter,
  WriteOptions,
} from "../files.ts";
import { checkMode, DIRECTORY_MODE, FILE_MODE } from "../grants/modes.ts";
import { type FakeGuard, systemFailure } from "./fake-pipe.ts";
import { fakeSystemCalls } from "./fake-system-calls.ts";

interface Details {
  readonly mode: number;
  readonly modifiedAtMs: number;
  readonly bytes: Buffer;
}

/** Modes of the files that the test has provided. */
const GIVEN_MODES = { file: 0o644, directory: 0o755 };

/** In the fake world, every user and group name exists. All but root have this id. */
const NAMED_ACCOUNT_ID = 1_000;
const ROOT = { uid: 0, gid: 0 };
const BLOCK_BYTES = 512;

function accountId(account: string | number | undefined, before: number): number {
  if (typeof account !== "string") return account ?? before;
  return account === "root" ? 0 : NAMED_ACCOUNT_ID;
}

function trimmed(path: string): string {
  return path.replace(/(.)\/+$/, "$1");
}

export class FakeFileSystem {
  readonly #texts: Map<string, string>;
  readonly #nowMs: () => number;
  readonly #details = new Map<string, Details>();
  /** Modes by path. */
  readonly #directories = new Map<string, number>();
  readonly #owners = new Map<string, typeof ROOT>();
  readonly #inodes = new Map<string, number>();

  /** `texts` is the source of truth: a test may change it at any time. */
  constructor(texts: Map<string, string>, nowMs: () => number) {
    this.#texts = texts;
    this.#nowMs = nowMs;
  }

  capability(guard: FakeGuard): FileReader & FileWriter {
    const guarded =
      <Args extends unknown[], Result>(perform: (path: string, ...args: Args) => Result) =>
      async (path: string, ...args: Args): Promise<Result> => {
        await guard();
        return perform(trimmed(path), ...args);
      };

    const files = {
      stat: (path: string) => this.#stat(path),
      list: (path: string) => this.#list(path),
      bytes: (path: string) => this.#file(path)?.bytes,
      write: (path: string, bytes: Buffer) => this.#write(path, bytes, { preserve: true }),
      setMode: (path: string, mode: number) => this.#setMode(path, mode),
      setOwner: (path: string, owner: FileOwner) => this.#setOwner(path, owner),
      remove: (path: string) => (this.#texts.has(path) ? this.#remove(path) : this.#removeDirectory(path)),
    };

    return {
      ...fakeSystemCalls(files, guarded),
      readText: guarded((path) => this.#texts.get(path)),
      readBytes: guarded((path) => {
        const bytes = this.#file(path)?.bytes;
        return bytes && new Uint8Array(bytes);
      }),
      list: guarded((path) => this.#list(path)),
      stat: guarded((path) => this.#stat(path)),
      writeText: guarded((path, text: string, options?: WriteOptions) => this.#write(path, Buffer.from(text), options)),
      writeBytes: guarded((path, bytes: Uint8Array, options?: WriteOptions) =>
        this.#write(path, Buffer.from(bytes), options),
      ),
      remove: guarded((path) => this.#remove(path)),
      makeDirectory: guarded((path, options?: { mode?: number; recursive?: boolean }) => {
        const mode = checkMode(options?.mode ?? DIRECTORY_MODE, path);
        const type = this.#stat(path)?.type;
        if (type === undefined) this.#directories.set(path, mode);
        else if (type === "file" || options?.recursive !== true)
          throw systemFailure(`Cannot make the directory ${path}`, "EEXIST");
      }),
      removeDirectory: guarded((path) => this.#removeDirectory(path)),
      removeExisting: guarded((path, type: "file" | "directory") => {
        const found = this.#stat(path)?.type;
        if (found === undefined) throw systemFailure(`Cannot remove ${path}`, "ENOENT");
        if (found !== type) throw systemFailure(`Cannot remove ${path}`, found === "file" ? "ENOTDIR" : "EISDIR");
        if (type === "file") this.#remove(path);
        else this.#removeDirectory(path);
      }),
      rename: guarded((from, to: string) => {
        const file = this.#file(from);
        if (file === undefined)
          throw systemFailure(`Cannot rename ${from}`, this.#stat(from) === undefined ? "ENOENT" : "EISDIR");
        const owner = this.#owners.get(from) ?? ROOT;
        this.#remove(from);
        this.#store(to, file);
        this.#owners.set(to, owner);
      }),
      chmod: guarded((path, mode: number) => {
        checkMode(mode, path);
        if (this.#stat(path) === undefined) throw systemFailure(`Cannot change the mode of ${path}`, "ENOENT");
        this.#setMode(path, mode);
      }),
      chown: guarded(files.setOwner),
    };
  }

  #setMode(path: string, mode: number): void {
    const file = this.#file(path);
    if (file === undefined) this.#directories.set(path, mode);
    else this.#store(path, { ...file, mode });
  }

  #setOwner(path: string, { user, group }: FileOwner): void {
    const before = this.#stat(path);
    if (before === undefined) throw systemFailure(`Cannot change the owner of ${path}`, "ENOENT");
    this.#owners.set(path, { uid: accountId(user, before.uid), gid: accountId(group, before.gid) });
  }

  #file(path: string): Details | undefined {
    const text = this.#texts.get(path);
    if (text === undefined) return undefined;
    const known = this.#details.get(path);
    if (known?.bytes.toString("utf8") === text) return known;
    return { mode: known?.mode ?? GIVEN_MODES.file, modifiedAtMs: 0, bytes: Buffer.from(text) };
  }

  #store(path: string, file: Details): void {
    this.#texts.set(path, file.bytes.toString("utf8"));
    this.#details.set(path, file);
  }

  #write(path: string, bytes: Buffer, { mode = FILE_MODE, append, exclusive, preserve }: WriteOptions = {}): void {
    checkMode(mode, path);
    const before = this.#file(path);
    if (exclusive === true && before !== undefined) throw systemFailure(`Cannot write ${path}`, "EEXIST");
    const kept = append === true || preserve === true ? before : undefined;
    const whole = append === true && kept !== undefined ? Buffer.concat([kept.bytes, bytes]) : bytes;
    if (kept === undefined) this.#owners.delete(path);
    this.#store(path, { mode: kept?.mode ?? mode, modifiedAtMs: this.#nowMs(), bytes: whole });
  }

  #remove(path: string): void {
    const parent = posix.dirname(path);
    if (this.#texts.delete(path) && !this.#directories.has(parent))
      this.#directories.set(parent, GIVEN_MODES.directory);
    this.#details.delete(path);
    this.#owners.delete(path);
  }

  #removeDirectory(path: string): void {
    if ((this.#list(path)?.length ?? 0) > 0) throw systemFailure(`Cannot remove ${path}`, "ENOTEMPTY");
    this.#directories.delete(path);
    this.#owners.delete(path);
  }

  #list(path: string): DirectoryEntry[] | undefined {
    if (this.#texts.has(path)) throw systemFailure(`Cannot list ${path}`, "ENOTDIR");
    const prefix = path === "/" ? path : `${path}/`;
    const below = [...this.#texts.keys(), ...this.#directories.keys()].filter(
      (known) => known.startsWith(prefix) && known !== path,
    );
    if (below.length === 0 && !this.#directories.has(path)) return undefined;
    const names = new Set(below.map((known) => known.slice(prefix.length).split("/")[0] ?? ""));
    return [...names].sort().map((name) => ({ name, type: this.#texts.has(prefix + name) ? "file" : "directory" }));
  }

  #stat(path: string): FileStatus | undefined {
    const file = this.#file(path);
    if (file === undefined && this.#list(path) === undefined) return undefined;

    const sizeBytes = file?.bytes.length ?? 0;
    const modifiedAtMs = file?.modifiedAtMs ?? 0;
    return {
      type: file === undefined ? "directory" : "file",
      sizeBytes,
      mode: file?.mode ?? this.#directories.get(path) ?? GIVEN_MODES.directory,
      modifiedAtMs,
      ...(this.#owners.get(path) ?? ROOT),
      details: this.#detailsOf(path, sizeBytes, modifiedAtMs),
    };
  }

  /** One device holds all files. */
  #detailsOf(path: string, sizeBytes: number, modifiedAtMs: number): FileDetails {
    const inode = this.#inodes.get(path) ?? this.#inodes.size + 1;
    this.#inodes.set(path, inode);

    const timeNs = `${BigInt(Math.round(modifiedAtMs)) * 1_000_000n}`;
    const times = { atimeNs: timeNs, mtimeNs: timeNs, ctimeNs: timeNs, birthtimeNs: timeNs };
    const blocks = `${Math.ceil(sizeBytes / BLOCK_BYTES)}`;
    return { dev: "1", ino: `${inode}`, nlink: "1", rdev: "0", blksize: "4096", blocks, ...times };
  }
}
