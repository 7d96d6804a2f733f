// The directory in which the host keeps the output of resources: names its files, remembers those that operators have
// chosen, and deletes those that have expired.
//
// The output of an instance goes to a "managed" file in this directory, or to a "named" file if the operator has set
// `logFile`. `ownFacts` is a synchronous stat, which is undefined for a missing file (os/files/resource-files.ts).

import { constants } from "node:fs";
import { dirname, join } from "node:path";
import * as Type from "typebox";
import { Check } from "typebox/schema";
import { baseId } from "../../model/cib/resources.ts";
import { tryParseJson } from "../../model/values/text.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { epochMs } from "../../os/clock.ts";
import { unlessAborted } from "../../os/deadline.ts";
import { fileCall, ownFacts, visibleFacts } from "../../os/files/resource-files.ts";
import {
  appendText,
  closeOutput,
  ignoreSystemError,
  type LogFile,
  MAX_MANAGED_BYTES,
  type Output,
  openOutput,
  truncateOutput,
} from "./daemon-output.ts";
import { instanceFileName } from "./instance-file.ts";

/** How long unused output is kept: long enough to find out why a resource failed before it was deleted. */
const EXPIRY_MS = 7 * 24 * 60 * 60_000;
const SUFFIX = ".log";
/**
 * The suffix of a marker beside a log file that an operator has named in this directory. Such a file is never deleted.
 */
const KEEP_SUFFIX = ".keep";
/**
 * The suffix of a pointer file, which says where the output is if the last start had a `logFile`. Unlike the daemon's
 * record, it outlasts a stop.
 */
const POINTER_SUFFIX = ".named";
const MAX_POINTER_BYTES = 32_768;
/** The suffix of a file that says whose output it is. It has the time at which that resource got its id. */
const OWNER_SUFFIX = ".created";
const MAX_OWNER_BYTES = 32;
const OVERWRITING = constants.O_CREAT | constants.O_TRUNC | constants.O_NOFOLLOW;

const pointerSchema = Type.Object({ path: Type.String(), file: Type.String() });

export function managedOutput(directory: string, instance: string): string {
  return join(directory, `${instanceFileName(instance)}${SUFFIX}`);
}

function pointerOf(directory: string, instance: string): string {
  return join(directory, `${instanceFileName(instance)}${POINTER_SUFFIX}`);
}

function ownerFileOf(directory: string, instance: string): string {
  return join(directory, `${instanceFileName(instance)}${OWNER_SUFFIX}`);
}

/** Whether the output under this name is that of the resource which was created at this time. */
export async function ownsOutput(directory: string, instance: string, createdEpochMs: number): Promise<boolean> {
  const path = ownerFileOf(directory, instance);
  const content = ownFacts(path) && (await fileCall("readHead", path, MAX_OWNER_BYTES).catch(ignoreSystemError));
  return content?.bytes.toString() === `${createdEpochMs}`;
}

/** Gives the name to the resource which was created at this time, and deletes the output of a former one. */
export async function claimOutput(directory: string, instance: string, createdEpochMs: number): Promise<void> {
  if (await ownsOutput(directory, instance, createdEpochMs)) return;

  await createDirectory(directory);
  for (const path of [managedOutput(directory, instance), pointerOf(directory, instance)])
    if (ownFacts(path) !== undefined) await fileCall("unlink", path);
  await fileCall("write", ownerFileOf(directory, instance), Buffer.from(`${createdEpochMs}`), OVERWRITING);
}

/** The log file that the host manages. It has the agent's lines, even if the service writes to another file. */
export function managedLogFile(directory: string, instance: string): LogFile {
  return { path: managedOutput(directory, instance), pid: 0, named: false };
}

/** The log file of the last start. If that is the managed file, it may not exist. */
export async function lastLogFile(directory: string, instance: string): Promise<LogFile> {
  const path = pointerOf(directory, instance);
  const content = ownFacts(path) && (await fileCall("readHead", path, MAX_POINTER_BYTES).catch(ignoreSystemError));
  const pointer = content && tryParseJson(content.bytes.toString());

  if (Check(pointerSchema, pointer)) return { path: pointer.path, file: pointer.file, pid: 0, named: true };
  return managedLogFile(directory, instance);
}

