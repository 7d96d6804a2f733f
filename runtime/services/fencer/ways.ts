// How a victim can be fenced now: through which devices, and what stands in the way if through none.

import type { Element } from "../../kernel/cib/element.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { agentRefusal } from "../../model/fence-agents.ts";
import { compareText } from "../../model/values/text.ts";
import { lettingIn } from "./cutting.ts";
import { canFence, deviceOn, type FenceAction, type FenceDevice } from "./devices.ts";
import { type Fence, waysFor } from "./fence.ts";
import type { FenceOrder, Task } from "./terms.ts";
import type { Trust } from "./trust.ts";

/** What can be tried, best first; empty with the reason. */
export interface Ways {
  readonly ways: readonly (readonly Task[])[];
  readonly refusal: string;
}

/** `callerOf`: the name of the member that would call the device; undefined when none may. */
export function waysNow(
  cib: Element | undefined,
  { target, action }: { readonly target: string; readonly action: FenceAction },
  trust: Trust,
  callerOf: (device: FenceDevice) => string | undefined,
  moment?: Moment,
): Ways {
  const isReachable = (device: FenceDevice): boolean => callerOf(device) !== undefined;
  const asCalled = (device: FenceDevice): FenceDevice => deviceOn(device, callerOf(device) ?? "");
  const letIn = cib === undefined || action !== "on" ? [] : lettingIn(cib, target, moment);
  // A node that is here has power, and wants its storage; one that is away cannot let itself in.
  if (letIn.some(({ device }) => isReachable(device))) return { ways: [letIn], refusal: "" };
  const isUsable = (device: FenceDevice): boolean => isReachable(device) && canFence(asCalled(device), target);
  const found = (cib === undefined ? [] : waysFor(cib, target, isUsable, moment)).map((way) =>
    way.map((task) => ({ ...task, device: asCalled(task.device) })),
  );
  const all = action === "on" ? found.map(withPower).filter((way) => way.length > 0) : found;
  // A refused agent is left out here, not only by the host: a node of an earlier release would run it.
  const objectionTo = (way: readonly Task[]): string | undefined =>
    way.map(({ device }) => agentRefusal(device.type)).find((text) => text !== undefined) ?? trust.objection(way);
  const ways = all.filter((way) => objectionTo(way) === undefined);
  const objection = all.map(objectionTo).find((text) => text !== undefined);
  const none = `no fence device is configured for ${target} that can be used from the nodes that are here; add one, or list the node in its pcmk_host_list`;
  return { ways, refusal: objection ?? none };
}

/** Without what switches no power. */
function withPower(way: readonly Task[]): readonly Task[] {
  return way.filter(({ device }) => !device.cutsOff);
}

/** Those that wait for a device: who has to go off comes first. */
export function queueOf(fences: Iterable<Fence>): readonly Fence[] {
  const queued = [...fences].filter(({ phase }) => phase === "queue");
  return queued.sort((one, other) => compareText(one.want, other.want));
}

/** Whether a fence that is under way is an answer to who asks for this, too. What switches a node on is none to who wants it off. */
export function joins(running: Fence, { action, byHand }: FenceOrder): boolean {
  if (running.action === "on" && action !== "on") return false;
  // Off is the stronger wish, because what one wants to stay down may not come up for another.
  if (action === "off" && running.action === "reboot") running.action = "off";
  if (byHand === true && running.action !== "on" && action !== "on") {
    running.requested = running.action;
    running.isAwaited = true;
  }
  return true;
}
