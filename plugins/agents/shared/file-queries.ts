// Questions about files for which any error of the kernel means "no". An error that says nothing about the file, such
// as a denial, still rejects.

import { type InodeStatus, isAgentError, type StatusOptions, type SystemReads } from "systole/sdk";

const CALLS_AT_A_TIME = 32;
const RANGE_BYTES = 1024 * 1024;
/** Enough for the last lines of a log. */
const TAIL_BYTES = 64 * 1024;

/** For `catch`: the kernel's name of the error. */
export function systemCodeOf(error: unknown): string {
  if (isAgentError(error) && !error.denied && error.systemCode !== undefined) return error.systemCode;
  throw error;
}

/** For `catch`: undefined for an error of the kernel. */
export function ifFailed(error: unknown): undefined {
  systemCodeOf(error);
  return undefined;
}

/** False for an error of the kernel. */
export async function isDone(change: Promise<void>): Promise<boolean> {
  return (await change.then(() => true, ifFailed)) === true;
}

/** Undefined for a file that is missing or cannot be examined. Rejects if `options.timeoutMs` expires. */
export function statusOf(files: SystemReads, path: string, options?: StatusOptions): Promise<InodeStatus | undefined> {
  return files.status(path, options).catch((error: unknown) => {
    if (systemCodeOf(error) === "ETIMEDOUT" && options?.timeoutMs !== undefined) throw error;
    return undefined;
  });
}

/** Maps each path to its result, with a bounded number of calls at a time. */
export async function forEachPath<Result>(
  paths: Iterable<string>,
  query: (path: string) => Promise<Result>,
): Promise<ReadonlyMap<string, Result>> {
  const waiting = [...paths];
  const results: [string, Result][] = [];
  while (waiting.length > 0) {
    const batch = waiting.splice(0, CALLS_AT_A_TIME);
    results.push(
      ...(await Promise.all(batch.map(async (path): Promise<[string, Result]> => [path, await query(path)]))),
    );
  }
  return new Map(results);
}

export async function exists(files: SystemReads, path: string): Promise<boolean> {
  return (await statusOf(files, path)) !== undefined;
}

export async function isDirectory(files: SystemReads, path: string): Promise<boolean> {
  return (await statusOf(files, path))?.type === "directory";
}

export async function isAccessible(files: SystemReads, path: string, access: "read" | "write"): Promise<boolean> {
  return (await files.canAccess(path, access).catch(ifFailed)) === true;
}

/** Device and inode. */
export async function identityOf(files: SystemReads, path: string): Promise<string | undefined> {
  const status = await statusOf(files, path);
  return status && `${status.device} ${status.inode}`;
}

export async function isSameFile(files: SystemReads, path: string, otherPath: string): Promise<boolean> {
  const identity = await identityOf(files, path);
  return identity !== undefined && identity === (await identityOf(files, otherPath));
}

export async function namesIn(files: SystemReads, directory: string): Promise<readonly string[]> {
  return (await files.listNames(directory).catch(ifFailed)) ?? [];
}

export async function bytesAt(files: SystemReads, path: string, position: number, length: number): Promise<Uint8Array> {
  return (await files.readRange(path, { position, length }).catch(ifFailed)) ?? new Uint8Array();
}

export async function hexAt(files: SystemReads, path: string, position: number, length: number): Promise<string> {
  const bytes = await bytesAt(files, path, position, length);
  return Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Up to 1 MiB. */
export async function textOf(files: SystemReads, path: string): Promise<string> {
  return new TextDecoder().decode(await bytesAt(files, path, 0, RANGE_BYTES));
}

export async function lastLines(files: SystemReads, path: string, count: number): Promise<string> {
  const text = new TextDecoder().decode(await bytesAt(files, path, -TAIL_BYTES, TAIL_BYTES));
  return text
    .split(/(?<=\n)/)
    .slice(-count)
    .join("");
}
