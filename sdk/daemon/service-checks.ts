// The checks of `defineDaemon` for a service that something else runs, such as systemd.

import type { PreflightResult } from "../preflight-result.ts";
import { findCopies } from "../processes/copies.ts";
import type { DaemonCopy } from "../processes/types.ts";
import type { ResourceReport } from "../resource-agent.ts";
import { checkVacancyOf } from "./copies.ts";
import { formatAddress, parseAddress } from "./declarations.ts";
import { assess, checkTimeMs, whyNotServing } from "./findings.ts";
import { type Connector, exchangeCheck, urlCheck } from "./health.ts";
import type { DaemonContext, DaemonExchange, Symptom } from "./spec.ts";

/**
 * The timeout of one health check during a start. It is short, because a starting program may never serve an early
 * connection.
 */
const READY_TIMEOUT_MS = 4_000;
/** systemd holds the sockets of socket units, so it does not count as another process on the address. */
const SYSTEMD_PID = 1;

interface Service {
  readonly address: readonly string[];
  readonly health?: string | DaemonExchange | undefined;
  isFull(symptom: Symptom): Promise<boolean>;
}

/**
 * Checks the `address` and `health` of a service as `defineDaemon` does, for an agent that does not start the process
 * itself. Needs the permission `daemon: []`, and entries in `net` or `unix` for the addresses and the health check.
 */
export function serviceChecks(
  ctx: Connector & Pick<DaemonContext, "daemon" | "fetch" | "remainingMs">,
  { address, health, isFull }: Service,
): {
  /** The result for a monitor. */
  health(): Promise<"running" | ResourceReport | { readonly failed: string }>;
  /** Not ready if another process has one of the addresses. */
  vacancy(): Promise<PreflightResult>;
  /**
   * For the end of a start: what is still missing. Undefined once the service listens on all addresses, and is healthy.
   */
  whyNotReady(): Promise<string | undefined>;
} {
  const addresses = address.map(parseAddress);
  const check = typeof health === "string" ? urlCheck(ctx, health) : health && exchangeCheck(ctx, addresses, health);
  // An empty program makes `findCopies` list only the processes on the addresses.
  const listeners = async (): Promise<readonly DaemonCopy[]> =>
    addresses.length === 0 ? [] : await findCopies(ctx, "", [], addresses);

  return {
    async health() {
      const timeoutMs = checkTimeMs(ctx.remainingMs());
      return check === undefined ? "running" : await assess(check.subject, () => check.run(timeoutMs), isFull);
    },
    vacancy: async () => checkVacancyOf((await listeners()).filter(({ identity }) => identity?.pid !== SYSTEMD_PID)),
    async whyNotReady() {
      const bound = (await listeners()).flatMap((listener) => listener.addresses.map(formatAddress));
      const missing = addresses.map(formatAddress).find((wanted) => !bound.includes(wanted));
      if (missing !== undefined) return `It does not listen on ${missing}.`;

      return check && whyNotServing(await check.run(Math.min(READY_TIMEOUT_MS, checkTimeMs(ctx.remainingMs()))));
    },
  };
}
