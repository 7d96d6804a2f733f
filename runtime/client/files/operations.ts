// Sets, reads, lists and deletes the files that resources own.

import { deleteFileEdits, fileEdits } from "../../model/edits/files.ts";
import { primitiveOf } from "../../model/edits/update.ts";
import { ownedFiles, type ResourceFile } from "../../model/files/configured.ts";
import { bytesOf } from "../../model/files/parameters.ts";
import { refusedFiles } from "../../model/files/rules.ts";
import { didYouMean } from "../../model/nearest.ts";
import { orThrow, refused } from "../../os/errors.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import type { Check } from "../change/types.ts";
import { queryCib, type Session } from "../session.ts";
import { describeFiles, type FileInput, type NewFileDefaults, readContent } from "./contents.ts";

const NOT_TAKEN_BACK = "The new files stay in force, unless a service that was running fails with them.";

/** The node checks this too, but a preview does not reach it. */
const checkRules: Check = async (_, after) => {
  const text = refusedFiles(after);
  if (text !== undefined) throw refused("protected", `${text} Nothing was changed.`);
  return [];
};

/**
 * Sets files of a resource in one change. Its agent checks them first, unless `force` is set. If a running service
 * fails with them nevertheless, the cluster takes the change back, and `settled` throws the service's message.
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
  orThrow(primitiveOf(cib, id));
  const { files, contents } = await describeFiles(session, inputs, ownedFiles(cib), defaults);
  return new Change(session, {
    edit: (now) => fileEdits(now, id, files, []),
    check: checkRules,
    contents,
    force,
    goal: () => ({ kind: "settled", mayBeDeferred: true, otherwise: NOT_TAKEN_BACK }),
  });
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
