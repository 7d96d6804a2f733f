// attrd_updater: transient node attributes, with dampening. Private attributes are stored like all others.

import { formatXml } from "../../formats/xml.ts";
import { element } from "../../kernel/cib/element.ts";
import { allNodes } from "../../model/edits/plan.ts";
import { parseIntervalMs, parseIsoDuration, parseMilliseconds } from "../../model/values/duration.ts";
import { refuseStrayArguments } from "../attributes/options.ts";
import { requireNode } from "../attributes/pairs.ts";
import { readTransient, writeTransient } from "../attributes/transient.ts";
import type { ToolContext } from "../context.ts";
import { ToolError } from "../exit-codes.ts";
import { defineTool } from "../tool.ts";

const NO_STORED_DELAY = "Systole does not support the option --update-delay. Give --delay with each update.";

export const tool = defineTool({
  summary: "Shows, sets and deletes transient node attributes.",
  options: {
    name: { aliases: "n", value: "NAME", help: "The attribute" },
    query: { aliases: "Q", help: "Show the value (the default)" },
    update: {
      aliases: "U v B update-both both",
      value: "VALUE",
      help: "Set the value; value++ and value+=N add to it",
    },
    delete: { aliases: "D", help: "Delete the attribute" },
    refresh: { aliases: "R", help: "Check that the node runs; it resends unwritten values by itself" },
    "update-delay": { aliases: "Y", help: "Not supported: give --delay with each update" },
    delay: { aliases: "d", value: "DURATION", help: "Wait this long for the values of other nodes (dampening)" },
    node: { aliases: "N", value: "NODE", help: "The node (default: this one)" },
    all: { aliases: "A", help: "Show the values of all nodes" },
    private: { aliases: "p", help: "Accepted; the attribute is visible in the CIB anyway" },
    set: { aliases: "s", value: "ID", help: "Accepted; each node has one set of transient attributes" },
    lifetime: { aliases: "l S section", value: "TEXT", help: "No effect, as in Pacemaker" },
    quiet: { aliases: "q", help: "No effect, as in Pacemaker" },
  },
  positional: true,
  supportsXml: () => true,
  placement: () => "node",
  run: async (options, context) => {
    refuseStrayArguments(options, context);
    if (!context.cib.isLive) throw new ToolError("usage", "It cannot work on a file. Use crm_attribute --type status.");
    const command = options.last("query", "update", "delete", "refresh", "update-delay") ?? "query";
    const local = await context.localNode();
    if (command === "refresh") return;
    const name = options.get("name");
    if (!name) throw new ToolError("usage", "Name the attribute with --name.");
    const given = options.get("node") || "localhost";
    const node = given === "localhost" || given === "auto" ? local.name : given;
    if (command === "query") {
      await query(context, name, options.has("all") ? undefined : node, options.get("output-as") === "xml");
    } else if (command === "update-delay") {
      // An agent gets only a warning, because a failure could stop its service.
      if (context.resource === undefined) throw new ToolError("usage", NO_STORED_DELAY);
      context.printError(`attrd_updater: ${NO_STORED_DELAY}\n`);
    } else {
      const value = command === "delete" ? null : (options.get("update") ?? "");
      await writeTransient(context, { node, name, value, dampeningMs: parseDelay(options.get("delay"), context) });
    }
  },
});

/** Parses --delay. An invalid delay is refused, except from an agent, whose value must be written regardless. */
function parseDelay(text: string | undefined, { resource }: ToolContext): number {
  const isValid = text === undefined || (parseMilliseconds(text) ?? parseIsoDuration(text)) !== undefined;
  if (isValid || resource !== undefined) return parseIntervalMs(text);
  throw new ToolError("usage", `The --delay "${text}" is not a duration such as 5s.`);
}

/**
 * Prints the value on one node, or without `node` on all. It fails if no node has the attribute, and prints an empty
 * value if only other nodes have it. Agents evaluate the printed line as shell code.
 */
async function query(context: ToolContext, name: string, node: string | undefined, asXml: boolean): Promise<void> {
  const local = await context.localNode();
  const cib = await context.cib.read();
  const wanted = node === undefined ? undefined : requireNode(cib, node).name;
  const values = allNodes(cib).flatMap(({ id, name: host }) => {
    const value = readTransient(cib, local, { id, name: host }, name);
    return value === undefined ? [] : [{ host, value }];
  });
  if (values.length === 0) throw new ToolError("invalidConfiguration", `No node has the attribute ${name}.`);
  const shown =
    wanted === undefined ? values : [values.find(({ host }) => host === wanted) ?? { host: wanted, value: "" }];
  for (const { host, value } of shown) {
    const xml = element("attribute", { name, value, host });
    context.print(`${asXml ? formatXml(xml) : `name="${name}" host="${host}" value="${value}"`}\n`);
  }
}
