// Detects plugins that need this release while older nodes are members. Such a node gives the plugin a `ctx` without
// the newer members, so a stop that uses one fails there, and the node is fenced.

import { FEATURES } from "../../kernel/release.ts";
import { isTree, parseModule, systoleCodeTest, type Tree } from "../../plugin-host/bundling.ts";
import type { PluginDescription } from "../../plugin-host/contracts.ts";
import type { Connection } from "../connection.ts";
import { membersBelow, refuseOlderNodes } from "../older-nodes.ts";

const LEVEL_6_CONNECTION_OPTIONS = [
  ...["minVersion", "maxVersion", "ciphers", "ecdhCurve", "sigalgs", "minDHSize", "secureProtocol", "secureOptions"],
  ...["checkServerIdentity", "verifyName", "localAddress", "family"],
];

/** Options that level 5 refuses or ignores, by the permission that they need. */
const LEVEL_6_OPTIONS: Readonly<Record<string, readonly string[]>> = {
  net: LEVEL_6_CONNECTION_OPTIONS,
  unix: LEVEL_6_CONNECTION_OPTIONS,
  write: ["flush", "series"],
  run: ["inheritEnv", "awaitedOutput"],
  shell: ["inheritEnv", "awaitedOutput", "posix"],
};

/** Functions and fields that level 5 lacks, likewise. */
const LEVEL_6_MEMBERS: Readonly<Record<string, readonly string[]>> = {
  write: ["chown", "removeExisting"],
  read: "dev ino nlink rdev blksize blocks atime atimeMs ctime ctimeMs birthtime birthtimeMs".split(" "),
};

/** A text of sdk/standard/dns/request.ts. */
const DNS_MARK = "A query of node:dns";

/** The released feature level 4: never extend these lists. */
const OLD_PERMISSIONS: ReadonlySet<string> = new Set(
  "run daemon env user net read write attributes processes promotionScore cluster corosync".split(" "),
);
const OLD_MODULES: ReadonlySet<string> = new Set(
  "assert assert/strict buffer crypto events path path/posix querystring string_decoder url util".split(" "),
);

/**
 * Newer members and options, by the permission that provides them. Level 4 lacks the members and ignores the options.
 */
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

/** Members of a monitor's report that level 4 ignores. */
const REPORT_MEMBERS = ["degraded", "figures"];

type Manifest = Pick<PluginDescription, "name" | "permissions"> & Partial<Pick<PluginDescription, "parameters">>;

/**
 * Returns a note for the approval if older nodes are members.
 * @throws SystoleError `node-too-old` if the plugin seems to need this release, unless the operator allows it.
 */
export async function checkOlderNodes(
  connection: Connection,
  plugin: Manifest,
  bytes: Uint8Array,
  { allowOlderNodes }: { readonly allowOlderNodes?: boolean },
): Promise<string | undefined> {
  if (plugin.parameters?.some(({ renamedTo, deprecated }) => (renamedTo ?? deprecated) !== undefined)) {
    const what = `load ${plugin.name}, because it has renamed or deprecated parameters`;
    refuseOlderNodes(await membersBelow(connection, FEATURES.pluginLifecycle), what, "Finish the upgrade first.");
  }

  const older = await membersBelow(connection, FEATURES.fullContext);
  if (older.length === 0) return undefined;

  const hasOldest = (await membersBelow(connection, FEATURES.standardApis)).length > 0;
  const features = [...(hasOldest ? newerFeatures(plugin, bytes) : []), ...level6Features(plugin, bytes)];
  const needs = [...new Set(features)].join(", ");
  const nodes = older.join(", ");
  if (needs === "")
    return `Note: an older release runs on ${nodes}. No use of a newer feature was found in ${plugin.name}.`;
  if (allowOlderNodes)
    return `Warning: the older release on ${nodes} lacks ${needs}. A stop that fails there gets the node fenced.`;
  const remedy = `A stop that fails there would get the node fenced. Finish the upgrade first. If ${plugin.name} does not need this there, add --allow-older-nodes.`;
  refuseOlderNodes(older, `give ${plugin.name} what it seems to use (${needs})`, remedy);
  return undefined;
}

