// pacemaker-schedulerd: only `metadata` and `version`.

import { daemonTool } from "../agents/daemons.ts";

export const tool = daemonTool("schedulerd");
