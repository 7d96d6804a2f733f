// Calls the Corosync daemon, retries while it is busy, and converts its errors.

import { setTimeout as wait } from "node:timers/promises";
import { AgentError } from "../../../sdk/mod.ts";
import { cutConnections } from "./disconnect.ts";
import { RESULT } from "./libraries.ts";

/** The pause before a retry. The daemon returns TRY_AGAIN while a new ring forms, for seconds at most. */
const PAUSE_MS = 20;
const MAX_ATTEMPTS = 1_500;

/** A daemon that has not responded by then is hung. */
const RESPONSE_TIMEOUT_MS = 20_000;

/** Calls the library function `name`. Resolves to OK or one of `expected`, and rejects with AgentError otherwise. */
export async function callDaemon(
  name: string,
  call: (done: (error: unknown, result: number) => void) => void,
  expected: readonly number[] = [],
): Promise<number> {
  for (let tries = 1; ; tries += 1) {
    const timer = setTimeout(cutConnections, RESPONSE_TIMEOUT_MS);
    const result = await new Promise<number>((resolve, reject) =>
      call((error, code) => (error === null || error === undefined ? resolve(code) : reject(error))),
    ).finally(() => clearTimeout(timer));
    if (result === RESULT.ok || expected.includes(result)) return result;
    const isBusy = result === RESULT.tryAgain || result === RESULT.busy;
    if (!isBusy || tries === MAX_ATTEMPTS) throw refusal(name, result);
    await wait(PAUSE_MS);
  }
}

function refusal(name: string, result: number): AgentError {
  if (result === RESULT.access) {
    return new AgentError(
      "privileges",
      "Corosync does not let this user connect. Run the node as root, or name its user in /etc/corosync/uidgid.d (see docs/reference/corosync-backend.md).",
    );
  }
  if (result === RESULT.exist)
    return new AgentError("generic", "The Corosync group is in use: this process has already joined it.");
  return new AgentError(
    "generic",
    `Corosync does not answer on this machine (${name}: error ${result}). Restart it: systemctl restart corosync`,
  );
}
