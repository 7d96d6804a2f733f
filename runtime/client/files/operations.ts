// Sets, reads, lists and deletes the files that resources own.

import type { Element } from "../../kernel/cib/element.ts";
import { idOf } from "../../model/cib/elements.ts";
import { deleteFileEdits, fileEdits } from "../../model/edits/files.ts";
import { findStatus } from "../../model/edits/move.ts";
import { primitiveOf } from "../../model/edits/update.ts";
import { changedFiles, ownedFiles, type ResourceFile } from "../../model/files/configured.ts";
import { bytesOf } from "../../model/files/parameters.ts";
import { refusedFiles } from "../../model/files/rules.ts";
import { didYouMean } from "../../model/nearest.ts";
import { clusterStatus } from "../../model/status.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import type { Check, CibPair, WaitOptions } from "../change/types.ts";
import { isActive } from "../resources/state.ts";
import { queryCib, type Session } from "../session.ts";
import { describeFiles, type FileInput, type NewFileDefaults, readContent } from "./contents.ts";

const NOT_TAKEN_BACK = "The resource keeps its new files.";

/** The node checks this too, but a preview does not reach it. */
const checkRules: Check = async (_, after) => {
  const text = refusedFiles(after);
  if (text !== undefined) throw refused("protected", `${text} Nothing was changed.`);
  return [];
};

/**
 * Sets files of a resource in one change. Its agent checks them first, unless `force` is set. If a running service
 * fails with them nevertheless, `settled` takes the change back, and throws the service's message.
 */
export function setFiles(
  session: Session,
  id: string,
  inputs: readonly FileInput[],
  { force = false }: { readonly force?: boolean } = {},
): Promise<Change> {
  return setFilesWithDefaults(session, id, inputs, { force, defaults: new Map() });
}

export async function setFilesWithDefaults(
  session: Session,
  id: string,
  inputs: readonly FileInput[],
  { force, defaults }: { readonly force: boolean; readonly defaults: NewFileDefaults },
): Promise<Change> {
  const { cib } = await queryCib(session);
  const primitive = idOf(orThrow(primitiveOf(cib, id)).element);
  const { files, contents } = await describeFiles(session, inputs, ownedFiles(cib), defaults);
  return new Change(session, {
    edit: (now) => fileEdits(now, id, files, []),
    check: checkRules,
    contents,
    force,
    goal: (before) => ({
      kind: "settled",
      mayBeDeferred: true,
      otherwise: NOT_TAKEN_BACK,
      ...(isRunning(before, id) && { endsAtFailureOf: primitive }),
    }),
    onFailure: (error, change, options) => takeBack(session, id, change, error, options),
  });
}

function isRunning(cib: Element, id: string): boolean {
  const status = findStatus(clusterStatus(cib).resources, id);
  return status !== undefined && isActive(status);
}

/** A service that did not run before keeps its new files: it may only lack further ones. */
async function takeBack(session: Session, id: string, change: CibPair, error: SystoleError, options: WaitOptions) {
  const { before, after } = change;
  if (!isRunning(before, id)) return error;

  const former = new Map(ownedFiles(before).map((file) => [file.path, file]));
  const edit = (now: Element) => {
    // A file that somebody has changed again is theirs.
    const later = new Set(changedFiles(after, now).map(({ path }) => path));
    const paths = changedFiles(before, after).flatMap(({ path }) => (later.has(path) ? [] : path));
    const restored = paths.flatMap((path) => former.get(path) ?? []);
    const added = paths.filter((path) => !former.has(path));
    return fileEdits(now, id, restored, added, true);
  };

  const outcome = await new Change(session, { edit, force: true, goal: () => ({ kind: "running", resources: [id] }) })
    .apply({ reason: "the new files have failed" })
    .then(({ settled }) => settled(options))
    .then(
      (text) => `The change is taken back. ${text}`,
      (second: unknown) => {
        if (!(second instanceof SystoleError)) throw second;
        return `Taking the change back has failed too: ${second.message}`;
      },
    );
  const details = [...error.details.filter((line) => line !== NOT_TAKEN_BACK), outcome];
  return new SystoleError("file-refused", error.message, { details });
}

/** The files stay on the disks. */
export function deleteFiles(session: Session, id: string, paths: readonly string[]): Change {
  return new Change(session, { edit: (cib) => deleteFileEdits(cib, id, paths) });
}

/** The files of one resource, or of all. */
export async function listFiles(session: Session, id?: string): Promise<readonly ResourceFile[]> {
  const { cib } = await queryCib(session);
  const owner = id === undefined ? undefined : orThrow(primitiveOf(cib, id)).element.attributes["id"];
  return ownedFiles(cib).filter(({ resource }) => owner === undefined || resource === owner);
}

/** The cluster records who has read a private file. @throws SystoleError `not-found` */
export async function getFile(session: Session, id: string, path: string): Promise<Uint8Array> {
  const files = await listFiles(session, id);
  const file = files.find((one) => one.path === path);
  if (file === undefined) {
    const hint = didYouMean(
      path,
      files.map((one) => one.path),
    );
    throw refused("not-found", `"${id}" owns no file ${path}.${hint}`);
  }

  const content = await readContent(session, file.digest);
  if (content === undefined) throw refused("not-found", `No member has the content of ${path}. Set it again.`);
  return bytesOf(file, content);
}

export const fileOperations = ({ checked, text, someTexts, textOrUndefined, fileInputs, force }: Binder) => ({
  list: checked(listFiles, "list(id)", textOrUndefined),
  get: checked(getFile, "get(id, path)", text, text),
  set: checked(setFiles, "set(id, files, options)", text, fileInputs, force),
  delete: checked(deleteFiles, "delete(id, paths)", text, someTexts),
});
