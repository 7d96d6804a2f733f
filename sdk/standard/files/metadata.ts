// `Stats`, `Dirent` and the constants of `node:fs`.

import type { FileDetails, FileStatus, FileType } from "../../mod.ts";
import { unavailable } from "../errors.ts";

/** The values of Linux. */
export const constants = {
  F_OK: 0,
  X_OK: 1,
  W_OK: 2,
  R_OK: 4,
  COPYFILE_EXCL: 1,
  COPYFILE_FICLONE: 2,
  COPYFILE_FICLONE_FORCE: 4,
  O_RDONLY: 0,
  O_WRONLY: 1,
  O_RDWR: 2,
  O_CREAT: 0o100,
  O_EXCL: 0o200,
  O_TRUNC: 0o1000,
  O_APPEND: 0o2000,
  S_IFMT: 0o170000,
  S_IFIFO: 0o010000,
  S_IFCHR: 0o020000,
  S_IFDIR: 0o040000,
  S_IFBLK: 0o060000,
  S_IFREG: 0o100000,
  S_IFLNK: 0o120000,
  S_IFSOCK: 0o140000,
  S_IRWXU: 0o700,
  S_IRUSR: 0o400,
  S_IWUSR: 0o200,
  S_IXUSR: 0o100,
  S_IRWXG: 0o070,
  S_IRGRP: 0o040,
  S_IWGRP: 0o020,
  S_IXGRP: 0o010,
  S_IRWXO: 0o007,
  S_IROTH: 0o004,
  S_IWOTH: 0o002,
  S_IXOTH: 0o001,
};

const TYPE_BITS: Readonly<Record<FileType, number>> = {
  file: constants.S_IFREG,
  directory: constants.S_IFDIR,
  symlink: constants.S_IFLNK,
  socket: constants.S_IFSOCK,
  fifo: constants.S_IFIFO,
  "block-device": constants.S_IFBLK,
  "character-device": constants.S_IFCHR,
};

class Typed {
  readonly #type: FileType;

  constructor(type: FileType) {
    this.#type = type;
  }

  isFile(): boolean {
    return this.#type === "file";
  }
  isDirectory(): boolean {
    return this.#type === "directory";
  }
  isSymbolicLink(): boolean {
    return this.#type === "symlink";
  }
  isSocket(): boolean {
    return this.#type === "socket";
  }
  isFIFO(): boolean {
    return this.#type === "fifo";
  }
  isBlockDevice(): boolean {
    return this.#type === "block-device";
  }
  isCharacterDevice(): boolean {
    return this.#type === "character-device";
  }
}

const NANOSECONDS_PER_MS = 1_000_000n;
const NANOSECONDS_PER_SECOND = 1_000_000_000n;
const COUNTS = ["dev", "ino", "nlink", "rdev", "blksize", "blocks"] as const;
const TIMES = ["atime", "mtime", "ctime", "birthtime"] as const;

/** Converts seconds and the remainder separately, because a double cannot hold the nanoseconds of a date. */
function toMilliseconds(ns: bigint): number {
  return Number(ns / NANOSECONDS_PER_SECOND) * 1e3 + Number(ns % NANOSECONDS_PER_SECOND) / 1e6;
}

function detailFields(details: FileDetails, isBig: boolean): [name: string, value: unknown][] {
  const counts = COUNTS.map((name): [string, unknown] => [name, isBig ? BigInt(details[name]) : Number(details[name])]);
  const times = TIMES.flatMap((name): [string, unknown][] => {
    const ns = BigInt(details[`${name}Ns`]);
    const ms = isBig ? ns / NANOSECONDS_PER_MS : toMilliseconds(ns);
    const exact: [string, unknown][] = isBig ? [[`${name}Ns`, ns]] : [];
    return [[name, new Date(Math.round(Number(ms)))], [`${name}Ms`, ms], ...exact];
  });
  return [...counts, ...times];
}

/**
 * A field that this node does not report. Reading it is unsupported: an invented `dev` would be taken for real, and two
 * undefined ones would compare as equal.
 */
function unknownField(name: string): PropertyDescriptor {
  return { get: unavailable(`The field ${name} of fs.Stats on this node`, "Upgrade Systole on it.") };
}

export class Stats extends Typed {
  readonly size: number | bigint;
  readonly mode: number | bigint;
  uid: number | bigint;
  gid: number | bigint;
  readonly mtimeMs: number | bigint;
  readonly mtime: Date;

  constructor(status: FileStatus, isBig = false) {
    super(status.type);
    const convert = isBig ? BigInt : Number;
    this.size = convert(status.sizeBytes);
    this.mode = convert(TYPE_BITS[status.type] | status.mode);
    this.uid = convert(status.uid);
    this.gid = convert(status.gid);
    this.mtimeMs = isBig ? BigInt(Math.floor(status.modifiedAtMs)) : status.modifiedAtMs;
    this.mtime = new Date(status.modifiedAtMs);

    if (status.details !== undefined) Object.assign(this, Object.fromEntries(detailFields(status.details, isBig)));
    for (const name of [...COUNTS, ...TIMES.flatMap((time) => [time, `${time}Ms`, ...(isBig ? [`${time}Ns`] : [])])])
      if (!(name in this)) Object.defineProperty(this, name, unknownField(name));
  }
}

export class Dirent extends Typed {
  readonly name: string;
  readonly parentPath: string;
  /** The older name of `parentPath`. */
  readonly path: string;

  constructor(name: string, type: FileType, parentPath: string) {
    super(type);
    this.name = name;
    this.parentPath = parentPath;
    this.path = parentPath;
  }
}
