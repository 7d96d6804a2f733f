// Makes a process that something else has started the daemon of an instance (`adoptCopy` of the SDK).
//
// Whatever has started it may start it again when it exits. So the record names its supervisor, and a stop deals with
// that too.

import { setTimeout as wait } from "node:timers/promises";
import { RESPAWN_MS } from "../../../sdk/daemon/copies.ts";
import type { ProcessIdentity } from "../../../sdk/mod.ts";
import { stopRefusal, unitProperty } from "../../../sdk/systemd/properties.ts";
import { liveFacts, trySignal } from "../../os/processes/proc.ts";
import { runTool } from "../../os/programs/run.ts";
import { serviceUnitOf, withDescendants } from "./copies/family.ts";
import type { Supervisor } from "./daemon-record.ts";

/** At the shutdown of the machine, the stop of a unit may be ordered after that of this node. */
const SYSTEMCTL_TIMEOUT_MS = 5_000;

/** Undefined if it fails. */
async function systemctl(args: readonly string[], signal: AbortSignal) {
  const options = { timeoutMs: SYSTEMCTL_TIMEOUT_MS };
  const result = await runTool(["systemctl", "--no-ask-password", ...args], options, { signal }).catch(() => undefined);
  signal.throwIfAborted();
  return result;
}

/**
 * What supervises a process that the instance may adopt. Undefined if it may not: the node could not stop it, or it is
 * not the only copy. `copies`: all that the call has found.
 */
export async function supervisorOf(
  identity: ProcessIdentity,
  copies: readonly ProcessIdentity[],
  signal: AbortSignal,
): Promise<Supervisor | undefined> {
  const { pid } = identity;
  const facts = liveFacts(identity);
  const family = withDescendants([identity]).map((member) => member.pid);
  const isOnlyCopy = copies.every((copy) => family.includes(copy.pid) || liveFacts(copy) === undefined);
  if (facts === undefined || !isOnlyCopy || family.includes(process.pid) || !trySignal(pid, 0)) return undefined;

  const unit = serviceUnitOf(pid);
  if (unit === undefined) return { hasParent: facts.parent !== 1 };

  const shown = await systemctl(["show", "--property=MainPID,CanStop", "--", unit], signal);
  if (shown === undefined) return undefined;
  // Any other process of a unit, such as one that cron has started, is not restarted by it.
  if (unitProperty(shown, "MainPID") !== `${pid}`) return { hasParent: false };
  return stopRefusal(unit, shown) === undefined ? { unit, hasParent: false } : undefined;
}

/**
 * Stops a daemon with `stop`, and the unit of an adopted one with it. A supervisor that may still restart the daemon
 * gets the time for that, so that the agent's next search for copies finds the new process.
 */
export async function withSupervisor(
  supervisor: Supervisor | undefined,
  stop: () => Promise<void>,
  signal: AbortSignal,
): Promise<void> {
  const { unit, hasParent } = supervisor ?? {};
  if (unit !== undefined) await systemctl(["stop", "--no-block", "--", unit], signal);
  await stop();

  // The unit's stop command must end first, or it could stop the next daemon.
  const mayReturn = unit === undefined ? hasParent : (await systemctl(["stop", "--", unit], signal)) === undefined;
  if (mayReturn) await wait(RESPAWN_MS, undefined, { signal });
}
