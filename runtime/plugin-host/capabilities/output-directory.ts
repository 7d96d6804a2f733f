// The directory in which the host keeps the output of daemons: names its files, and deletes those that have expired.

import { constants } from "node:fs";
import { dirname, join } from "node:path";
import { epochMs } from "../../os/clock.ts";
import { unlessAborted } from "../../os/deadline.ts";
import { fileCall, ownFacts, visibleFacts } from "../../os/files/resource-files.ts";
import { closeOutput, type Output, openOutput } from "./daemon-output.ts";
import { instanceFileName } from "./instance-file.ts";

/** Long enough to find out why a resource failed before it was deleted. */
const EXPIRY_MS = 7 * 24 * 60 * 60_000;
const SUFFIX = ".log";
/** Beside a file in this directory that an operator has named, and that is therefore never deleted. */
const KEEP_SUFFIX = ".keep";

export function managedOutput(directory: string, instance: string): string {
  return join(directory, `${instanceFileName(instance)}${SUFFIX}`);
}

/** Opens the file that the operator has `named`, or else empties the host's. Rejects when the signal aborts, even if the file system hangs. */
export async function prepareOutput(
  directory: string,
  instance: string,
  named: string | undefined,
  signal: AbortSignal,
): Promise<{ readonly logFile: string; readonly output: Output }> {
  const logFile = named ?? managedOutput(directory, instance);
  const open = async (): Promise<Output> => {
    if (ownFacts(directory) === undefined) await fileCall("mkdir", directory, 0o700, true);
    if (named !== undefined && dirname(named) === (await fileCall("realpath", directory)))
      await fileCall("write", `${named}${KEEP_SUFFIX}`, new Uint8Array(), constants.O_CREAT | constants.O_NOFOLLOW);
    return await openOutput(logFile, named === undefined);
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
  try {
    return name.endsWith(SUFFIX) ? decodeURIComponent(name.slice(0, -SUFFIX.length)) : undefined;
  } catch {
    return undefined;
  }
}

/** Deletes the files that nobody has written for a week, unless their instance is in use. What fails is left for the next time. */
export async function expireOutput(directory: string, isInUse: (instance: string) => boolean): Promise<void> {
  const entries = await fileCall("list", directory, Number.POSITIVE_INFINITY).catch(() => []);
  const names = new Set(entries.map(({ name }) => name));

  for (const { name, type } of entries) {
    const instance = instanceOf(name);
    if (type !== "file" || instance === undefined || names.has(`${name}${KEEP_SUFFIX}`)) continue;

    const path = join(directory, name);
    const facts = await visibleFacts(path).catch(() => undefined);
    if (facts !== undefined && epochMs() - facts.mtimeMs > EXPIRY_MS && !isInUse(instance))
      await fileCall("unlink", path).catch(() => undefined);
  }
}
