// Lists the users of the ACLs, and lets them operate the resources of a tag.

import { isPartialView } from "../model/acl/partial.ts";
import { type AclEntry, aclEntries, grantEdits, revokeEdits } from "../model/acl/tag-role.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { SystoleError } from "../os/errors.ts";
import { momentNow } from "../os/time-zone.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { queryCib, type Session } from "./session.ts";

/** @throws SystoleError `not-allowed` if ACLs hide a part of the CIB, because the list could be incomplete */
export async function listAcls(connection: Connection): Promise<{ isEnforced: boolean; entries: AclEntry[] }> {
  const { cib } = await queryCib(connection);
  if (isPartialView(cib))
    throw new SystoleError(
      "not-allowed",
      "ACLs are enforced, and may hide roles from you. Ask an administrator for the list, or for read access to the whole CIB.",
    );

  return { isEnforced: propertiesOf(cib, momentNow()).aclsEnforced, entries: aclEntries(cib) };
}

export function grantTag(session: Session, user: string, tag: string): Change {
  return new Change(session, { edit: (cib) => grantEdits(cib, user, tag) });
}

/** Without a tag, revokes all roles of the user. */
export function revokeRoles(session: Session, user: string, tag?: string): Change {
  return new Change(session, { edit: (cib) => revokeEdits(cib, user, tag) });
}

export const aclOperations = ({ bind, checked, optional, text }: Binder) => ({
  list: bind(listAcls),
  grant: checked(grantTag, "grant(user, tag)", text, text),
  revoke: checked(revokeRoles, "revoke(user, tag)", text, optional(text)),
});
