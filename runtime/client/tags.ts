// Lists and edits tags: named sets of resources.

import { addToTag, findTag, removeFromTag, tagsOf } from "../model/edits/tag.ts";
import { orThrow } from "../os/errors.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { queryCib, type Session } from "./session.ts";

export async function listTags(connection: Connection, name?: string) {
  const { cib } = await queryCib(connection);
  if (name !== undefined) orThrow(findTag(cib, name));
  return [...tagsOf(cib)].flatMap(([tag, resources]) => (name === undefined || tag === name ? { tag, resources } : []));
}

export function tagResources(session: Session, tag: string, ids: readonly string[]): Change {
  return new Change(session, { edit: (cib) => addToTag(cib, tag, ids) });
}

/** Without ids, deletes the tag. */
export function untagResources(session: Session, tag: string, ids: readonly string[] = []): Change {
  return new Change(session, { edit: (cib) => removeFromTag(cib, tag, ids) });
}

export const tagOperations = ({ bind, checked, optional, text, texts, someTexts }: Binder) => ({
  list: bind(listTags),
  add: checked(tagResources, "add(tag, ids)", text, texts),
  remove: checked(untagResources, "remove(tag, ids)", text, optional(someTexts)),
});
