// Makes every member repeat its preflight checks and ask the arbiter.

import { FEATURES } from "../../kernel/release.ts";
import { REFRESH_TIMEOUT_MS } from "../../model/records/preflight/survey.ts";
import { nowMs } from "../../os/clock.ts";
import type { Connection } from "../connection.ts";
import { CHECKUP_TIMEOUT_MS } from "../timeouts.ts";

/** `isLate`: that took so long that a member may have given up waiting for its checks. */
export async function renewChecks(
  connection: Pick<Connection, "call" | "hello">,
  timeoutMs = CHECKUP_TIMEOUT_MS,
): Promise<{ readonly isLate: boolean }> {
  const beganMs = nowMs();
  const renewsOnly = (connection.hello.featureLevel ?? 0) >= FEATURES.bareRenewals;
  await connection.call("checkup", renewsOnly ? { renewsOnly } : {}, { timeoutMs });
  return { isLate: nowMs() - beganMs >= REFRESH_TIMEOUT_MS };
}
