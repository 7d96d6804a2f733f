// Output of `systole acl list`.

import * as acls from "../../../client/acls.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";

export async function listAcls(io: CliIo, options: SessionOptions): Promise<void> {
  const found = await withClient(io, options, acls.listAcls);
  if (options.json) return io.out(`${JSON.stringify(found)}\n`);

  const rows = found.entries.map(({ kind, name, tags, roles }) => {
    const rights = [...tags.map((tag) => `operates ${tag}`), ...roles.map((role) => `role ${role}`)];
    return [`${kind} ${name}`, rights.join(", ") || "no role"];
  });
  const table = formatTable(io, rows) || "Nobody has a role.";
  io.out(`${found.isEnforced ? "ACLs are enforced." : "ACLs are not enforced."}\n${table}\n`);
}
