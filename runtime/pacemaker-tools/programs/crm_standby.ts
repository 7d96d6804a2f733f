// crm_standby: the node attribute `standby`.

import { type AttributeCommand, queryAttributes, runAttributeCommand } from "../attributes/command.ts";
import { placementOf, requireScope, SHARED_OPTIONS, sharedParts } from "../attributes/options.ts";
import { defineTool } from "../tool.ts";

export const tool = defineTool({
  summary: "Shows, sets (on, off) and deletes the standby mode of a node.",
  options: SHARED_OPTIONS,
  placement: placementOf,
  run: async (options, context) => {
    const lifetime = options.get("lifetime");
    const scope = requireScope(lifetime ?? "forever");
    const command: AttributeCommand = { ...sharedParts(options, context), scope, name: "standby" };
    const transient: AttributeCommand = { ...command, scope: "status", fallback: "off" };
    // Without a lifetime, a query falls back to the transient attribute, and a deletion removes both.
    const isQuery = lifetime === undefined && command.value === undefined;
    const fallsBack = isQuery && (await queryAttributes(context, command)).length === 0;
    await runAttributeCommand(context, fallsBack ? transient : command);
    if (lifetime === undefined && command.value === null) await runAttributeCommand(context, transient);
  },
});
