// Applies the keys of a node's file that need no restart: `log.level` and `metrics`.

import { SystoleError } from "../../os/errors.ts";
import type { ProcessLog } from "../../os/log.ts";
import { loadConfig, type NodeConfig } from "./config.ts";

/** An invalid file changes nothing. */
export function reloadConfig(config: NodeConfig, log: Pick<ProcessLog, "levels" | "write">): void {
  try {
    const next = loadConfig(config.file);
    log.levels.configured = next.log.level;
    Object.assign(config, { metrics: next.metrics });
  } catch (error) {
    if (!(error instanceof SystoleError)) throw error;
    const text = `The node keeps its settings, because its file is invalid. At the next start: ${error.message}`;
    log.write("error", text, { code: "config-invalid" });
  }
}
