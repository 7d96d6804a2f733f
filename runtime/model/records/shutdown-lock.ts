// Shutdown locks. With the property shutdown-lock, a service that stops because its node shuts down cleanly waits for
// that node, and does not move.
//
// As in Pacemaker, the lock is an attribute of the service's <lrm_resource> on that node, with the time of the
// shutdown.

import { childNamed, childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration } from "../cib/configuration.ts";
import { propertiesIn } from "../cib/properties.ts";
import { fenceDevicesOf, primitiveIds } from "../cib/resources.ts";
import { commandLine } from "../command-line.ts";
import { historiesOf } from "../history/entries.ts";
import { formatRoughDuration } from "../values/duration.ts";

export const SHUTDOWN_LOCK = "shutdown-lock";

export function isLocked(history: Element): boolean {
  return history.attributes[SHUTDOWN_LOCK] !== undefined;
}

/** The services that a shutdown locks: none without the property, and never those in clones and bundles. */
export const lockableServices = cachedPerConfiguration((configuration): ReadonlySet<string> => {
  if (!propertiesIn(configuration).shutdownLock) return new Set();

  const resources = childNamed(configuration.element, "resources")?.children ?? [];
  const ids = new Set(resources.filter(({ name }) => name === "primitive" || name === "group").flatMap(primitiveIds));
  for (const { id } of fenceDevicesOf(configuration)) ids.delete(id);
  return ids;
});

/** The nodes for which a part of this resource waits. */
export function lockingNodes(cib: Element, resource: Element): string[] {
  const ids = primitiveIds(resource);
  const holds = (history: Element) => isLocked(history) && ids.includes(history.attributes["id"] ?? "");
  return childrenNamed(childNamed(cib, "status"), "node_state")
    .filter((state) => historiesOf(state).some(holds))
    .map(({ attributes: { uname = "" } }) => uname);
}

/** One message for each node that services wait for. */
export function shutdownLockTexts(cib: Element, configuration: Configuration, nowEpochSeconds: number): string[] {
  const lockable = lockableServices(configuration);
  const limitSeconds = Math.round(propertiesIn(configuration).shutdownLockMs / 1000);

  return childrenNamed(lockable.size === 0 ? undefined : childNamed(cib, "status"), "node_state").flatMap((state) => {
    const locks = historiesOf(state).filter((one) => isLocked(one) && lockable.has(one.attributes["id"] ?? ""));
    if (locks.length === 0) return [];

    const { uname = "" } = state.attributes;
    const ids = locks.map(({ attributes: { id = "" } }) => id);
    const leftSeconds = Number(locks[0]?.attributes[SHUTDOWN_LOCK]) + limitSeconds - nowEpochSeconds;
    const until = limitSeconds === 0 ? "" : `, for ${formatRoughDuration(leftSeconds)} more`;
    const command = commandLine("resource", "cleanup", "--node", uname);
    return [
      `${formatWaiting(ids, uname)}, which was stopped cleanly (shutdown-lock)${until}. Bring ${uname} back, or release the lock with "${command}".`,
    ];
  });
}

const MAX_NAMED = 5;

export function formatWaiting(services: readonly string[], node: string): string {
  const subject = services.length > MAX_NAMED ? `${services.length} services` : services.join(", ");
  return `${subject} ${services.length === 1 ? "waits" : "wait"} for ${node}`;
}
