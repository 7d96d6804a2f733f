// crm_resource: chooses the command, and whether it runs inside the node or as a separate process. The commands
// (resource/) are loaded on demand, so that the node loads only those that it runs.

import { ToolError } from "../exit-codes.ts";
import {
  COMMANDS,
  type Command,
  type Handler,
  MODIFIERS,
  ResourceCall,
  type ResourceOptions,
} from "../resource/call.ts";
import { defineTool, type Placement } from "../tool.ts";

const agents = () => import("../resource/agents.ts");
const attributes = () => import("../resource/attributes.ts");
const cleanup = () => import("../resource/cleanup.ts");
const constraints = () => import("../resource/constraints.ts");
const control = () => import("../resource/control.ts");
const fail = () => import("../resource/fail.ts");
const force = () => import("../resource/force.ts");
const listings = () => import("../resource/listings.ts");
const locations = () => import("../resource/locations.ts");
const queries = () => import("../resource/queries.ts");

const HANDLERS: Readonly<Record<Command, readonly [Placement, () => Promise<Handler>]>> = {
  list: ["node-if-small", async () => (await listings()).list],
  "list-raw": ["node-if-small", async () => (await queries()).listRaw],
  "list-operations": ["node-if-small", async () => (await listings()).operations],
  "list-all-operations": ["node-if-small", async () => (await listings()).operations],
  "list-standards": ["process", async () => (await agents()).standards],
  "list-ocf-providers": ["process", async () => (await agents()).providers],
  "list-agents": ["process", async () => (await agents()).agents],
  "list-ocf-alternatives": ["node", async () => (await agents()).alternatives],
  "show-metadata": ["process", async () => (await agents()).metadata],
  "query-xml": ["node-if-small", async () => (await listings()).queryXml],
  "query-xml-raw": ["node-if-small", async () => (await listings()).queryXml],
  "get-parameter": ["node", async () => (await attributes()).get],
  "set-parameter": ["node-for-agents", async () => (await attributes()).set],
  "delete-parameter": ["node-for-agents", async () => (await attributes()).remove],
  locate: ["node-if-small", async () => (await queries()).locate],
  constraints: ["process", async () => (await constraints()).constraints],
  stack: ["process", async () => (await constraints()).constraints],
  why: ["node-if-small", async () => (await queries()).why],
  validate: ["process", async () => (await force()).validate],
  cleanup: ["process", async () => (await cleanup()).cleanup],
  refresh: ["process", async () => (await cleanup()).refresh],
  move: ["node-for-agents", async () => (await locations()).moveOrBan],
  ban: ["node-for-agents", async () => (await locations()).moveOrBan],
  clear: ["node-for-agents", async () => (await locations()).clear],
  delete: ["process", async () => (await control()).remove],
  fail: ["process", async () => (await fail()).fail],
  restart: ["process", async () => (await control()).restart],
  wait: ["process", async () => (await control()).wait],
  "force-start": ["process", async () => (await force()).start],
  "force-stop": ["process", async () => (await force()).stop],
  "force-check": ["process", async () => (await force()).check],
};

const isCommand = (name: string): name is Command => Object.hasOwn(COMMANDS, name);
const commandOf = (options: ResourceOptions): Command =>
  options.last(...Object.keys(COMMANDS).filter(isCommand)) ?? "list";

function checkUsage(options: ResourceOptions, command: Command): void {
  if (options.has("expired") && command !== "clear") throw new ToolError("usage", "--expired applies only to --clear.");
  if (options.has("class", "provider", "agent", "option") && command !== "validate")
    throw new ToolError("usage", "--class, --agent, --provider and --option apply only to --validate.");
  const takesParameters = command === "validate" || command.startsWith("force-");
  const stray = options.positional.find((arg) => !takesParameters || !/^[^=]+=/.test(arg));
  if (stray !== undefined) throw new ToolError("usage", `Unexpected argument "${stray}".`);
}

export const tool = defineTool({
  summary: "Queries, changes and controls resources, and describes their agents.",
  options: { ...COMMANDS, ...MODIFIERS, help: { aliases: "? h help-all", help: "Show this help" } },
  unsupported: {
    "--force-promote --force-demote":
      "A role that the cluster does not know of can end in two primaries. Use --move --promoted.",
    "--digests": "Change the parameters in the usual way; the cluster then reloads or restarts the resource.",
    "--xml-file -x": "Set CIB_file.",
    "--get-property -G --set-property -S": "Use --query-xml, or cibadmin.",
  },
  positional: true,
  supportsXml: () => true,
  placement: (options) => (options.has("recursive") ? "process" : HANDLERS[commandOf(options)][0]),
  run: async (options, context) => {
    const command = commandOf(options);
    checkUsage(options, command);
    const handler = await HANDLERS[command][1]();
    return (await handler(new ResourceCall(options, context))) ?? "ok";
  },
});
