// pacemaker-fenced: only `metadata` and `version`.

import { daemonTool } from "../agents/daemons.ts";

export const tool = daemonTool("fenced");
