// pacemakerd: only reports the emulated version, which agents check before they choose their options.

import { ToolError } from "../exit-codes.ts";
import { defineTool } from "../tool.ts";

export const tool = defineTool({
  summary: "Reports the version of Pacemaker that Systole emulates.",
  options: {},
  placement: () => "node",
  run: () => {
    throw new ToolError("usage", 'Systole manages this cluster. Start its node with "systemctl start systole".');
  },
});
