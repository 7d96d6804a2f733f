// The table of tools. runtime/build.mjs creates an executable for each file in programs/.

import type { Tool } from "./tool.ts";

const TOOLS: Readonly<Record<string, () => Promise<{ readonly tool: Tool }>>> = {
  pacemakerd: () => import("./programs/pacemakerd.ts"),
};

export async function loadTool(name: string): Promise<Tool | undefined> {
  return Object.hasOwn(TOOLS, name) ? (await TOOLS[name]?.())?.tool : undefined;
}
