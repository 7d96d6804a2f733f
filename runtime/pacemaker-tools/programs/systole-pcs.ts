// systole-pcs: the commands for which pcs would use pcsd or Pacemaker's own files. Only run-pcs.py calls it, so it is
// not installed in /usr/sbin.

import { ToolError } from "../exit-codes.ts";
import { listCheckpoints, restoreCheckpoint, saveCheckpoints } from "../pcs/checkpoints.ts";
import { showSbdStatus } from "../pcs/sbd-status.ts";
import { defineTool } from "../tool.ts";

const OPTIONS = {
  "sbd-status": { help: "Show the watchdog fencing of each node" },
  full: { help: "With --sbd-status, also show the header of the shared disk" },
  "list-checkpoints": { help: "List the changes in the history" },
  "save-checkpoints": { value: "DIRECTORY", help: "Write the checkpoints that the arguments name, as cib-NUMBER.raw" },
  "restore-checkpoint": { value: "NUMBER", help: "Restore the configuration as it was after this change" },
} as const;

export const tool = defineTool({
  summary: "Implements the pcs commands that need pcsd or Pacemaker's files.",
  options: OPTIONS,
  positional: true,
  run: async (options, context) => {
    const directory = options.get("save-checkpoints");
    const restored = options.get("restore-checkpoint");
    if (options.has("sbd-status")) await showSbdStatus(context, options.has("full"));
    else if (options.has("list-checkpoints")) await listCheckpoints(context);
    else if (directory !== undefined) await saveCheckpoints(context, directory, options.positional);
    else if (restored !== undefined) await restoreCheckpoint(context, restored);
    else throw new ToolError("usage", "Give a command. --help lists them.");
  },
});
