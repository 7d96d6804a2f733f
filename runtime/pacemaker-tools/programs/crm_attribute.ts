// crm_attribute: node attributes, promotion scores, cluster properties and defaults.

import { runAttributeCommand } from "../attributes/command.ts";
import {
  parseScope,
  placementOf,
  promotionName,
  requireScope,
  SHARED_OPTIONS,
  sharedParts,
} from "../attributes/options.ts";
import { ToolError } from "../exit-codes.ts";
import { defineTool, type ParsedOptions } from "../tool.ts";

const OPTIONS = {
  name: { aliases: "n attr-name", value: "NAME", help: "The attribute; a query without it lists all" },
  pattern: { aliases: "P", value: "REGEX", help: "All attributes that match; to change them, they must be transient" },
  promotion: { aliases: "p", value: "RESOURCE", optional: true, help: "The promotion score of the resource" },
  resource: { aliases: "r resource-id", value: "RESOURCE", help: "The resource of --promotion" },
  ...SHARED_OPTIONS,
  type: { aliases: "t scope", value: "TYPE", help: "crm_config, rsc_defaults, op_defaults, nodes, status or tickets" },
  utilization: { aliases: "z", help: "A capacity of the node" },
  "set-name": { aliases: "s set", value: "ID", help: "The id of the attribute set" },
  default: { aliases: "d", value: "VALUE", help: "The result of a query that finds nothing" },
} as const;

/** The scope that the call addresses: the last of --type and --lifetime, or else what the other options imply. */
function typeOf(options: ParsedOptions<typeof OPTIONS>): string {
  const last = options.last("type", "lifetime");
  const implied = options.has("promotion") ? "status" : options.has("node", "utilization") ? "nodes" : "crm_config";
  const type = (last && options.get(last)) ?? implied;
  // Capacities are always permanent.
  return options.has("utilization") && parseScope(type) === "status" ? "nodes" : type;
}

export const tool = defineTool({
  summary: "Shows, sets and deletes node attributes, cluster properties, and the defaults of resources and operations.",
  options: OPTIONS,
  unsupported: { "--inhibit-policy-engine -!": "The scheduler sees every change." },
  positional: true,
  supportsXml: () => true,
  placement: (options) => (options.has("pattern") ? "process" : placementOf(options, typeOf(options))),
  run: async (options, context) => {
    const scope = requireScope(typeOf(options));
    const utilization = options.has("utilization");
    if (utilization && scope !== "nodes") throw new ToolError("usage", "Only nodes have a --utilization.");
    const isPromotion = options.last("name", "promotion") === "promotion";
    const owner = options.get("promotion") || options.get("resource");
    const name = isPromotion ? promotionName(owner, context) : options.get("name");
    const pattern = options.get("pattern");
    if (name === "") throw new ToolError("usage", "The --name is empty.");
    if (name !== undefined && pattern !== undefined)
      throw new ToolError("usage", "Give --name or --pattern, not both.");
    const set = options.get("set-name") || undefined;
    const fallback = options.get("default");
    const command = { ...sharedParts(options, context), scope, utilization, name, pattern, set, fallback };
    await runAttributeCommand(context, command);
  },
});
