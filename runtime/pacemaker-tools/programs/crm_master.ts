// crm_master: the older command for promotion scores.

import { runAttributeCommand } from "../attributes/command.ts";
import { placementOf, promotionName, requireScope, SHARED_OPTIONS, sharedParts } from "../attributes/options.ts";
import { defineTool } from "../tool.ts";

export const tool = defineTool({
  summary: "Shows, sets and deletes the promotion score of a resource, like crm_attribute --promotion.",
  options: {
    ...SHARED_OPTIONS,
    resource: { aliases: "r resource-id", value: "RESOURCE", help: "The resource (default: that of the agent)" },
    lifetime: { ...SHARED_OPTIONS.lifetime, aliases: "l t type scope" },
    promotion: { aliases: "p", value: "RESOURCE", optional: true, help: "The same as --resource" },
    default: { aliases: "d", value: "VALUE", help: "The result of a query that finds nothing" },
  },
  positional: true,
  placement: (options) => placementOf(options),
  run: async (options, context) => {
    // An agent's score is transient by default, and an operator's is permanent. Earlier releases stored an agent's
    // score as transient, and such a value would override a permanent score.
    const scope = requireScope(options.get("lifetime") ?? (context.resource === undefined ? "forever" : "reboot"));
    const name = promotionName(options.get("promotion") || options.get("resource"), context);
    const fallback = options.get("default");
    await runAttributeCommand(context, { ...sharedParts(options, context), scope, name, fallback });
  },
});
