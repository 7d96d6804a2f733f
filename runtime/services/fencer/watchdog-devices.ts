// The watchdogs of all nodes as a fence device among others.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { IMPLICIT_WATCHDOG, WATCHDOG, watchdogUse } from "../../model/watchdog.ts";
import type { FenceDevice } from "./device.ts";

/** In so many times the time that a lost node takes to be off, a fence by its watchdog has to succeed: a new view begins that time anew. */
const PATIENCE = 4;

/** Every node may wait for the watchdog of every other one, and for longer than for a switch. As in Pacemaker, the property alone is enough. */
export function withWatchdogs(devices: readonly FenceDevice[], cib: Element, moment: Moment): FenceDevice[] {
  const use = watchdogUse(cib, moment);
  if (use === undefined) return [...devices];
  const timeout = `${PATIENCE * use.totalMs}ms`;
  const waits = {
    pcmk_off_timeout: timeout,
    pcmk_reboot_timeout: timeout,
    pcmk_off_retries: "1",
    pcmk_reboot_retries: "1",
  };
  const nothing = { parameters: {}, settings: {}, priority: 0, bannedFrom: [], cutsOff: false };
  const implicit = { id: IMPLICIT_WATCHDOG, type: WATCHDOG, ...nothing };
  const all: readonly FenceDevice[] = devices.some(({ type }) => type === WATCHDOG) ? devices : [...devices, implicit];
  return all.map((device) => {
    if (device.type !== WATCHDOG) return device;
    const { byNode: _byNode, ...common } = device;
    return { ...common, settings: { ...waits, ...device.settings }, bannedFrom: [] };
  });
}
