// Returns the OCF metadata of an agent. An installed agent prints its metadata itself. For plugins and system services,
// the metadata is generated.

import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { isAgentError } from "../../../sdk/errors.ts";
import { serviceNameProblem } from "../../model/agent-names.ts";
import { errorText } from "../../os/errors.ts";
import { FENCE_DIRECTORIES } from "../../os/paths.ts";
import {
  fenceMetadataText,
  mayBeFenceAgent,
  OcfAgents,
  ocfMetadataText,
  SYSTEM_PATHS,
} from "../../plugin-host/installed-agents.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { deviceName, pluginOfDevice } from "./device-names.ts";
import { OWN_PROVIDER, ocfDirectories, unitFile } from "./lists.ts";
import { type AgentInfo, metadataXml, type ParameterInfo } from "./metadata-xml.ts";
import { describedByNode, findPlugin, optionalSession, type Plugin } from "./plugins.ts";

const DEFAULT_TIMEOUT = "20s";

/**
 * `name` is, for example, `ocf:heartbeat:IPaddr2`, `systemd:postfix` or `stonith:systole/ipmi`.
 * @throws ToolError if there is no such agent
 */
export async function agentMetadata(name: string, context: ToolContext): Promise<string> {
  const [, provider, ocfType] = /^ocf:([^:]+):([^:]+)$/.exec(name) ?? [];
  const [, standard, type] = /^(?!ocf:)([^:]+):(.+)$/.exec(name) ?? [];
  let reason = "No such device or address";
  try {
    let text: string | undefined;
    if (provider !== undefined && ocfType !== undefined) text = await ocfMetadata(provider, ocfType, context);
    else if (standard === undefined || type === undefined)
      throw new ToolError("noSuchObject", `'${name}' does not name an agent. Write CLASS[:PROVIDER]:AGENT.`);
    else text = standard === "stonith" ? await deviceMetadata(type, context) : serviceMetadata(standard, type);
    if (text?.includes("<resource-agent")) return text;
  } catch (error) {
    if (!isAgentError(error)) throw error;
    reason += ` (${errorText(error)})`;
  }
  throw new ToolError("noSuchObject", `Metadata query for ${name} failed: ${reason}`);
}

/**
 * The directories in which to look for an OCF agent. If the usual directories lack the agent, this asks the node, whose
 * configuration may name others.
 */
export async function directoriesFor(provider: string, type: string, context: ToolContext): Promise<readonly string[]> {
  const usual = ocfDirectories(context);
  if (usual.some((directory) => existsSync(join(directory, provider, type)))) return usual;
  const file = await fileOnNode(`ocf:${provider}:${type}`, context);
  return file === undefined ? usual : [dirname(dirname(file))];
}

async function fileOnNode(reference: string, context: ToolContext): Promise<string | undefined> {
  const session = await optionalSession(context);
  return session && (await describedByNode(session, reference))?.file;
}

async function ocfMetadata(provider: string, type: string, context: ToolContext): Promise<string | undefined> {
  if (provider === OWN_PROVIDER) {
    const plugin = await findPlugin("resource-agent", type, context);
    return plugin && pluginMetadata(type, plugin, agentActions(plugin));
  }
  const agents = new OcfAgents(await directoriesFor(provider, type, context), {});
  return ocfMetadataText(await agents.find(`ocf:${provider}:${type}`, { provider, type }), {});
}

async function deviceMetadata(type: string, context: ToolContext): Promise<string | undefined> {
  const name = pluginOfDevice(type);
  if (name !== undefined) {
    const plugin = await findPlugin("fence-device", name, context);
    return plugin && pluginMetadata(deviceName(name), plugin, deviceActions(plugin));
  }
  if (!mayBeFenceAgent(type)) return undefined;
  const path =
    FENCE_DIRECTORIES.map((directory) => join(directory, type)).find((file) => existsSync(file)) ??
    (await fileOnNode(type, context));
  if (path === undefined) return undefined;
  const text = await fenceMetadataText(type, path, {});
  // Add start and stop, which the cluster performs without the agent. crmsh refuses operations that the metadata lacks.
  const missing = ["stop", "start"].filter((action) => !text.includes(`<action name="${action}"`));
  const added = missing.map((action) => `\t<action name="${action}" timeout="${DEFAULT_TIMEOUT}"/>\n`);
  return text.replace("</actions>", `${added.join("")}</actions>`);
}

