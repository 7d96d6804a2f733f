// Dispatches the emulated Pacemaker tools. runtime/build.mjs creates an executable for each name.

import { attrdUpdater, crmAttribute, crmMaster } from "./attributes.ts";
import { crmNode, pacemakerd } from "./nodes.ts";
import { cibadmin, crmMon } from "./queries.ts";
import { crmResource } from "./resources.ts";
import { EXIT, fail, type Tool, type ToolFacts, type ToolInvocation, type ToolResult } from "./tool.ts";

const TOOLS: Readonly<Record<string, Tool>> = {
  attrd_updater: attrdUpdater,
  cibadmin,
  crm_attribute: crmAttribute,
  crm_master: crmMaster,
  crm_mon: crmMon,
  crm_node: crmNode,
  crm_resource: crmResource,
  pacemakerd,
};

export function runTool(invocation: ToolInvocation, facts: ToolFacts): ToolResult {
  const tool = Object.hasOwn(TOOLS, invocation.name) ? TOOLS[invocation.name] : undefined;
  return tool?.(invocation, facts) ?? fail(EXIT.usage, `Systole has no tool ${invocation.name}.`);
}
