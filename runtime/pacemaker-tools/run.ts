// Runs a tool in this process.

import { processContext, type ToolIo } from "./process-context.ts";
import { loadTool } from "./tools.ts";

/** Resolves to the exit code. */
export async function runTool(name: string, args: readonly string[], io: ToolIo): Promise<number> {
  const tool = await loadTool(name);
  const context = processContext(name, io);
  try {
    return await tool(name, args).run(context);
  } finally {
    await context.close();
  }
}
