// crmadmin: the coordinator, the state of a node's controller, and the list of nodes.

import { type Element, element } from "../../kernel/cib/element.ts";
import { memberOnlyText } from "../../model/cib/member-only.ts";
import { remoteNodes } from "../../model/cib/remote-nodes.ts";
import { configuredNodes } from "../../model/cib/sections.ts";
import { parseIntervalMs } from "../../model/values/duration.ts";
import { formatInstant } from "../../model/values/iso8601.ts";
import { withDeadline } from "../../os/deadline.ts";
import { controllerState } from "../attributes/controller-state.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { defineTool } from "../tool.ts";

/** Pacemaker's default. */
const DEFAULT_TIMEOUT_MS = 30_000;
const COMMANDS = ["dc_lookup", "status", "nodes", "pacemakerd"] as const;
const NODE_TYPES = ["all", "cluster", "guest", "remote"];

/** One result in each output format. */
interface Answer {
  readonly text: readonly string[];
  readonly quiet: readonly string[];
  readonly xml: Element;
}

export const tool = defineTool({
  summary: "Shows the coordinator (Pacemaker's DC), whether the cluster has settled, and the nodes.",
  options: {
    dc_lookup: { aliases: "D", help: "Show the coordinator" },
    status: { aliases: "S", value: "NODE", help: "Show the state of the node; S_IDLE is a coordinator without work" },
    nodes: { aliases: "N", value: "TYPES", optional: true, help: `List the nodes: ${NODE_TYPES.join(", ")}` },
    pacemakerd: { aliases: "P", help: "Show that this node runs" },
    timeout: { aliases: "t", value: "DURATION", help: "How long --status waits for the node (default: 30s)" },
    "bash-export": { aliases: "B", help: "List the nodes as shell variables" },
    quiet: { aliases: "q", help: "Print only the result" },
  },
  unsupported: { "--ipc-name -i": "Systole has one control socket." },
  supportsXml: () => true,
  placement: (options) => (options.has("status") ? "process" : "node-if-small"),
  run: async (options, context) => {
    const [command, second] = COMMANDS.filter((name) => options.has(name));
    if (command === undefined || second !== undefined)
      throw new ToolError("usage", `Give one of --${COMMANDS.join(", --")}.`);
    const timeoutMs = parseIntervalMs(options.get("timeout")) || DEFAULT_TIMEOUT_MS;
    const answers = {
      dc_lookup: () => coordinator(context),
      status: () => status(context, options.get("status") ?? "", timeoutMs),
      nodes: async () => nodeList(await context.cib.read(), options.get("nodes") || "all", options.has("bash-export")),
      pacemakerd: () => daemon(context),
    };
    const { text, quiet, xml } = await answers[command]();
    if (options.get("output-as") === "xml") context.print(indentedXml(xml));
    else for (const line of options.has("quiet") ? quiet : text) context.print(`${line}\n`);
  },
});

async function coordinator(context: ToolContext): Promise<Answer> {
  const { standing, nodes } = await (await context.localNode()).report();
  const name = nodes.find(({ id }) => id === standing?.coordinator)?.name;
  if (name === undefined) throw new ToolError("timeout", "The cluster has no coordinator yet. Try again.");
  return { text: [`Designated Controller is: ${name}`], quiet: [name], xml: element("dc", { node_name: name }) };
}

async function status(context: ToolContext, name: string, timeoutMs: number): Promise<Answer> {
  const session = await context.process().session();
  const noReply = (reason: string) =>
    new ToolError("timeout", `No reply received from controller on ${name}: ${reason}`);
  const ask = async (signal: AbortSignal) => {
    const found = await controllerState(session, name, signal);
    if (found !== undefined) return found;

    const refusal = memberOnlyText((await session.call("status", {}, { signal })).cib, name, "show");
    if (refusal !== undefined) throw noReply(refusal);
    return undefined;
  };

  const state = await withDeadline(timeoutMs, (signal) =>
    ask(signal).catch((error: unknown) => {
      if (!signal.aborted) throw error;
    }),
  );
  if (state === undefined) throw noReply("the node is offline or unknown.");
  const xml = element("crmd", { node_name: name, state, result: "ok" });
  return { text: [`Controller on ${name} in state ${state}: ok`], quiet: [state], xml };
}

async function daemon(context: ToolContext): Promise<Answer> {
  await context.localNode();
  const now = formatInstant(Math.floor(Date.now() / 1000));
  const xml = element("pacemakerd", { sys_from: "pacemakerd", state: "running", last_updated: now });
  return { text: [`Status of pacemakerd: 'Pacemaker is running' (last updated ${now})`], quiet: ["running"], xml };
}

function nodeList(cib: Element, types: string, asVariables: boolean): Answer {
  const wanted = types.split(",");
  const unknown = wanted.find((type) => !NODE_TYPES.includes(type));
  if (unknown !== undefined) throw new ToolError("usage", `"${unknown}" is not one of ${NODE_TYPES.join(", ")}.`);
  const nodes = allNodes(cib).filter(({ type }) => wanted.includes("all") || wanted.includes(type));
  const elements = nodes.map((node) => element("node", node));
  return {
    text: nodes.map(({ type, name, id }) => (asVariables ? `export ${name}=${id}` : `${type} node: ${name} (${id})`)),
    quiet: nodes.map(({ name }) => name),
    xml: element("nodes", {}, elements),
  };
}

function allNodes(cib: Element): { type: string; name: string; id: string }[] {
  const members = configuredNodes(cib).flatMap(({ attributes: { id = "", uname: name = id, type } }) =>
    type === "remote" ? [] : [{ type: "cluster", name, id }],
  );
  const others = [...remoteNodes(cib).values()];
  const listed = (type: string) =>
    others.flatMap(({ name, kind }) => (kind === type ? [{ type, name, id: name }] : []));
  return [...members, ...listed("guest"), ...listed("remote")];
}
