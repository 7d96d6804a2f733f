// `node:fs/promises` over `ctx.fs`.

import { Buffer } from "node:buffer";
import { dirname, join, relative } from "node:path";
import type { WriteOptions } from "../../mod.ts";
import { abortError, systemError, unsupported } from "../errors.ts";
import { constants, Dirent, Stats } from "../files/metadata.ts";
import {
  afterSpellingCheck,
  change,
  codeOf,
  isAlwaysMissing,
  type PathLike,
  perform,
  toPath,
} from "../files/operation.ts";
import { READ_FILE, WRITE_FILE } from "../files/options.ts";
import { rm, rmdir, unlink } from "../files/removal.ts";
import { checkOptions } from "../options.ts";

export type { PathLike };

type Mode = number | string;
type Chunk = string | ArrayBufferView;
type Data = Chunk | Iterable<Chunk> | AsyncIterable<Chunk>;

export interface Options {
  readonly encoding?: BufferEncoding | null | undefined;
  readonly flag?: string | undefined;
  readonly mode?: Mode | undefined;
  readonly recursive?: boolean;
  readonly flush?: boolean | undefined;
  readonly bigint?: boolean;
  readonly withFileTypes?: boolean;
  readonly signal?: AbortSignal | undefined;
}
export type OptionsOrEncoding = Options | BufferEncoding | null | undefined;

/** For the names of files. */
type NameEncoding = BufferEncoding | "buffer";
type NameOptions = Omit<Options, "encoding"> & { readonly encoding?: NameEncoding | null | undefined };

/** Libraries ask for 0o666 and 0o777, and count on the usual umask. */
const UMASK = 0o022;

export function toOptions(options: OptionsOrEncoding): Options {
  return typeof options === "string" ? { encoding: options } : (options ?? {});
}

function toMode(mode: Mode): number {
  return typeof mode === "string" ? Number.parseInt(mode, 8) : mode;
}

function creationMode(mode: Mode | undefined): { readonly mode?: number } {
  return mode === undefined ? {} : { mode: toMode(mode) & ~UMASK };
}

function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw abortError(signal);
}

function encodeName(name: string, options: NameOptions | NameEncoding | null | undefined): string | Buffer {
  const encoding = (typeof options === "string" ? options : options?.encoding) ?? "utf8";
  return encoding === "buffer" ? Buffer.from(name) : Buffer.from(name).toString(encoding);
}

export async function readFile(path: PathLike, options?: OptionsOrEncoding): Promise<string | Buffer> {
  checkOptions("fs.readFile", READ_FILE, options);
  const { encoding, signal } = toOptions(options);
  throwIfAborted(signal);

  const bytes = Buffer.from(await perform("open", path, (files, absolute) => files.readBytes(absolute)));
  throwIfAborted(signal);
  return encoding ? bytes.toString(encoding) : bytes;
}

async function toBytes(data: Data, encoding: BufferEncoding): Promise<Buffer> {
  if (typeof data === "string") return Buffer.from(data, encoding);
  if (ArrayBuffer.isView(data)) return Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  const chunks: Buffer[] = [];
  for await (const chunk of data) chunks.push(await toBytes(chunk, encoding));
  return Buffer.concat(chunks);
}

export function writeFile(path: PathLike, data: Data, options?: OptionsOrEncoding): Promise<void> {
  return writeInSeries({}, path, data, options);
}

/** Like `writeFile`, as one of a series of writes that must go to the same file (see WriteOptions). */
export async function writeInSeries(
  series: Pick<WriteOptions, "series">,
  path: PathLike,
  data: Data,
  options?: OptionsOrEncoding,
): Promise<void> {
  checkOptions("fs.writeFile", WRITE_FILE, options);
  const { encoding, flag = "w", mode, signal, flush } = toOptions(options);
  if (!/^[wa][xs]?\+?$/.test(flag)) throw unsupported(`Writing with the flag ${flag}`, "Use w, wx, a or ax.");
  const bytes = await toBytes(data, encoding ?? "utf8");
  throwIfAborted(signal);

  const isFlushed = flush === true || flag.includes("s");
  const how = { append: flag.startsWith("a"), exclusive: flag.includes("x"), preserve: true, ...creationMode(mode) };
  await change("open", path, (files, absolute) =>
    files.writeBytes(absolute, bytes, { ...how, ...series, ...(isFlushed ? { flush: true } : {}) }),
  );
}

export function appendFile(path: PathLike, data: Data, options?: OptionsOrEncoding): Promise<void> {
  const given = toOptions(options);
  return writeFile(path, data, { ...given, flag: given.flag ?? "a" });
}

/** Links to directories are not followed. */
async function listEntries(path: PathLike, recursive: boolean): Promise<Dirent[]> {
  const listed = await perform("scandir", path, (files, absolute) => files.list(absolute));
  const entries = listed.map(({ name, type }) => new Dirent(name, type, toPath(path)));
  for (const directory of recursive ? entries.filter((entry) => entry.isDirectory()) : [])
    entries.push(...(await listEntries(join(directory.parentPath, directory.name), true)));
  return entries;
}

