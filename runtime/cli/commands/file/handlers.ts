// Input and output of `systole file`.

import { existsSync, lstatSync, realpathSync, type Stats, statSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { type FileInput, isHidden, tooLarge } from "../../../client/files/contents.ts";
import { deleteFiles, getFile, listFiles, setFilesWithDefaults } from "../../../client/files/operations.ts";
import { given } from "../../../kernel/objects.ts";
import { MAX_FILE_BYTES } from "../../../model/files/parameters.ts";
import { readFileBounded, TooLargeError } from "../../../os/bounded-read.ts";
import { errorText, invalidData, systemCode } from "../../../os/errors.ts";
import { requireNameOf } from "../../../os/system-names.ts";
import type { CliIo } from "../../io.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export interface SetFlags extends ChangeOptions, Pick<FileInput, "owner" | "mode" | "private"> {
  readonly force?: true;
}

const OTHERS_MAY_ENTER = 0o001;

const octal = (mode: number) => (mode & 0o777).toString(8).padStart(4, "0");

function readSource(source: string): Buffer {
  try {
    return readFileBounded(source, MAX_FILE_BYTES);
  } catch (error) {
    if (error instanceof TooLargeError) throw tooLarge(source);
    const reason =
      systemCode(error) === "EISDIR"
        ? "is a directory: name its files"
        : `cannot be read (${systemCode(error) || errorText(error)})`;
    throw invalidData("bad-value", `${source} ${reason}. Nothing was changed.`);
  }
}

type Names = Map<string, Promise<string>>;

async function accessOf({ uid, gid, mode }: Stats, names: Names) {
  const lookUp = async () =>
    `${(await requireNameOf("passwd", uid)) ?? uid}:${(await requireNameOf("group", gid)) ?? gid}`;
  const owner = names.get(`${uid}:${gid}`) ?? lookUp();
  names.set(`${uid}:${gid}`, owner);
  return { owner: await owner, mode: octal(mode) };
}

/** The first directory on the way to a file that other users cannot enter. */
function closedDirectory(path: string): string | undefined {
  const parent = dirname(path);
  if (parent === path) return undefined;
  return closedDirectory(parent) ?? ((statSync(parent).mode & OTHERS_MAY_ENTER) === 0 ? parent : undefined);
}

/** A file that is taken where it lies keeps its owner and mode. It is private unless everybody may read it. */
async function inPlace(path: string, flags: SetFlags, names: Names): Promise<FileInput> {
  const content = readSource(path);
  const facts = lstatSync(path);
  const refusal = (text: string) => invalidData("bad-value", `${path} ${text} Nothing was changed.`);
  if (facts.isSymbolicLink())
    throw refusal(`is a link, which a file would replace. Name ${realpathSync(path)}, or use another PATH=SOURCE.`);

  const access = await accessOf(facts, names);
  const directory = isHidden(access.mode) || flags.mode !== undefined ? undefined : closedDirectory(path);
  if (directory !== undefined)
    throw refusal(`is protected only by ${directory}, which another node may lack. Give its mode there with --mode.`);
  return { path, content, ...access, ...(isHidden(access.mode) && { private: true }) };
}

/** The owner and mode of the file that is there already. A source that not everybody may read restricts the mode. */
async function defaultsOf(path: string, source: string, flags: SetFlags, names: Names) {
  const [present, origin] = [flags.host === undefined && existsSync(path) && statSync(path), statSync(source)];
  const access = present ? await accessOf(present, names) : undefined;
  // The mode of a pipe says nothing about its content.
  const isRestricted = origin.isFile() && isHidden(octal(origin.mode)) && !isHidden(access?.mode ?? "");
  return { ...access, ...(isRestricted && { mode: "0600" }) };
}

export async function runSet(io: CliIo, flags: SetFlags, id: string, words: readonly string[]): Promise<void> {
  const names: Names = new Map();
  const inputs: FileInput[] = [];
  const defaults = new Map<string, Pick<FileInput, "owner" | "mode">>();
  for (const word of words) {
    const [, path, named] = (!existsSync(word) && /^([^=]+)=(.+)$/s.exec(word)) || [];
    const source = named === "-" ? "/dev/stdin" : named;
    const input = path && source ? { path, content: readSource(source) } : await inPlace(resolve(word), flags, names);
    if (path && source) defaults.set(path, await defaultsOf(path, source, flags, names));
    inputs.push({ ...input, ...given({ owner: flags.owner, mode: flags.mode, private: flags.private }) });
  }

  const options = { force: flags.force === true, defaults };
  await runChange(io, { ...flags, wait: true }, (session) => setFilesWithDefaults(session, id, inputs, options), {
    lines: ({ warnings, summary, notes, deferred }) => [...warnings, summary, ...notes, ...deferred],
    data: ({ changed, summary, notes, version, warnings, deferred }) => {
      return { changed, summary, notes, version, warnings, deferred };
    },
  });
}

export function runDelete(io: CliIo, flags: ChangeOptions, id: string, paths: readonly string[]): Promise<void> {
  return runChange(io, flags, (session) => deleteFiles(session, id, paths));
}

export async function runGet(io: CliIo, flags: SessionOptions, id: string, path: string): Promise<void> {
  const bytes = await withClient(io, flags, (session) => getFile(session, id, path));
  if (flags.json) printResult(io, flags, { resource: id, path, base64: Buffer.from(bytes).toString("base64") }, "");
  else io.data(bytes);
}

export async function runList(io: CliIo, flags: SessionOptions, id: string | undefined): Promise<void> {
  const files = await withClient(io, flags, (session) => listFiles(session, id));
  const rows = files.map(({ resource, path, owner, mode, size, isPrivate }) => {
    return [resource, path, owner, mode, `${size} bytes${isPrivate ? ", private" : ""}`];
  });
  printResult(io, flags, { files }, formatTable(io, rows) || 'No files. Add one: "systole file set RESOURCE PATH".');
}
