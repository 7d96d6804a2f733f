// `node:fs/promises` over `ctx.fs`. A denial is EACCES and does not fail the call: libraries probe for files that they can do without.

import { Buffer } from "node:buffer";
import { join, relative, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { FileReader, FileWriter } from "../../mod.ts";
import { currentCall } from "../call.ts";
import { systemError, toSystemError, unsupported } from "../errors.ts";
import { constants, Dirent, Stats } from "../files/metadata.ts";
import { homedir } from "./os.ts";

export type PathLike = string | URL | Uint8Array;
type Files = FileReader & FileWriter;
type Mode = number | string;
type Chunk = string | ArrayBufferView;
type Data = Chunk | Iterable<Chunk> | AsyncIterable<Chunk>;

export interface Options {
  readonly encoding?: BufferEncoding | null | undefined;
  readonly flag?: string | undefined;
  readonly mode?: Mode | undefined;
  readonly recursive?: boolean;
  readonly force?: boolean;
  readonly withFileTypes?: boolean;
  readonly signal?: AbortSignal;
}
export type OptionsOrEncoding = Options | BufferEncoding | null | undefined;

/** Libraries ask for 0o666 and 0o777, and count on the usual umask. */
const UMASK = 0o022;

function toPath(path: PathLike): string {
  if (typeof path === "string") return resolve("/", path);
  if (path instanceof URL) return fileURLToPath(path);
  if (path instanceof Uint8Array) return resolve("/", Buffer.from(path).toString());
  throw systemError("ERR_INVALID_ARG_TYPE", `A path must be a string, a Buffer or a URL, not ${typeof path}.`);
}

export function toOptions(options: OptionsOrEncoding): Options {
  return typeof options === "string" ? { encoding: options } : (options ?? {});
}

function toMode(mode: Mode): number {
  return typeof mode === "string" ? Number.parseInt(mode, 8) : mode;
}

function creationMode(mode: Mode | undefined): { readonly mode?: number } {
  return mode === undefined ? {} : { mode: toMode(mode) & ~UMASK };
}

/** Libraries probe the home directory for their settings. A plugin has none, and each probe would be reported as a denial. */
function isAlwaysMissing(path: string): boolean {
  return path === "" || `${path}/`.startsWith(`${homedir()}/`);
}

/** Runs one operation, with errors as Node reports them. An `undefined` result is a missing file. */
async function perform<Result>(
  syscall: string,
  given: PathLike,
  operation: (files: Files, path: string) => Promise<Result | undefined>,
): Promise<Result> {
  // An empty path would resolve to the root directory.
  const path = given === "" ? given : toPath(given);
  let result: Result | undefined;
  try {
    if (!isAlwaysMissing(path)) result = await operation(currentCall("node:fs").context.fs, path);
  } catch (error) {
    throw toSystemError(error, { syscall, path });
  }
  if (result !== undefined) return result;
  throw systemError("ENOENT", `ENOENT: no such file or directory, ${syscall} '${path}'`, { errno: -2, syscall, path });
}

async function change(syscall: string, path: PathLike, operation: (files: Files, path: string) => Promise<void>) {
  await perform(syscall, path, (files, absolute) => operation(files, absolute).then(() => true));
}

export async function readFile(path: PathLike, options?: OptionsOrEncoding): Promise<string | Buffer> {
  const { encoding, signal } = toOptions(options);
  signal?.throwIfAborted();
  const bytes = Buffer.from(await perform("open", path, (files, absolute) => files.readBytes(absolute)));
  return encoding ? bytes.toString(encoding) : bytes;
}

async function toBytes(data: Data, encoding: BufferEncoding): Promise<Buffer> {
  if (typeof data === "string") return Buffer.from(data, encoding);
  if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const chunks: Buffer[] = [];
  for await (const chunk of data) chunks.push(await toBytes(chunk, encoding));
  return Buffer.concat(chunks);
}

export async function writeFile(path: PathLike, data: Data, options?: OptionsOrEncoding): Promise<void> {
  const { encoding, flag = "w", mode, signal } = toOptions(options);
  if (!/^[wa][xs]?\+?$/.test(flag)) throw unsupported(`Writing with the flag ${flag}`, "Use w, wx, a or ax.");
  const bytes = await toBytes(data, encoding ?? "utf8");
  signal?.throwIfAborted();
  const how = { append: flag.startsWith("a"), exclusive: flag.includes("x"), preserve: true, ...creationMode(mode) };
  await change("open", path, (files, absolute) => files.writeBytes(absolute, bytes, how));
}

export function appendFile(path: PathLike, data: Data, options?: OptionsOrEncoding): Promise<void> {
  const given = toOptions(options);
  return writeFile(path, data, { ...given, flag: given.flag ?? "a" });
}

/** Links to directories are not followed. */
async function listEntries(path: PathLike, recursive: boolean): Promise<Dirent[]> {
  const listed = await perform("scandir", path, (files, absolute) => files.list(absolute));
  const entries = listed.map((entry) => new Dirent(entry, toPath(path)));
  for (const directory of recursive ? entries.filter((entry) => entry.isDirectory()) : [])
    entries.push(...(await listEntries(join(directory.parentPath, directory.name), true)));
  return entries;
}

export async function readdir(path: PathLike, options?: OptionsOrEncoding): Promise<string[] | Dirent[]> {
  const { recursive = false, withFileTypes = false } = toOptions(options);
  const entries = await listEntries(path, recursive);
  return withFileTypes
    ? entries
    : entries.map(({ parentPath, name }) => relative(toPath(path), join(parentPath, name)));
}

export async function stat(path: PathLike): Promise<Stats> {
  return new Stats(await perform("stat", path, (files, absolute) => files.stat(absolute)));
}

export async function lstat(path: PathLike): Promise<Stats> {
  return new Stats(await perform("lstat", path, (files, absolute) => files.stat(absolute, { followLinks: false })));
}

/** Whether a write would succeed cannot be known without writing, so W_OK is refused. */
export async function access(path: PathLike, mode = constants.F_OK): Promise<void> {
  if ((mode & constants.W_OK) !== 0) throw unsupported("access with W_OK", "Write, and handle the error.");
  const status = await perform("access", path, (files, absolute) => files.stat(absolute));
  if ((mode & constants.X_OK) !== 0 && (status.mode & 0o111) === 0)
    throw systemError("EACCES", `EACCES: permission denied, access '${toPath(path)}'`, { path: toPath(path) });
}

export async function mkdir(path: PathLike, options?: Options | Mode | null): Promise<void> {
  const { mode, recursive = false }: Options = typeof options === "object" ? (options ?? {}) : { mode: options };
  await change("mkdir", path, (files, absolute) => files.makeDirectory(absolute, { recursive, ...creationMode(mode) }));
}

export async function mkdtemp(prefix: string): Promise<string> {
  const path = prefix + crypto.randomUUID().slice(0, 6);
  await mkdir(path);
  return path;
}

/** A missing file is no error: detecting it would need read permission. */
export function unlink(path: PathLike): Promise<void> {
  return change("unlink", path, (files, absolute) => files.remove(absolute));
}

export function rmdir(path: PathLike, options?: Options): Promise<void> {
  if (options?.recursive === true) return rm(path, options);
  return change("rmdir", path, (files, absolute) => files.removeDirectory(absolute));
}

export async function rm(path: PathLike, options?: Options): Promise<void> {
  if (options?.recursive !== true) return await unlink(path);
  await change("rm", path, async (files, absolute) => {
    const status = await files.stat(absolute, { followLinks: false });
    if (status?.type === "directory") await removeTree(files, absolute);
    else await files.remove(absolute);
  });
}

async function removeTree(files: Files, directory: string): Promise<void> {
  for (const { name, type } of (await files.list(directory)) ?? [])
    await (type === "directory" ? removeTree(files, join(directory, name)) : files.remove(join(directory, name)));
  await files.removeDirectory(directory);
}

export function rename(from: PathLike, to: PathLike): Promise<void> {
  return change("rename", from, (files, absolute) => files.rename(absolute, toPath(to)));
}

export function chmod(path: PathLike, mode: Mode): Promise<void> {
  // The mode of a Stats includes the type of the file.
  return change("chmod", path, (files, absolute) => files.chmod(absolute, toMode(mode) & ~constants.S_IFMT));
}

export async function copyFile(from: PathLike, to: PathLike, flags = 0): Promise<void> {
  const { mode } = await stat(from);
  const flag = (flags & constants.COPYFILE_EXCL) === 0 ? "w" : "wx";
  await writeFile(to, await readFile(from), { mode: mode & 0o777, flag });
}

const refused = (name: string, instead: string) => (): Promise<never> =>
  Promise.reject(unsupported(`${name} of node:fs`, instead));
const byProgram = (name: string, program: string) => refused(name, `Run the program ${program}.`);

export const open = refused("open", "Use readFile, writeFile or appendFile.");
export const opendir = refused("opendir", "Use readdir.");
export const watch = refused("watch", "Read the file in each monitor.");
export const cp = byProgram("cp", "cp");
export const chown = byProgram("chown", "chown");
export const lchown = byProgram("lchown", "chown");
export const link = byProgram("link", "ln");
export const symlink = byProgram("symlink", "ln");
export const readlink = byProgram("readlink", "readlink");
export const realpath = byProgram("realpath", "realpath");
export const statfs = byProgram("statfs", "df");
export const truncate = byProgram("truncate", "truncate");
export const utimes = byProgram("utimes", "touch");
export const lutimes = byProgram("lutimes", "touch");
export { constants };

export default {
  readFile,
  writeFile,
  appendFile,
  readdir,
  stat,
  lstat,
  access,
  mkdir,
  mkdtemp,
  unlink,
  rmdir,
  rm,
  rename,
  chmod,
  copyFile,
  open,
  opendir,
  watch,
  cp,
  chown,
  lchown,
  link,
  symlink,
  readlink,
  realpath,
  statfs,
  truncate,
  utimes,
  lutimes,
  constants,
};
