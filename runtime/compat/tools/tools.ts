// Dispatches the emulated Pacemaker tools. runtime/build.mjs creates an executable for each name.

import { attrdUpdater, crmAttribute, crmMaster } from "./attributes.ts";
import { crmNode, pacemakerd } from "./nodes.ts";
import { cibadmin, crmMon } from "./queries.ts";
import { crmResource } from "./resources.ts";
import { EXIT, fail, type Tool, type ToolAnswer, type ToolFacts, type ToolQuestion } from "./tool.ts";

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

export function answerTool(question: ToolQuestion, facts: ToolFacts): ToolAnswer {
  const tool = Object.hasOwn(TOOLS, question.name) ? TOOLS[question.name] : undefined;
  return tool?.(question, facts) ?? fail(EXIT.usage, `Systole has no tool ${question.name}.`);
}
