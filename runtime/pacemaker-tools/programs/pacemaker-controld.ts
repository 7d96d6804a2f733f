// pacemaker-controld: only `metadata` and `version`.

import { daemonTool } from "../agents/daemons.ts";

export const tool = daemonTool("controld");
