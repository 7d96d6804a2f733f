// The table of the Pacemaker and Corosync commands that Systole emulates. runtime/packaging/build/main.mjs creates an
// executable for each.

import type { Daemon } from "./agents/daemons.ts";
import { type Tool, unknownTool } from "./tool.ts";

const loadDaemon = async (name: Daemon) => ({ tool: (await import("./agents/daemons.ts")).daemonTool(name) });

export const TOOLS: Readonly<Record<string, () => Promise<{ readonly tool: Tool }>>> = {
  attrd_updater: () => import("./programs/attrd_updater.ts"),
  cibadmin: () => import("./programs/cibadmin.ts"),
  cibsecret: () => import("./programs/cibsecret.ts"),
  "corosync-cfgtool": () => import("./programs/corosync-cfgtool.ts"),
  "corosync-cmapctl": () => import("./programs/corosync-cmapctl.ts"),
  "corosync-quorumtool": () => import("./programs/corosync-quorumtool.ts"),
  crm_attribute: () => import("./programs/crm_attribute.ts"),
  crm_diff: () => import("./programs/crm_diff.ts"),
  crm_failcount: () => import("./programs/crm_failcount.ts"),
  crm_master: () => import("./programs/crm_master.ts"),
  crm_mon: () => import("./programs/crm_mon.ts"),
  crm_node: () => import("./programs/crm_node.ts"),
  crm_resource: () => import("./programs/crm_resource.ts"),
  crm_rule: () => import("./programs/crm_rule.ts"),
  crm_shadow: () => import("./programs/crm_shadow.ts"),
  crm_simulate: () => import("./programs/crm_simulate.ts"),
  crm_standby: () => import("./programs/crm_standby.ts"),
  crm_ticket: () => import("./programs/crm_ticket.ts"),
  crm_verify: () => import("./programs/crm_verify.ts"),
  crmadmin: () => import("./programs/crmadmin.ts"),
  dlm_stonith: () => import("./programs/dlm_stonith.ts"),
  iso8601: () => import("./programs/iso8601.ts"),
  "pacemaker-based": () => loadDaemon("based"),
  "pacemaker-controld": () => loadDaemon("controld"),
  "pacemaker-fenced": () => loadDaemon("fenced"),
  "pacemaker-schedulerd": () => loadDaemon("schedulerd"),
  pacemakerd: () => import("./programs/pacemakerd.ts"),
  stonith_admin: () => import("./programs/stonith_admin.ts"),
  "systole-pcs": () => import("./programs/systole-pcs.ts"),
};

export async function loadTool(name: string): Promise<Tool> {
  const load = Object.hasOwn(TOOLS, name) ? TOOLS[name] : undefined;
  return load === undefined ? unknownTool : (await load()).tool;
}
