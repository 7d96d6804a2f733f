// `Stats`, `Dirent` and the constants of `node:fs`.

import type { DirectoryEntry, FileStatus, FileType } from "../../mod.ts";

/** The values of Linux. */
export const constants = {
  F_OK: 0,
  X_OK: 1,
  W_OK: 2,
  R_OK: 4,
  COPYFILE_EXCL: 1,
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

/** Has only what the host reports: an invented `dev` or `ino` would be taken for real. */
export class Stats extends Typed {
  readonly size: number;
  readonly mode: number;
  uid: number;
  gid: number;
  readonly mtimeMs: number;
  readonly mtime: Date;

  constructor(status: FileStatus) {
    super(status.type);
    this.size = status.sizeBytes;
    this.mode = TYPE_BITS[status.type] | status.mode;
    this.uid = status.uid;
    this.gid = status.gid;
    this.mtimeMs = status.modifiedAtMs;
    this.mtime = new Date(status.modifiedAtMs);
  }
}

export class Dirent extends Typed {
  readonly name: string;
  readonly parentPath: string;
  /** The older name of `parentPath`. */
  readonly path: string;

  constructor({ name, type }: DirectoryEntry, parentPath: string) {
    super(type);
    this.name = name;
    this.parentPath = parentPath;
    this.path = parentPath;
  }
}