/**
 * Lists features in a bundle that level 4 lacks. Matches by name: it also reports `stat` of another object, and misses
 * computed names.
 */
export function newerFeatures({ permissions }: Pick<Manifest, "permissions">, bytes: Uint8Array): string[] {
  const kinds = Object.keys(permissions);
  const suspect = new Set([...kinds.flatMap((kind) => NEW_NAMES[kind] ?? []), ...REPORT_MEMBERS]);
  const found = new Set(kinds.filter((kind) => !OLD_PERMISSIONS.has(kind)).map((kind) => `permissions.${kind}`));
  const pending: Tree[] = [parseModule(Buffer.from(bytes).toString("utf8")).program];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    const module = node.type === "ImportDeclaration" ? textOf(node["source"]) : undefined;
    if (module !== undefined && !OLD_MODULES.has(module.replace(/^node:/, ""))) found.add(module);
    for (const name of namesUsedBy(node)) if (suspect.has(name)) found.add(`.${name}`);
    for (const child of Object.values(node).flat()) if (isTree(child)) pending.push(child);
  }
  return [...found].sort();
}

/**
 * Lists features in a bundle that level 5 lacks. The standard APIs name every option, so only the code of the plugin
 * and its libraries counts.
 */
export function level6Features({ permissions }: Pick<Manifest, "permissions">, bytes: Uint8Array): string[] {
  const kinds = Object.keys(permissions);
  const options = new Set(kinds.flatMap((kind) => LEVEL_6_OPTIONS[kind] ?? []));
  const members = new Set(kinds.flatMap((kind) => LEVEL_6_MEMBERS[kind] ?? []));
  const text = Buffer.from(bytes).toString("utf8");
  const isSystoleCode = systoleCodeTest(text);
  const found = new Set(kinds.includes("legacyTls") ? ["permissions.legacyTls"] : []);
  if (kinds.includes("net") && text.includes(DNS_MARK)) found.add("node:dns");

  const pending: Tree[] = [parseModule(text).program];
  for (let node = pending.pop(); node !== undefined; node = pending.pop()) {
    const isOptions = node.type === "ObjectExpression";
    const names = isOptions ? keysOf(node) : [...namesUsedBy(node), ...calledName(node)];
    const newer = [...names.filter((name) => (isOptions ? options : members).has(name)), ...commandTimeout(node)];
    if (newer.length > 0 && !isSystoleCode(Number(node["start"]))) for (const name of newer) found.add(`.${name}`);
    for (const child of Object.values(node).flat()) if (isTree(child)) pending.push(child);
  }
  return [...found].sort();
}

/** `timeoutMs` is new only as an option of `run`. */
function commandTimeout(node: Tree): string[] {
  const { type, callee, arguments: args } = node;
  if (type !== "CallExpression" || !isTree(callee) || !Array.isArray(args)) return [];

  const isRun = [...calledName(node), ...namesUsedBy(callee)].includes("run");
  const options = isRun ? args.filter(isTree).flatMap(keysOf) : [];
  return options.filter((name) => name === "timeoutMs");
}

/** An imported function. The bundler numbers equal names. */
function calledName({ type, callee }: Tree): string[] {
  const isNamed = type === "CallExpression" && isTree(callee) && callee.type === "Identifier";
  return isNamed ? [String(callee["name"]).replace(/\d+$/, "")] : [];
}

/** Members that a syntax node reads, and options that it passes. */
function namesUsedBy(node: Tree): string[] {
  if (node.type === "MemberExpression") return nameOf(node, "property");
  if (node.type === "ObjectPattern") return keysOf(node);
  const isOption = (name: string): boolean => OPTIONS.has(name);
  return node.type === "ObjectExpression" && !keysOf(node).includes("summary") ? keysOf(node).filter(isOption) : [];
}

/**
 * The NEW_NAMES that are passed as options. A plugin's definition, which has a `summary`, has an `exclusive` of its
 * own.
 */
const OPTIONS: ReadonlySet<string> = new Set([
  "mode",
  "append",
  "exclusive",
  "preserve",
  "cert",
  "serverName",
  "alpn",
  "verify",
  ...REPORT_MEMBERS,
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
