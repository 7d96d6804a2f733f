// Presents watchdog self-fencing as a fence device.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { IMPLICIT_WATCHDOG, longestWaitMs, PACEMAKER_WATCHDOG, WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import type { FenceDevice } from "./device.ts";

/** The fence timeout as a multiple of stonith-watchdog-timeout, because each new view restarts the wait. */
const TIMEOUT_FACTOR = 4;

/** Any node may wait for any other's watchdog. As in Pacemaker, the property alone enables it. */
export function withWatchdogs(devices: readonly FenceDevice[], cib: Element, moment: Moment): FenceDevice[] {
  const use = watchdogUse(cib, moment);
  if (use === undefined) return [...devices];
  const timeout = `${TIMEOUT_FACTOR * longestWaitMs(cib, use)}ms`;
  const waits = {
    pcmk_off_timeout: timeout,
    pcmk_reboot_timeout: timeout,
    pcmk_off_retries: "1",
    pcmk_reboot_retries: "1",
  };
  const nothing = { parameters: {}, settings: {}, priority: 0, bannedFrom: [], cutsOff: false };
  const implicit = { id: IMPLICIT_WATCHDOG, type: WATCHDOG, ...nothing };
  const named = devices.map((one) =>
    one.type === PACEMAKER_WATCHDOG ? { ...one, type: WATCHDOG, parameters: {} } : one,
  );
  const all: readonly FenceDevice[] = named.some(({ type }) => type === WATCHDOG) ? named : [...named, implicit];
  return all.map((device) => {
    if (device.type !== WATCHDOG) return device;
    const { byNode: _byNode, ...common } = device;
    return { ...common, settings: { ...waits, ...device.settings }, bannedFrom: [] };
  });
}
