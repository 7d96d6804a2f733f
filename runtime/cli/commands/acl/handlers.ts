// Output of `systole acl list`.

import * as acls from "../../../client/acls.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { type SessionOptions, withClient } from "../../session.ts";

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
