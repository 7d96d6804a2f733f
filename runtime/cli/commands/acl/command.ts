// Defines `systole acl`: who may operate which resources.

import type { Command } from "commander";
import type { CliIo } from "../../io.ts";
import { commandGroup, nodeVerb, planVerb } from "../../options.ts";
import type { ChangeOptions, SessionOptions } from "../../session.ts";

export function aclCommand(io: CliIo): Command {
  const handlers = () => import("./handlers.ts");
  return commandGroup("acl", "manage ACLs: who may operate which resources", [
    nodeVerb("list", "show the users and groups with their roles", ["systole acl list"]).action(
      async (options: SessionOptions) => (await handlers()).listAcls(io, options),
    ),
    planVerb("grant", "let a user operate the resources with a tag, and nothing else", ["systole acl grant ann shop"])
      .argument("<user>", "a Unix user, or the holder of a console token")
      .argument("<tag>", "the user may start, stop, restart, move and clean up its resources, and read their logs")
      .action(async (user: string, tag: string, options: ChangeOptions) =>
        (await handlers()).grantTag(io, options, user, tag),
      ),
    planVerb("revoke", "revoke the roles of a user", ["systole acl revoke ann shop"])
      .argument("<user>", "a Unix user, or the holder of a console token")
      .argument("[tag]", "only the role for this tag; without it, all roles")
      .action(async (user: string, tag: string | undefined, options: ChangeOptions) =>
        (await handlers()).revokeRoles(io, options, user, tag),
      ),
  ]);
}
