// Generates the end of each page in docs/reference/agents/ from the agent's manifest: parameters, timeouts and
// permissions.

import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { PLUGIN_KINDS } from "../../runtime/model/plugin-kinds.ts";
import { API_VERSIONS } from "../../runtime/plugin-host/catalogue/api-version.ts";
import { checkManifest, type Manifest } from "../../runtime/plugin-host/catalogue/manifest.ts";
import { describeParameters } from "../../runtime/plugin-host/catalogue/parameters.ts";
import { summarize } from "../../runtime/plugin-host/catalogue/summary.ts";
import { ROOT } from "./pages.ts";

/** Marks the start of the generated part of a page. */
export const BEGIN =
  "<!-- Written by the program from here on. After a change of the agent: npm run golden -- --rewrite -->";

/** All bundled agents, by name. */
export async function readAgents(): Promise<ReadonlyMap<string, Manifest>> {
  const directory = join(ROOT, "plugins/agents");
  const agents = new Map<string, Manifest>();
  for (const entry of readdirSync(directory, { withFileTypes: true })) {
    const file = join(directory, entry.name, ...(entry.isDirectory() ? ["mod.ts"] : []));
    // A directory of shared code.
    if (!existsSync(file)) continue;
    const module: unknown = await import(pathToFileURL(file).href);
    if (typeof module !== "object" || module === null || !("default" in module))
      throw new Error(`${file} has no agent`);
    const manifest = checkManifest(summarize(module.default, PLUGIN_KINDS, API_VERSIONS), file);
    agents.set(manifest.name, manifest);
  }
  return agents;
}

function cell(text: string): string {
  return text.replaceAll("|", "\\|").replaceAll("<", "&lt;");
}

function code(text: string): string {
  return text === "" ? "" : `\`${cell(text)}\``;
}

/** Labels of types, used where the description does not state the type. */
const TYPES: Readonly<Record<string, string>> = {
  duration: "a duration, such as `20s`",
  integer: "an integer",
  boolean: "`true` or `false`",
  words: "a space-separated list",
  secret: "a secret",
};

function parameterTable(manifest: Manifest): string {
  const rows = describeParameters(manifest.parameters).map(({ name, description, type, required, default: preset }) => {
    const kind = TYPES[type] ?? (type.includes("|") ? `one of ${type.split("|").map(code).join(", ")}` : "");
    const what = `${cell(description)}${kind === "" ? "" : ` (${kind})`}`;
    return `| \`${name}\` | ${what} | ${required ? "**required**" : code(preset ?? "")} |`;
  });
  if (rows.length === 0) return "It has no parameters.";
  return ["| parameter | description | default |", "|---|---|---|", ...rows].join("\n");
}

/** Labels of permissions for operators. */
const PERMISSIONS: Readonly<Record<string, string>> = {
  run: "run programs",
  daemon: "start daemons",
  env: "set environment variables",
  user: "run programs as",
  group: "start daemons with the group",
  limits: "set resource limits",
  net: "connect to",
  network: "use the network interfaces",
  unix: "connect to the Unix sockets",
  read: "read files",
  write: "write files",
  attributes: "set and read node attributes",
  processes: "find and kill processes with",
  promotionScore: "set the promotion score",
  cluster: "list the nodes and its other instances",
  record: "use the shared record",
  schedule: "request an earlier monitor",
};

function permissionList({ permissions }: Manifest): string {
  const lines = Object.entries(permissions).flatMap(([kind, patterns]) => {
    const label = PERMISSIONS[kind];
    if (label === undefined) throw new Error(`the permission ${kind} has no label`);
    if (Array.isArray(patterns) && patterns.length === 0) return [];
    return Array.isArray(patterns) ? [`${label}:`, ...patterns.map((pattern) => `  ${String(pattern)}`)] : [label];
  });
  if (lines.length === 0) return "It needs none.";
  return `The agent [may only](../permissions.md#patterns):\n\n\`\`\`text\n${lines.join("\n")}\n\`\`\``;
}

function reloadableText({ reloadable = [], parameters }: Manifest): string[] {
  if (reloadable.length === 0) return [];
  const isAll = reloadable.length === Object.keys(parameters.properties).length;
  const names = isAll ? "all of them" : reloadable.map(code).join(", ");
  return [`These change [without a restart](../../operate/restarts.md#changed-parameters): ${names}.`];
}

function timeoutText({ timeouts }: Manifest): string {
  const words = Object.entries(timeouts ?? {}).map(([operation, time]) => `\`${operation}\` ${time}`);
  return `Recommended timeouts: ${words.join(", ")}.`;
}

/** The generated part of the agent's page. */
export function agentReference(manifest: Manifest): string {
  return [
    BEGIN,
    "## Parameters",
    parameterTable(manifest),
    ...reloadableText(manifest),
    timeoutText(manifest),
    "## Permissions",
    `${permissionList(manifest)}\n`,
  ].join("\n\n");
}
