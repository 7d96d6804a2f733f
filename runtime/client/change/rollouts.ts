// Finds the rollouts (replacements of a bundle's containers, one at a time) that a change causes. The change's preview
// shows them, and its wait includes them.

import { type Element, sameElement } from "../../kernel/cib/element.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import type { Rollout } from "../../model/records/rollouts.ts";

interface Planned {
  readonly cib: Element;
  readonly rollouts?: readonly Rollout[];
}

const CONTAINER_SECTIONS: ReadonlySet<string> = new Set(["podman", "network", "storage"]);

/** The rollouts that the change begins, alters or resumes. */
export function causedRollouts(before: Planned, after: Planned): Rollout[] {
  return (after.rollouts ?? []).filter(({ bundle, state }) => {
    const wasHalted = before.rollouts?.some((earlier) => earlier.bundle === bundle && earlier.state === "halted");
    const isNew = !before.rollouts?.some((earlier) => earlier.bundle === bundle);
    return ((wasHalted || isNew) && state === "running") || hasNewContainers(before.cib, after.cib, bundle);
  });
}

export function hasNewContainers(before: Element, after: Element, bundle: string): boolean {
  const sectionsIn = (cib: Element): Element => {
    const children = resourcePlaces(cib).get(bundle)?.element.children ?? [];
    return { name: "bundle", attributes: {}, children: children.filter(({ name }) => CONTAINER_SECTIONS.has(name)) };
  };
  return !sameElement(sectionsIn(before), sectionsIn(after));
}
