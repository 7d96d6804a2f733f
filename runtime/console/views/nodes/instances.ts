// Arranges the resource tree by node, for display.

import type { Activity, ResourceStatus } from "../../../model/status/schema.ts";
import type { ResourceWord } from "../../../model/status/states.ts";
import type { Snapshot } from "../../../web/contract.ts";
import { resourceWord } from "../../ui/states.tsx";

/** A primitive on one node, or nowhere. */
export interface Instance {
  readonly key: string;
  readonly resource: ResourceStatus;
  /** The outermost group or clone. */
  readonly parent: string | undefined;
  readonly activity: Activity | undefined;
  /** The position of `activity` among the resource's activities. */
  readonly index: number;
  /** The name of its state, such as "running". */
  readonly word: ResourceWord;
  readonly isFine: boolean;
}

/**
 * The instances by the name of their node. The key `undefined` has the primitives that are active nowhere. In each
 * list, the instances that need attention come first.
 */
export function instancesByNode({ status, states }: Snapshot): ReadonlyMap<string | undefined, readonly Instance[]> {
  const byNode = new Map<string | undefined, Instance[]>();
  const visit = (resource: ResourceStatus, parent: string | undefined): void => {
    const { id, kind, activities, members } = resource;
    const places = kind === "primitive" && activities.length === 0 ? [undefined] : activities;
    for (const [index, activity] of places.entries()) {
      const word = resourceWord(states, id, index);
      const isFine = states.legend.resources[word].tone === "good";
      const list = byNode.get(activity?.node) ?? [];
      list.push({ key: activity?.instance ?? id, resource, parent, activity, index, word, isFine });
      byNode.set(activity?.node, list);
    }
    for (const member of members) visit(member, parent ?? id);
  };
  for (const resource of status.resources) visit(resource, undefined);
  const urgency = Object.keys(states.legend.resources);
  const rank = ({ word, isFine }: Instance): number => (isFine ? urgency.length : urgency.indexOf(word));
  for (const list of byNode.values()) list.sort((a, b) => rank(a) - rank(b));
  return byNode;
}
