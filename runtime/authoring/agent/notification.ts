// Builds the notification for `agent run notify` from the requested event and the instances of the simulated cluster.

import { SystoleError } from "../../os/errors.ts";
import type { SimulatedCluster } from "./simulated-cluster.ts";

/** The meta attributes of a notification, under Pacemaker's names. */
export function notificationMeta(
  resource: string,
  { event, on, node }: { readonly event?: string; readonly on?: string; readonly node: string },
  cluster: SimulatedCluster,
): Record<string, string> {
  const [type, operation] = event?.split("-") ?? [];
  if (type === undefined || operation === undefined)
    throw new SystoleError("request-invalid", "Name the event with --event, such as --event pre-promote.");

  const running = cluster.instances(resource);
  const promoted = running.filter(({ role }) => role === "promoted");
  const meta: Record<string, string> = { notify_type: type, notify_operation: operation };
  const put = (kind: string, instances: readonly { readonly node: string }[]): void => {
    // Instances are numbered as a coordinator numbers them.
    meta[`notify_${kind}_resource`] = instances.map((_, index) => `${resource}:${index}`).join(" ") || " ";
    meta[`notify_${kind}_uname`] = instances.map((instance) => instance.node).join(" ") || " ";
  };

  for (const kind of ["start", "stop", "promote", "demote"])
    put(kind, kind === operation ? [{ node: on ?? node }] : []);
  put("active", running);
  put("promoted", promoted);

  return meta;
}
