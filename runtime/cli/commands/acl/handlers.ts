// Handlers of the acl commands.

import * as acls from "../../../client/acls.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { runChange } from "../../run-change.ts";
import { type ChangeOptions, type SessionOptions, withClient } from "../../session.ts";

export async function listAcls(io: CliIo, options: SessionOptions): Promise<void> {
  const found = await withClient(io, options, acls.listAcls);
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);

  const rows = found.entries.map(({ kind, name, tags, roles }) => {
    const rights = [...tags.map((tag) => `operates ${tag}`), ...roles.map((role) => `role ${role}`)];
    return [span(`${kind} ${name}`), span(rights.join(", ") || "no role")];
  });
  const lines = rows.length === 0 ? ["Nobody has a role."] : columns(rows, "  ", renderOptions(io));
  io.out(`${[found.isEnforced ? "ACLs are enforced." : "ACLs are not enforced.", ...lines].join("\n")}\n`);
}

export async function grantTag(io: CliIo, options: ChangeOptions, user: string, tag: string): Promise<void> {
  await runChange(io, options, (session) => acls.grantTag(session, user, tag));
}

export async function revokeRoles(
  io: CliIo,
  options: ChangeOptions,
  user: string,
  tag: string | undefined,
): Promise<void> {
  await runChange(io, options, (session) => acls.revokeRoles(session, user, tag));
}
