// The table of tools. runtime/build.mjs creates an executable for each file in programs/.

import type { Tool } from "./tool.ts";

const TOOLS: Readonly<Record<string, () => Promise<{ readonly tool: Tool }>>> = {
  "corosync-cfgtool": () => import("./programs/corosync-cfgtool.ts"),
  "corosync-quorumtool": () => import("./programs/corosync-quorumtool.ts"),
  crm_mon: () => import("./programs/crm_mon.ts"),
  pacemakerd: () => import("./programs/pacemakerd.ts"),
  stonith_admin: () => import("./programs/stonith_admin.ts"),
};

export async function loadTool(name: string): Promise<Tool | undefined> {
  return Object.hasOwn(TOOLS, name) ? (await TOOLS[name]?.())?.tool : undefined;
}
