// Finds the parameters that agents declare secret, for redaction in a client.

import type { Element } from "../../kernel/cib/element.ts";
import { isResource } from "../../model/cib/resources.ts";
import { KINDS, SANDBOXED_KINDS } from "../../model/plugin-kinds.ts";
import { isShared, parameterNames } from "../../model/secrets.ts";
import type { Connection } from "../connection.ts";
import { ignoring } from "../errors.ts";
import { findPlugin } from "../plugins/catalogue.ts";
import { agentsBelow, knownAgents } from "./known-agents.ts";

/**
 * The names of the secret parameters of the resources, templates and alerts in these trees. If a plugin cannot be
 * queried, all parameters that are set for it count as secret, unless `isDeclaredOnly` is set.
 */
export async function secretNames(
  connection: Connection,
  trees: readonly Element[],
  { isDeclaredOnly = false } = {},
): Promise<ReadonlySet<string>> {
  const users = trees.flatMap((tree) => usersBelow(tree));
  const agents = await knownAgents(
    connection,
    users.flatMap(({ user }) => agentsBelow(user)),
  );
  const names = new Set<string>();
  for (const { user, outermost } of users) {
    const sink = KINDS.alert.usedBy(user);
    const declared = sink === undefined ? agents(user.attributes).parameters : await sinkParameters(connection, sink);
    for (const { name, type } of declared ?? []) if (type === "secret") names.add(name);
    if (declared !== undefined || isDeclaredOnly) continue;

    // Only a plugin could have declared secrets, so skip other agents.
    if (SANDBOXED_KINDS.every((kind) => KINDS[kind].usedBy(user) === undefined)) continue;
    for (const name of (isShared(user) ? trees : [outermost]).flatMap(parameterNames)) names.add(name);
  }
  return names;
}

async function sinkParameters(connection: Connection, name: string) {
  const sink = await findPlugin(connection, name, "alert").catch(ignoring("not-found", "plugin-approval"));
  return sink?.problem === undefined ? sink?.parameters : undefined;
}

/** The elements that use an agent. `outermost` is the group or clone around each, whose parameters it inherits. */
function usersBelow(user: Element, above?: Element): { user: Element; outermost: Element }[] {
  if (["primitive", "template", "alert"].includes(user.name)) return [{ user, outermost: above ?? user }];
  return user.children.flatMap((child) => usersBelow(child, above ?? (isResource(user) ? user : undefined)));
}
