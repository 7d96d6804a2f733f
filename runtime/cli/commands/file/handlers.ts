// Input and output of `systole file`.

import { existsSync, lstatSync, realpathSync, statSync } from "node:fs";
import { resolve } from "node:path";
import { type FileInput, isHidden, type SourcedFile, tooLarge } from "../../../client/files/contents.ts";
import { deleteFiles, getFile, listFiles, setFiles } from "../../../client/files/operations.ts";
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

/** A file that is taken where it lies keeps its owner and mode. It is private unless everybody may read it. */
async function inPlace(path: string, names: Map<string, Promise<string>>): Promise<FileInput> {
  const content = readSource(path);
  const facts = lstatSync(path);
  if (facts.isSymbolicLink()) {
    const text = `${path} is a link, which a file would replace. Name ${realpathSync(path)}, or write PATH=SOURCE with another PATH.`;
    throw invalidData("bad-value", `${text} Nothing was changed.`);
  }

  const { uid, gid } = facts;
  const lookUp = async () =>
    `${(await requireNameOf("passwd", uid)) ?? uid}:${(await requireNameOf("group", gid)) ?? gid}`;
  const owner = names.get(`${uid}:${gid}`) ?? lookUp();
  names.set(`${uid}:${gid}`, owner);

  const mode = octal(facts.mode);
  return { path, content, owner: await owner, mode, ...(isHidden(mode) && { private: true }) };
}

/** The mode of a pipe says nothing about its content. */
function fromSource(path: string, source: string): SourcedFile {
  const content = readSource(source);
  const facts = statSync(source);
  return { path, content, ...(facts.isFile() && { sourceMode: octal(facts.mode) }) };
}

export async function runSet(io: CliIo, flags: SetFlags, id: string, words: readonly string[]): Promise<void> {
  const names = new Map<string, Promise<string>>();
  const inputs: SourcedFile[] = [];
  for (const word of words) {
    const [, path, source] = (!existsSync(word) && /^([^=]+)=(.+)$/s.exec(word)) || [];
    const input = path && source ? fromSource(path, source) : await inPlace(resolve(word), names);
    inputs.push({ ...input, ...given({ owner: flags.owner, mode: flags.mode, private: flags.private }) });
  }
  await runChange(io, { ...flags, wait: true }, (session) => setFiles(session, id, inputs, flags), {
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