export async function readdir(path: PathLike, options?: NameOptions | NameEncoding | null): Promise<unknown[]> {
  const { recursive = false, withFileTypes = false }: NameOptions = typeof options === "object" ? { ...options } : {};
  const entries = await listEntries(path, recursive);
  return entries.map((entry) =>
    withFileTypes
      ? Object.assign(entry, { name: encodeName(entry.name, options) })
      : encodeName(relative(toPath(path), join(entry.parentPath, entry.name)), options),
  );
}

export async function stat(path: PathLike, options?: Options): Promise<Stats> {
  return new Stats(await perform("stat", path, (files, absolute) => files.stat(absolute)), options?.bigint);
}

export async function lstat(path: PathLike, options?: Options): Promise<Stats> {
  const status = await perform("lstat", path, (files, absolute) => files.stat(absolute, { followLinks: false }));
  return new Stats(status, options?.bigint);
}

/** Whether a write would succeed cannot be known without writing, so W_OK is refused. */
export async function access(path: PathLike, mode = constants.F_OK): Promise<void> {
  if ((mode & constants.W_OK) !== 0) throw unsupported("access with W_OK", "Write, and handle the error.");
  const status = await perform("access", path, (files, absolute) => files.stat(absolute));
  if ((mode & constants.X_OK) !== 0 && (status.mode & 0o111) === 0)
    throw systemError("EACCES", `EACCES: permission denied, access '${toPath(path)}'`, {
      syscall: "access",
      path: toPath(path),
    });
}

/** With `recursive`, resolves with the first directory that it has made. */
export async function mkdir(path: PathLike, options?: Options | Mode | null): Promise<string | undefined> {
  const { mode, recursive = false }: Options = typeof options === "object" ? (options ?? {}) : { mode: options };
  const make = (mayExist: boolean): Promise<void> =>
    change("mkdir", path, (files, absolute) =>
      files.makeDirectory(absolute, { recursive: mayExist, ...creationMode(mode) }),
    );

  try {
    await make(false);
    return recursive ? toPath(path) : undefined;
  } catch (error) {
    const isMissing = codeOf(error) === "ENOENT" && path !== "" && !isAlwaysMissing(toPath(path));
    if (!recursive || (!isMissing && codeOf(error) !== "EEXIST")) throw error;

    const first = isMissing ? await mkdir(dirname(toPath(path)), { mode, recursive }) : undefined;
    await make(true);
    return isMissing ? (first ?? toPath(path)) : undefined;
  }
}

export async function mkdtemp(prefix: string, options?: NameOptions | NameEncoding | null): Promise<string | Buffer> {
  const path = prefix + crypto.randomUUID().slice(0, 6);
  await mkdir(path);
  return encodeName(path, options);
}

export function rename(from: PathLike, to: PathLike): Promise<void> {
  return change(
    "rename",
    from,
    (files, absolute) => afterSpellingCheck(files, "rename", to, () => files.rename(absolute, toPath(to))),
    { dest: `${to}` },
  );
}

/** -1 leaves the owner or the group as it is. */
export function chown(path: PathLike, uid: number, gid: number): Promise<void> {
  if (typeof uid !== "number" || typeof gid !== "number")
    return Promise.reject(systemError("ERR_INVALID_ARG_TYPE", "The uid and the gid must be numbers."));

  const owner = { ...(uid === -1 ? {} : { user: uid }), ...(gid === -1 ? {} : { group: gid }) };
  return change("chown", path, (files, absolute) => files.chown(absolute, owner));
}

export function chmod(path: PathLike, mode: Mode): Promise<void> {
  // The mode of a Stats includes the type of the file.
  return change("chmod", path, (files, absolute) => files.chmod(absolute, toMode(mode) & ~constants.S_IFMT));
}

export async function copyFile(from: PathLike, to: PathLike, flags = 0): Promise<void> {
  if ((flags & constants.COPYFILE_FICLONE_FORCE) !== 0)
    throw unsupported("COPYFILE_FICLONE_FORCE", "Run cp --reflink.");
  const mode = Number((await stat(from)).mode) & 0o777;
  const flag = (flags & constants.COPYFILE_EXCL) === 0 ? "w" : "wx";

  await writeFile(to, await readFile(from), { mode, flag });
  // Node.js also sets the mode of an existing file.
  await chmod(to, mode);
}

const refused = (name: string, instead: string) => (): Promise<never> =>
  Promise.reject(unsupported(`${name} of node:fs`, instead));
const byProgram = (name: string, program: string) => refused(name, `Run the program ${program}.`);

export const open = refused("open", "Use readFile, writeFile or appendFile.");
export const opendir = refused("opendir", "Use readdir.");
export const watch = refused("watch", "Read the file in each monitor.");
export const cp = byProgram("cp", "cp");
export const lchown = byProgram("lchown", "chown");
export const link = byProgram("link", "ln");
export const symlink = byProgram("symlink", "ln");
export const readlink = byProgram("readlink", "readlink");
export const realpath = byProgram("realpath", "realpath");
export const statfs = byProgram("statfs", "df");
export const truncate = byProgram("truncate", "truncate");
export const utimes = byProgram("utimes", "touch");
export const lutimes = byProgram("lutimes", "touch");
export { constants, rm, rmdir, unlink };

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
