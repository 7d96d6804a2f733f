// The tools' form of the warning before a change ends quorum or fencing. Scripts call them, so they neither wait nor
// ask.

import type { ToolContext } from "./context.ts";

/** For the option `onDanger` of the client library. */
export function dangerPrinter(tool: string, output: Pick<ToolContext, "printError">) {
  return (dangers: readonly string[]): void => {
    for (const text of dangers) output.printError(`${tool}: warning: ${text}\n`);
  };
}
