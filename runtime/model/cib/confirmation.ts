// A no-op edit, which a command sends when it finds nothing to change, so that the coordinator confirms that.
//
// The command has read one node's copy of the CIB, which may lag, or belong to a partition without quorum. The
// coordinator of any release checks quorum and the base version even for an edit without effect, and logs nothing for
// it.

import type { CibEdit } from "../../kernel/messages.ts";

/** No configuration has such an element. */
const ABSENT = "systole-confirmation";

export const CONFIRMATION: readonly CibEdit[] = [
  { edit: "delete", path: [{ name: "configuration" }, { name: ABSENT }] },
];

export function isConfirmation(edits: readonly CibEdit[]): boolean {
  const [edit] = edits;
  return edits.length === 1 && edit?.edit === "delete" && edit.path[1]?.name === ABSENT;
}
