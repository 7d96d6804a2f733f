// Selects the fencing levels that are usable now, and merges fence requests.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { agentRefusal } from "../../model/fence-agents.ts";
import { canFence, deviceOn, type FenceAction, type FenceDevice, readStoppedDevices, serves } from "./devices.ts";
import { type Fence, levelsFor } from "./fence.ts";
import { unfencingTasks } from "./storage-fencing.ts";
import type { DeviceTrust } from "./trust.ts";
import type { FenceOrder, LevelEntry } from "./types.ts";

/** The levels to try, in order. If there are none, `refusal` says why. */
export interface UsableLevels {
  readonly levels: readonly (readonly LevelEntry[])[];
  readonly refusal: string;
}

/** The levels that can perform the action now. `callerOf` names the member that would call a device, if any may. */
export function usableLevels(
  cib: Element | undefined,
  { target, action }: { readonly target: string; readonly action: FenceAction },
  trust: DeviceTrust,
  callerOf: (device: FenceDevice) => string | undefined,
  moment?: Moment,
): UsableLevels {
  const isReachable = (device: FenceDevice): boolean => callerOf(device) !== undefined;
  const asCalled = (device: FenceDevice): FenceDevice => deviceOn(device, callerOf(device) ?? "");

  // For a member, "on" means unfencing. An absent node cannot unfence itself, so for it "on" means power.
  const unfencing = cib === undefined || action !== "on" ? [] : unfencingTasks(cib, target, moment);
  if (unfencing.some(({ device }) => isReachable(device))) return { levels: [unfencing], refusal: "" };

  const isUsable = (device: FenceDevice): boolean => isReachable(device) && canFence(asCalled(device), target);
  const found = (cib === undefined ? [] : levelsFor(cib, target, isUsable, moment)).map((level) =>
    level.map((entry) => ({ ...entry, device: asCalled(entry.device) })),
  );
  const all = action === "on" ? found.map(withPower).filter((level) => level.length > 0) : found;

  const whyUnusable = (level: readonly LevelEntry[]): string | undefined =>
    level.map(({ device }) => agentRefusal(device.type)).find((text) => text !== undefined) ?? trust.objection(level);
  const levels = all.filter((level) => whyUnusable(level) === undefined);
  const problem = all.map(whyUnusable).find((text) => text !== undefined);
  return { levels, refusal: levels.length > 0 ? "" : (problem ?? missingDevice(cib, target, moment)) };
}

function missingDevice(cib: Element | undefined, target: string, moment: Moment | undefined): string {
  const stopped = cib && readStoppedDevices(cib, moment).find((device) => serves(device, target))?.id;
  return stopped === undefined
    ? `no fence device is configured for ${target} that can be used from the online nodes; add one, or list the node in its pcmk_host_list`
    : `its fence device ${stopped} is stopped, and no other can be used; start it with "systole resource start ${stopped}"`;
}

/** The devices of the level that switch power, without those that cut a node off from its storage. */
function withPower(level: readonly LevelEntry[]): readonly LevelEntry[] {
  return level.filter(({ device }) => !device.cutsOff);
}

/**
 * Merges a request into the running fence. Returns false if a new fence is needed, which is the case only if the
 * running action is "on" and the request is "off" or "reboot".
 */
export function tryMergeRequest(running: Fence, { action, byHand }: FenceOrder): boolean {
  if (running.action === "on" && action !== "on") return false;
  // "off" overrides "reboot": a node that must stay down may not come back.
  if (action === "off" && running.action === "reboot") running.action = "off";
  if (byHand === true && running.action !== "on" && action !== "on") {
    running.requested = running.action;
    running.isAwaited = true;
  }
  return true;
}
