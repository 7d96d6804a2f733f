// Checks `stonith-watchdog-timeout` without a running node, against the timing in this machine's node file.

import { join } from "node:path";
import type { Element } from "../../kernel/cib/element.ts";
import { lastWritten } from "../../model/cib/moment.ts";
import type { Diagnostic } from "../../model/validate/diagnostic.ts";
import { watchdogUse } from "../../model/watchdog.ts";
import { watchdogTimeoutProblems } from "../../model/watchdog-timeout.ts";
import { tryOrUndefined } from "../../os/best-effort.ts";
import { DEFAULT_DIRECTORY } from "../../os/paths.ts";

/** Without a readable file, the default timing applies. */
export async function localTimeoutProblems(
  cib: Element,
  nodeFile = join(DEFAULT_DIRECTORY, "node.json"),
): Promise<Diagnostic[]> {
  if (watchdogUse(cib) === undefined) return [];

  const { DEFAULT_DETECTION_MS, loadConfig } = await import("../../node/config/config.ts");
  const timing = tryOrUndefined(() => loadConfig(nodeFile)) ?? { detectionTimeoutMs: DEFAULT_DETECTION_MS };
  return watchdogTimeoutProblems(cib, lastWritten(cib), timing);
}
