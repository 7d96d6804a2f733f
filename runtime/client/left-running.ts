// Finds the unmanaged services that keep running when their node or the whole cluster stops.

import { applyEdits } from "../kernel/cib/edits.ts";
import type { Element } from "../kernel/cib/element.ts";
import { configurationAt } from "../model/cib/configuration.ts";
import { idOf } from "../model/cib/elements.ts";
import { baseId } from "../model/cib/resources.ts";
import { nodeStates } from "../model/cib/status-section.ts";
import { momentNow } from "../os/time-zone.ts";
import { unmanagedServices } from "../services/controller/maintenance/unmanaged.ts";
import { activeResources } from "../services/controller/status/history.ts";
import { endedEdits, isDown } from "../services/controller/status/node-states.ts";

/** The unmanaged primitives that are active on one node. */
export interface LeftRunning {
  readonly node: string;
  /** The node has stopped already, for example with `stop --keep-services`. */
  readonly offline: boolean;
  readonly resources: readonly string[];
}

export function leftRunning(cib: Element): LeftRunning[] {
  const configuration = configurationAt(cib, momentNow());
  return servicesByNode(cib, (id) => unmanagedServices(cib, configuration, id));
}

/** The primitives that offline nodes have left running, whether or not they are managed again. */
export function leftOffline(cib: Element): LeftRunning[] {
  return activeServices(cib).filter(({ offline }) => offline);
}

/**
 * The CIB as the coordinator plans with it: without the histories of the remote connections and fence devices on
 * members that are down, because those ended with the member's process.
 */
export function withoutEnded(cib: Element): Element {
  const edits = nodeStates(cib)
    .filter(isDown)
    .flatMap((state) => endedEdits(cib, state, idOf(state)));
  const edited = edits.length === 0 ? undefined : applyEdits(cib, edits);
  return edited?.ok ? edited.cib : cib;
}

/** The primitives that are active on each node, managed or not. */
export function activeServices(cib: Element): LeftRunning[] {
  return servicesByNode(cib, (id) => activeResources(cib, id));
}

function servicesByNode(cib: Element, servicesOn: (nodeId: string) => string[]): LeftRunning[] {
  return nodeStates(cib).flatMap((state) => {
    const { id = "", uname: node = id } = state.attributes;
    const resources = [...new Set(servicesOn(id).map(baseId))].sort();
    return resources.length === 0 ? [] : [{ node, offline: isDown(state), resources }];
  });
}

export function isLeftOn(left: readonly LeftRunning[], resource: string, node: string): boolean {
  return left.some((entry) => entry.node === node && entry.resources.includes(resource));
}

/** "db, web on n1; mail on n3 (offline)" */
export function leftRunningText(left: readonly LeftRunning[]): string {
  return left
    .map(({ node, offline, resources }) => `${resources.join(", ")} on ${node}${offline ? " (offline)" : ""}`)
    .join("; ");
}
