// Parses Pacemaker's notify_* meta attributes into the SDK's notification.

import type { CloneInstance, Notification } from "../../sdk/mod.ts";
import { baseId } from "../model/cib/resources.ts";
import { compareText } from "../model/values/text.ts";
import type { AgentCall } from "./calls.ts";

function splitList(text = ""): string[] {
  return text.split(" ").filter((word) => word !== "");
}

/** Resources and nodes are parallel lists. */
function instancesIn({ meta, resource }: AgentCall, kind: string): CloneInstance[] {
  const nodes = splitList(meta[`notify_${kind}_uname`]);
  // Only unique clones have stable instance numbers.
  const isUnique = resource.id !== baseId(resource.id);
  const found = splitList(meta[`notify_${kind}_resource`]).flatMap((instance, index) => {
    const node = nodes[index];
    return node === undefined ? [] : [{ instance: isUnique ? instance : baseId(instance), node }];
  });
  return found.sort((a, b) => compareText(a.node, b.node) || compareText(a.instance, b.instance));
}

/** Undefined if the call is not a notification. */
export function notificationOf(call: AgentCall): Notification | undefined {
  const { notify_type: type, notify_operation: operation } = call.meta;
  if (type !== "pre" && type !== "post") return undefined;
  if (operation !== "start" && operation !== "stop" && operation !== "promote" && operation !== "demote")
    return undefined;

  const cutOff = instancesIn(call, "cut_off");
  return {
    type,
    operation,
    starting: instancesIn(call, "start"),
    stopping: instancesIn(call, "stop"),
    promoting: instancesIn(call, "promote"),
    demoting: instancesIn(call, "demote"),
    active: instancesIn(call, "active"),
    promoted: instancesIn(call, "promoted"),
    ...(cutOff.length === 0 ? {} : { cutOff }),
    meta: call.meta,
  };
}
