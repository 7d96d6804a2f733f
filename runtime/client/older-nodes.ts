// Refuses operations that a node of an older release would accept and then never carry out. (Requests that it does not
// know, such a node refuses itself.) A command meets an older node during an upgrade, between the installation of the
// package and the restart of the local node.

import type { Element } from "../kernel/cib/element.ts";
import { FEATURES } from "../kernel/release.ts";
import type { Diagnostic } from "../model/validate.ts";
import { nodeName, plural } from "../model/values/wording.ts";
import { WATCHDOG } from "../model/watchdog.ts";
import { SystoleError } from "../os/errors.ts";
import type { Connection } from "./connection.ts";
import { queryReport } from "./session.ts";

/** The first level at which a node can stop with the whole cluster, or keep its services running. */
export const STOP_LEVEL = 2;

/** The names of the members with a lower feature level. */
export async function membersBelow(connection: Connection, level: number): Promise<string[]> {
  const { node, nodes, standing } = await queryReport(connection);
  const old = (standing?.view.members ?? [node]).filter(({ featureLevel }) => featureLevel < level);
  return old.map(({ id }) => nodeName(nodes, id));
}

/** @throws SystoleError `node-too-old` if there are such nodes. `what` follows "cannot". */
export function refuseOlderNodes(names: readonly string[], what: string, remedy: string): void {
  if (names.length === 0) return;
  const subject = `${names.join(", ")} ${plural(names.length, "runs", "run")}`;
  const text = `${subject} an older release of Systole, which cannot ${what}. Nothing was changed. ${remedy}`;
  throw new SystoleError("node-too-old", text);
}

/** @throws SystoleError `node-too-old` if a member is below the level. `what` follows "cannot". */
export async function requireUpgraded(connection: Connection, what: string, level: number): Promise<void> {
  refuseOlderNodes(await membersBelow(connection, level), what, "Upgrade all nodes first.");
}

/**
 * An older member gives a plugin a `ctx` without the newer functions. Returns a warning if the operator accepts that.
 * @throws SystoleError `node-too-old` otherwise
 */
export async function checkOlderNodes(
  connection: Connection,
  plugin: { readonly name: string },
  { allowOlderNodes }: { readonly allowOlderNodes?: boolean },
): Promise<string | undefined> {
  const older = await membersBelow(connection, FEATURES.pluginContext);
  if (older.length === 0) return undefined;

  const risk = "A stop that fails there gets the node fenced.";
  if (!allowOlderNodes)
    refuseOlderNodes(older, "run every plugin of this release", `${risk} Finish the upgrade first.`);
  return `Warning: the older release on ${older.join(", ")} may lack what ${plugin.name} uses. ${risk}`;
}

/**
 * Warns of the resources that a node of feature level 1 cannot run. Such a node cannot check a configuration itself,
 * and runs only plugins: no OCF, LSB or systemd resource and no `fence_*` agent.
 */
export function problemsAtLevelOne(each: Element, node: string): Diagnostic[] {
  const { id = "", class: agentClass, provider, type = "" } = each.attributes;
  if (each.name !== "primitive" && each.name !== "template")
    return each.children.flatMap((child) => problemsAtLevelOne(child, node));
  const isPlugin = provider === "systole" || (type.startsWith("systole:") && type !== WATCHDOG);
  if (agentClass === undefined || isPlugin) return [];
  const text = `${node} runs an older release of Systole, which cannot run ${agentClass}:${type}. Upgrade and restart the node first.`;
  const path = `//${each.name}[@id='${id}']`;
  return [{ severity: "warning", code: "agent-unsupported", element: each.name, id, path, text }];
}
