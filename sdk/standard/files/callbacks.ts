// The members of `node:fs`: the functions of node/fs-promises.ts with callbacks, and streams. The synchronous functions
// exist, for libraries to import, and throw.

import { Readable, Writable } from "node:stream";
import { findCall } from "../call.ts";
import { systemError, unavailable, unsupported } from "../errors.ts";
import promises, { type PathLike } from "../node/fs-promises.ts";
import { constants, Dirent, Stats } from "./metadata.ts";
import { createReadStream, createWriteStream } from "./streams.ts";

function withCallback(operation: (...args: never[]) => Promise<unknown>): (...args: unknown[]) => void {
  return (...args) => {
    const callback = args.pop();
    if (typeof callback !== "function")
      throw systemError("ERR_INVALID_ARG_TYPE", "The last argument must be a function.");
    const call = findCall();
    const report = (...outcome: unknown[]): void => {
      if (call === undefined) callback(...outcome);
      else call.guard(() => callback(...outcome));
    };
    Reflect.apply(operation, undefined, args).then((result: unknown) => report(null, result), report);
  };
}

function synchronous(name: string): () => never {
  return unavailable(`${name} of node:fs`, "Use the asynchronous functions of node:fs/promises.");
}

const onDescriptor = withCallback(() => Promise.reject(unsupported("A file descriptor", "Use readFile or writeFile.")));

/**
 * `fs.exists`. Any error but a missing file, such as a denial, fails the call: the callback cannot take an error, and
 * false would be wrong.
 */
export function exists(path: PathLike, callback: (exists: boolean) => void): void {
  access(path, (error: (Error & { code?: unknown }) | null) => {
    if (error !== null && error.code !== "ENOENT" && error.code !== "ENOTDIR") throw error;
    callback(error === null);
  });
}

export function watch(): never {
  throw unsupported("Watching files", "Read the file in each monitor.");
}

export const readFile = withCallback(promises.readFile);
export const writeFile = withCallback(promises.writeFile);
export const appendFile = withCallback(promises.appendFile);
export const readdir = withCallback(promises.readdir);
export const stat = withCallback(promises.stat);
export const lstat = withCallback(promises.lstat);
export const access = withCallback(promises.access);
export const mkdir = withCallback(promises.mkdir);
export const mkdtemp = withCallback(promises.mkdtemp);
export const unlink = withCallback(promises.unlink);
export const rmdir = withCallback(promises.rmdir);
export const rm = withCallback(promises.rm);
export const rename = withCallback(promises.rename);
export const chmod = withCallback(promises.chmod);
export const copyFile = withCallback(promises.copyFile);
export const open = withCallback(promises.open);
export const opendir = withCallback(promises.opendir);
export const cp = withCallback(promises.cp);
export const chown = withCallback(promises.chown);
export const lchown = withCallback(promises.lchown);
export const link = withCallback(promises.link);
export const symlink = withCallback(promises.symlink);
export const readlink = withCallback(promises.readlink);
export const statfs = withCallback(promises.statfs);
export const truncate = withCallback(promises.truncate);
export const utimes = withCallback(promises.utimes);
export const lutimes = withCallback(promises.lutimes);
export const realpath = Object.assign(withCallback(promises.realpath), { native: withCallback(promises.realpath) });
export const close = onDescriptor;
export const read = onDescriptor;
export const readv = onDescriptor;
export const write = onDescriptor;
export const writev = onDescriptor;
export const fstat = onDescriptor;
export const fsync = onDescriptor;
export const fdatasync = onDescriptor;
export const ftruncate = onDescriptor;
export const fchmod = onDescriptor;
export const fchown = onDescriptor;
export const futimes = onDescriptor;
export const watchFile = watch;
export const unwatchFile = watch;

export const readFileSync = synchronous("readFileSync");
export const writeFileSync = synchronous("writeFileSync");
export const appendFileSync = synchronous("appendFileSync");
export const readdirSync = synchronous("readdirSync");
export const statSync = synchronous("statSync");
export const lstatSync = synchronous("lstatSync");
export const accessSync = synchronous("accessSync");
export const mkdirSync = synchronous("mkdirSync");
export const mkdtempSync = synchronous("mkdtempSync");
export const unlinkSync = synchronous("unlinkSync");
export const rmdirSync = synchronous("rmdirSync");
export const rmSync = synchronous("rmSync");
export const renameSync = synchronous("renameSync");
export const chmodSync = synchronous("chmodSync");
export const copyFileSync = synchronous("copyFileSync");
export const openSync = synchronous("openSync");
export const opendirSync = synchronous("opendirSync");
export const cpSync = synchronous("cpSync");
export const chownSync = synchronous("chownSync");
export const lchownSync = synchronous("lchownSync");
export const linkSync = synchronous("linkSync");
export const symlinkSync = synchronous("symlinkSync");
export const readlinkSync = synchronous("readlinkSync");
export const statfsSync = synchronous("statfsSync");
export const truncateSync = synchronous("truncateSync");
export const utimesSync = synchronous("utimesSync");
export const lutimesSync = synchronous("lutimesSync");
export const realpathSync = synchronous("realpathSync");
export const existsSync = synchronous("existsSync");
export const closeSync = synchronous("closeSync");
export const readSync = synchronous("readSync");
export const readvSync = synchronous("readvSync");
export const writeSync = synchronous("writeSync");
export const writevSync = synchronous("writevSync");
export const fstatSync = synchronous("fstatSync");
export const fsyncSync = synchronous("fsyncSync");
export const fdatasyncSync = synchronous("fdatasyncSync");
export const ftruncateSync = synchronous("ftruncateSync");
export const fchmodSync = synchronous("fchmodSync");
export const fchownSync = synchronous("fchownSync");
export const futimesSync = synchronous("futimesSync");

export const { F_OK, R_OK, W_OK, X_OK } = constants;
export {
  constants,
  createReadStream,
  createWriteStream,
  Dirent,
  promises,
  Readable as ReadStream,
  Stats,
  Writable as WriteStream,
};