/** The numbered instances of a clone that have output here: `db:0`. */
export async function numberedInstances(directory: string, resource: string): Promise<string[]> {
  const entries = await fileCall("list", directory, Number.POSITIVE_INFINITY).catch(() => []);
  const instances = new Set(entries.flatMap(({ name }) => instanceOf(name) ?? []));
  return [...instances].filter((one) => one !== resource && baseId(one) === resource).sort();
}

async function createDirectory(directory: string): Promise<void> {
  // `true`: with its parents.
  if (ownFacts(directory) === undefined) await fileCall("mkdir", directory, 0o700, true);
}

/** Appends to the host's file. Never settles while its file system hangs. */
export async function appendOutput(directory: string, instance: string, text: string): Promise<void> {
  await createDirectory(directory);
  await appendText(managedOutput(directory, instance), text);
}

async function openManaged(directory: string, instance: string): Promise<Output> {
  const path = managedOutput(directory, instance);
  const pointer = pointerOf(directory, instance);
  if (ownFacts(pointer) !== undefined) await fileCall("unlink", pointer).catch(ignoreSystemError);
  // The file may have outgrown its limit: nobody guards it for an exported agent, or while the node is down.
  if ((ownFacts(path)?.size ?? 0) > MAX_MANAGED_BYTES)
    await truncateOutput({ path, pid: 0, named: false }).catch(ignoreSystemError);

  return await openOutput(path, `[Systole started it again at ${new Date(epochMs()).toISOString()}.]`);
}

async function openNamed(directory: string, instance: string, path: string): Promise<Output> {
  if (dirname(path) === (await fileCall("realpath", directory)))
    await fileCall("write", `${path}${KEEP_SUFFIX}`, new Uint8Array(), constants.O_CREAT | constants.O_NOFOLLOW);
  const output = await openOutput(path);

  const pointer = Buffer.from(JSON.stringify({ path, file: output.identity }));
  await fileCall("write", pointerOf(directory, instance), pointer, OVERWRITING).catch(ignoreSystemError);
  return output;
}

/**
 * Opens the file that the operator has `named`, or else the host's. Rejects when the signal aborts, even if the file
 * system hangs.
 */
export async function prepareOutput(
  directory: string,
  instance: string,
  named: string | undefined,
  signal: AbortSignal,
): Promise<{ readonly logFile: string; readonly output: Output }> {
  const logFile = named ?? managedOutput(directory, instance);
  const open = async (): Promise<Output> => {
    await createDirectory(directory);
    return await (named === undefined ? openManaged(directory, instance) : openNamed(directory, instance, named));
  };

  const opening = open();
  try {
    return { logFile, output: await unlessAborted(opening, signal) };
  } catch (error) {
    opening.then(closeOutput, () => undefined);
    throw error;
  }
}

function instanceOf(name: string): string | undefined {
  const suffix = [SUFFIX, POINTER_SUFFIX, OWNER_SUFFIX].find((one) => name.endsWith(one));
  return tryOrUndefined(() => suffix && decodeURIComponent(name.slice(0, -suffix.length)));
}

/**
 * Deletes the files that nobody has written for a week, unless their instance is in use. What fails is left for the
 * next time.
 */
export async function expireOutput(directory: string, isInUse: (instance: string) => boolean): Promise<void> {
  const entries = await fileCall("list", directory, Number.POSITIVE_INFINITY).catch(() => []);
  const names = new Set(entries.map(({ name }) => name));

  for (const { name, type } of entries) {
    const instance = instanceOf(name);
    if (type !== "file" || instance === undefined || names.has(`${name}${KEEP_SUFFIX}`)) continue;
    // Output without its owner would be hidden, so the owner goes last.
    const hasOutput = [SUFFIX, POINTER_SUFFIX].some((suffix) => names.has(`${instanceFileName(instance)}${suffix}`));
    if (name.endsWith(OWNER_SUFFIX) && hasOutput) continue;

    const path = join(directory, name);
    const facts = await visibleFacts(path).catch(() => undefined);
    if (facts !== undefined && epochMs() - facts.mtimeMs > EXPIRY_MS && !isInUse(instance))
      await fileCall("unlink", path).catch(() => undefined);
  }
}
