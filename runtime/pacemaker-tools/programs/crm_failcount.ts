// crm_failcount: shows or clears the fail count of a resource on one node.

import { findAnyNode } from "../../model/edits/plan.ts";
import { addScores, formatScore, parseScore } from "../../model/values/score.ts";
import { ToolError } from "../exit-codes.ts";
import { failure } from "../resource/call.ts";
import { failureAttributes, operationKey } from "../resource/fail-counts.ts";
import { defineTool } from "../tool.ts";
import { tool as crmResource } from "./crm_resource.ts";

export const tool = defineTool({
  summary: "Shows or clears the fail count of a resource.",
  options: {
    query: { aliases: "G get-value", help: "Show the fail count" },
    delete: { aliases: "D delete-attr", help: "Clear the failures, as crm_resource --cleanup does" },
    "attr-value": { aliases: "v", value: "0", help: "The same as --delete" },
    resource: { aliases: "r resource-id", value: "ID", help: "The resource" },
    operation: { aliases: "n", value: "NAME", help: "Only this operation" },
    interval: { aliases: "I", value: "DURATION", help: "The interval of --operation (default: 0)" },
    node: { aliases: "N U uname", value: "NAME", help: "The node (default: this one)" },
    quiet: { aliases: "q Q", help: "Print only the value" },
  },
  unsupported: { "--attr-id -i --lifetime -l": "It has no effect in Pacemaker either. Leave it out." },
  placement: (options) => (options.last("query", "delete", "attr-value") === "query" ? "node" : "process"),
  run: async (options, context) => {
    const command = options.last("query", "delete", "attr-value");
    const resource = options.get("resource");
    if (command === undefined) throw new ToolError("usage", "Must specify a command: --query or --delete.");
    if (!resource) throw new ToolError("usage", "A resource name is required: --resource.");
    if ((options.get("attr-value") ?? "0") !== "0") throw new ToolError("usage", "A fail count can only be set to 0.");
    const name = options.get("node") ?? (await context.localNode()).name;
    if (command !== "query") {
      const passed = options.given.filter(([option]) => ["resource", "operation", "interval"].includes(option));
      const args = [
        ...passed.map(([option, value]) => `--${option}=${value}`),
        ...(options.has("quiet") ? ["--quiet"] : []),
      ];
      return crmResource("crm_failcount", ["--cleanup", `--node=${name}`, ...args]).run(context);
    }
    const cib = await context.cib.read();
    const node = findAnyNode(cib, name);
    if ("refused" in node) throw failure("noSuchObject", node.refused);
    const operation = operationKey(options.get("operation"), options.get("interval"));
    const sum = failureAttributes(cib, node.name, "fail-count")
      .filter((count) => count.resource === resource && count.operation === (operation ?? count.operation))
      .reduce((total, { value }) => addScores(total, parseScore(value) ?? 0), 0);
    const attribute = `fail-count-${resource}${operation === undefined ? "" : `#${operation}`}`;
    context.print(`${options.has("quiet") ? "" : `scope=status  name=${attribute} value=`}${formatScore(sum)}\n`);
    return "ok";
  },
});
