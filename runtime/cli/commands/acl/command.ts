// Defines `systole acl`: who may operate which resources.

import { commandGroup, readVerb, waitVerb, withIfMissing } from "../../options.ts";

const acls = () => import("../../../client/acls.ts");

export const aclCommand = commandGroup("acl", "manage ACLs: who may operate which resources", [
  readVerb("list", "show the users and groups with their roles", ["systole acl list"]).runs(
    () => import("./handlers.ts"),
    "listAcls",
  ),
  waitVerb("grant", "let a user operate the resources with a tag, and nothing else", ["systole acl grant ann shop"])
    .argument("<user>", "a Unix user, or the holder of a console token")
    .argument("<tag>", "the user may start, stop, restart, move and clean up its resources, and read their logs")
    .configure(withIfMissing)
    .changes(acls, "grantTag"),
  waitVerb("revoke", "revoke the roles of a user", ["systole acl revoke ann shop"])
    .argument("<user>", "a Unix user, or the holder of a console token")
    .argument("[tag]", "only the role for this tag; without it, all roles")
    .changes(acls, "revokeRoles"),
]);