function pluginMetadata(name: string, { summary, parameters }: Plugin, actions: AgentInfo["actions"]): string {
  const described = parameters.map((parameter) => ({
    ...parameter,
    type: parameterType(parameter.type),
    required: parameter.required && parameter.default === undefined,
  }));
  return metadataXml({ name, summary, parameters: described, actions });
}

function parameterType(type: string): ParameterInfo["type"] {
  if (type.includes("|")) return type.split("|");
  if (type === "duration") return "time";
  return type === "integer" || type === "boolean" ? type : "string";
}

/** The actions in the metadata of a plugin. pcs configures operations from them when it creates a resource. */
function agentActions({ verbs, timeouts }: Plugin): AgentInfo["actions"] {
  const action = (name: string, verb = name) => ({ name, timeout: timeouts[verb] ?? DEFAULT_TIMEOUT });
  const optional = {
    // A monitor without a role does not cover the promoted one, and needs another interval.
    promote: [{ ...action("monitor"), interval: "9s", role: "Promoted" }, action("promote"), action("demote")],
    migration: [action("migrate_to", "migrate"), action("migrate_from", "migrate")],
    notify: [action("notify")],
    reload: [action("reload-agent", "reload")],
  };
  return [
    action("start"),
    action("stop"),
    { ...action("monitor"), interval: "10s" },
    ...Object.entries(optional).flatMap(([verb, actions]) => (verbs.includes(verb) ? actions : [])),
    action("meta-data"),
    action("validate-all"),
  ];
}

function deviceActions({ timeouts }: Plugin): AgentInfo["actions"] {
  return [
    ...["on", "off", "reboot", "status", "metadata"].map((name) => ({ name })),
    { name: "monitor", timeout: timeouts["check"] ?? timeouts["power"] },
    ...["stop", "start"].map((name) => ({ name, timeout: DEFAULT_TIMEOUT })),
  ];
}

/** The timeouts and intervals that Pacemaker advises, so that pcs configures the same operations. */
const SERVICES = {
  systemd: { timeout: "100", interval: "60", summary: /^Description=(.*)$/m },
  lsb: { timeout: "15", interval: "15", summary: /^# *Short-Description:(.*)$/m },
} as const;

function serviceMetadata(standard: string, type: string): string | undefined {
  if (serviceNameProblem({ class: standard, type }) !== undefined) return undefined;
  const hasSystemd = existsSync(SYSTEM_PATHS.runtimeDirectory);
  const kind = standard === "service" ? (hasSystemd ? "systemd" : "lsb") : standard;
  if (kind !== "systemd" && kind !== "lsb") return undefined;
  const script = join(SYSTEM_PATHS.initScripts, type);
  // Without a unit file, fall back to the init script: systemd generates a unit for each script.
  const path = (kind === "systemd" ? unitFile(type) : undefined) ?? (kind === "lsb" || hasSystemd ? script : "");
  if (!existsSync(path)) return undefined;
  const { timeout, interval, summary } = SERVICES[kind];
  return metadataXml({
    name: type,
    summary: summary.exec(readIfAllowed(path))?.[1]?.trim() || type,
    parameters: [],
    actions: [
      ...["start", "stop", "status"].map((name) => ({ name, timeout })),
      { name: "monitor", timeout, interval },
      { name: "meta-data", timeout: "5" },
    ],
  });
}

function readIfAllowed(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    return "";
  }
}
