// Keeps a plugin that needs this release out of a cluster that still has nodes of an older one. Such a node loads the plugin and gives it
// a `ctx` without the newer members. A stop that uses one of them fails there, and the node is fenced.

import type { ApiClient } from "../../../client/connection.ts";
import type { PluginDescription } from "../../../plugin-host/catalogue/description.ts";
import { isTree, parseModule, type Tree } from "../../../plugin-host/package/parse-module.ts";
import { membersBelow, refuseOlderNodes } from "../../older-nodes.ts";

/** The first feature level with all of today's `ctx`. */
const LEVEL_OF_STREAMS = 5;

/** What level 4 has. A record of what was released: nothing is ever added. */
const OLD_PERMISSIONS: ReadonlySet<string> = new Set(
  "run daemon env user net read write attributes processes promotionScore cluster corosync".split(" "),
);
const OLD_MODULES: ReadonlySet<string> = new Set(
  "assert assert/strict buffer crypto events path path/posix querystring string_decoder url util".split(" "),
);

/** Members and options that came later, by the permission that gives them. Level 4 lacks the members and ignores the options. */
const NEW_NAMES: Readonly<Record<string, readonly string[]>> = {
  run: ["spawn", "$"],
  read: ["readBytes", "list", "stat"],
  write: [
    "writeBytes",
    "makeDirectory",
    "removeDirectory",
    "rename",
    "chmod",
    "mode",
    "append",
    "exclusive",
    "preserve",
  ],
  net: ["http", "startTls", "end", "local", "remote", "cert", "serverName", "alpn", "verify", "systemCode"],
};

/** Of a monitor's report, which level 4 does not know. */
const OF_REPORTS = ["degraded", "figures"];

type Asking = Pick<PluginDescription, "name" | "permissions">;

/**
 * What to show before the approval while older nodes are members; nothing otherwise.
 * @throws SystoleError `node-too-old` if the plugin seems to need this release, unless the operator allows it.
 */
export async function olderNodesLines(
  client: ApiClient,
  plugin: Asking,
  bytes: Uint8Array,
  { allowOlderNodes }: { readonly allowOlderNodes?: true },
): Promise<string[]> {
  const older = await membersBelow(client, LEVEL_OF_STREAMS);
  if (older.length === 0) return [];
  const needs = newerFeatures(plugin, bytes).join(", ");
  const nodes = older.join(", ");
  if (needs === "")
    return ["", `Note: an older release runs on ${nodes}. No use of a newer feature was found in ${plugin.name}.`];
  if (allowOlderNodes)
    return ["", `Warning: the older release on ${nodes} lacks ${needs}. A stop that fails there gets the node fenced.`];
  const remedy = `A stop that fails there would get the node fenced. Finish the upgrade first. If ${plugin.name} does not need this there, add --allow-older-nodes.`;
  refuseOlderNodes(older, `give ${plugin.name} what it seems to use (${needs})`, remedy);
  return [];
}

/** What a bundle uses that level 4 lacks. It goes by names, so it also finds a `stat` of another object, and misses a computed name. */
export function newerFeatures({ permissions }: Pick<Asking, "permissions">, bytes: Uint8Array): string[] {
  const kinds = Object.keys(permissions);
  const suspect = new Set([...kinds.flatMap((kind) => NEW_NAMES[kind] ?? []), ...OF_REPORTS]);
  const found = new Set(kinds.filter((kind) => !OLD_PERMISSIONS.has(kind)).map((kind) => `permissions.${kind}`));
  const open: Tree[] = [parseModule(Buffer.from(bytes).toString("utf8")).program];
  for (let node = open.pop(); node !== undefined; node = open.pop()) {
    const module = node.type === "ImportDeclaration" ? textOf(node["source"]) : undefined;
    if (module !== undefined && !OLD_MODULES.has(module.replace(/^node:/, ""))) found.add(module);
    for (const name of namesUsedBy(node)) if (suspect.has(name)) found.add(`.${name}`);
    for (const child of Object.values(node).flat()) if (isTree(child)) open.push(child);
  }
  return [...found].sort();
}

/** Members that a node reads, and options that it writes into the arguments of a call. */
function namesUsedBy(node: Tree): string[] {
  if (node.type === "MemberExpression") return nameOf(node, "property");
  if (node.type === "ObjectPattern") return keysOf(node);
  const isOption = (name: string): boolean => OPTIONS.has(name);
  return node.type === "ObjectExpression" && !keysOf(node).includes("summary") ? keysOf(node).filter(isOption) : [];
}

/** Those of NEW_NAMES that are written, not read. A plugin's definition, which has a `summary`, has an `exclusive` of its own. */
const OPTIONS: ReadonlySet<string> = new Set([
  "mode",
  "append",
  "exclusive",
  "preserve",
  "cert",
  "serverName",
  "alpn",
  "verify",
  ...OF_REPORTS,
]);

function keysOf({ properties }: Tree): string[] {
  return (Array.isArray(properties) ? properties : []).filter(isTree).flatMap((one) => nameOf(one, "key"));
}

function nameOf(node: Tree, part: "property" | "key"): string[] {
  const inner = node[part];
  const name =
    node["computed"] !== true && isTree(inner) && inner.type === "Identifier" ? inner["name"] : textOf(inner);
  return typeof name === "string" ? [name] : [];
}

function textOf(literal: unknown): string | undefined {
  return isTree(literal) && typeof literal["value"] === "string" ? literal["value"] : undefined;
}
