// `resource start` and `resource stop`, `manage` and `unmanage`: the meta attributes target-role and is-managed.

import type { Element } from "../../kernel/cib/element.ts";
import { idOf } from "../cib/elements.ts";
import { roleLimitIn, unmanages } from "../cib/resource-settings.ts";
import { isResource } from "../cib/resources.ts";
import { isUnpromotedRole } from "../values/text.ts";
import { defaultsTarget, metaTarget } from "./meta.ts";
import { deleteOption, type OptionTarget, readOption, setOption } from "./options.ts";
import { type EditResult, findResource, plan, type ResourcePlace, resourcePlaces } from "./plan.ts";

export function isStopped(element: Element): boolean {
  return roleLimitIn(readOption(metaTarget({ element, path: [] }), "target-role")) === "Stopped";
}

/**
 * Enables a resource by deleting its target-role. If the resource defaults say Stopped, it sets Started instead.
 * `selected`: the resources that the same command starts.
 */
export function startEdits(cib: Element, id: string, selected: readonly string[] = []): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;
  const stoppedParent = place.parents.find(isStopped);
  if (stoppedParent !== undefined) {
    const parent = stoppedParent.attributes["id"];
    return {
      refused: `"${id}" is in the ${stoppedParent.name} "${parent}", which is stopped as a whole. Start "${parent}".`,
    };
  }
  const optionTarget = metaTarget(place);
  const isStoppedByDefault = roleLimitIn(readOption(defaultsTarget(cib), "target-role")) === "Stopped";
  const edits = isStoppedByDefault
    ? setOption(cib, optionTarget, "target-role", "Started")
    : deleteOption(optionTarget, "target-role");
  const notes = membersBelow(place.element)
    .filter((member) => isStopped(member) && !selected.includes(idOf(member)))
    .map((member) => `"${idOf(member)}" in "${id}" stays stopped, because it has its own target-role.`);
  return plan(edits, edits.length === 0 ? `"${id}" is already enabled.` : `"${id}" will be started.`, notes);
}

export function stopEdits(cib: Element, id: string): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const isActiveRole = (role: string): boolean => roleLimitIn(role) === undefined;
  const edits = [
    ...setOption(cib, metaTarget(place), "target-role", "Stopped"),
    ...overridesBelow(cib, place, "target-role", isActiveRole).flatMap((target) => deleteOption(target, "target-role")),
  ];

  // Whether it does stop depends on maintenance and on other resources.
  const summary = `"${id}" is now disabled, which tells the cluster to stop it.`;
  return plan(edits, edits.length === 0 ? `"${id}" is already disabled.` : summary, stopNotes(cib, place));
}

function stopNotes(cib: Element, place: ResourcePlace): string[] {
  const id = idOf(place.element);
  // A member's own target-role=Unpromoted is left in place, because deleting it would let the next start promote the
  // member.
  const notes = overridesBelow(cib, place, "target-role", isUnpromotedRole).map(({ owner }) => {
    const member = owner?.attributes["id"];
    return `"${member}" in "${id}" keeps running, because it has its own target-role. Run "systole resource stop ${member}".`;
  });
  if (isUnpromotedRole(readOption(metaTarget(place), "target-role"))) {
    const restore = `systole resource update ${id} --meta target-role=Unpromoted`;
    notes.push(
      `This replaces target-role=Unpromoted, so a start may promote "${id}". To prevent that, start it with "${restore}".`,
    );
  }

  const group = place.parents.find((parent) => parent.name === "group");
  const later = group?.children.slice(group.children.indexOf(place.element) + 1).filter(isResource) ?? [];
  if (group !== undefined && later.length > 0)
    notes.push(`The members after "${id}" in the group "${idOf(group)}" must stop first.`);
  for (const device of later.map(idOf).filter((member) => resourcePlaces(cib).get(member)?.isFenceDevice))
    notes.push(`That includes the fence device "${device}". It is not disabled by this.`);
  return notes;
}

/**
 * The members whose own value of a meta attribute passes `isMeant`, and so overrides this resource's. Fence devices are
 * left out, and keep their value.
 */
function overridesBelow(
  cib: Element,
  { element }: ResourcePlace,
  name: string,
  isMeant: (value: string) => boolean,
): OptionTarget[] {
  return membersBelow(element)
    .flatMap((member) => resourcePlaces(cib).get(idOf(member)) ?? [])
    .filter(({ isFenceDevice }) => !isFenceDevice)
    .map(metaTarget)
    .filter((target) => {
      const value = readOption(target, name);
      return value !== undefined && isMeant(value);
    });
}

/** Makes a resource managed (`wanted`) or unmanaged. `selected`: the resources that the same command changes. */
export function manageEdits(cib: Element, id: string, wanted: boolean, selected: readonly string[] = []): EditResult {
  const place = findResource(cib, id);
  if ("refused" in place) return place;

  const optionTarget = metaTarget(place);
  if (!wanted) {
    const manages = (value: string): boolean => !unmanages("is-managed", value);
    const edits = [
      ...setOption(cib, optionTarget, "is-managed", "false"),
      ...overridesBelow(cib, place, "is-managed", manages).flatMap((target) => deleteOption(target, "is-managed")),
    ];
    if (edits.length === 0) return plan([], `"${id}" is already unmanaged.`);
    const notes = ["Its monitors keep running. The cluster neither starts nor stops it, even if it fails."];
    return plan(edits, `"${id}" is now unmanaged.`, notes);
  }

  const parent = place.parents.find(isUnmanaged)?.attributes["id"];
  if (parent !== undefined) {
    return {
      refused: `"${id}" is in "${parent}", which is unmanaged as a whole. Run "systole resource manage ${parent}".`,
    };
  }

  const isUnmanagedByDefault = unmanages("is-managed", readOption(defaultsTarget(cib), "is-managed"));
  const edits = isUnmanagedByDefault
    ? setOption(cib, optionTarget, "is-managed", "true")
    : deleteOption(optionTarget, "is-managed");
  const notes = membersBelow(place.element)
    .filter((member) => isUnmanaged(member) && !selected.includes(idOf(member)))
    .map((member) => `"${idOf(member)}" in "${id}" stays unmanaged, because it has its own is-managed.`);
  return plan(edits, edits.length === 0 ? `"${id}" is already managed.` : `"${id}" is managed again.`, notes);
}

export function isUnmanaged(element: Element): boolean {
  return unmanages("is-managed", readOption(metaTarget({ element, path: [] }), "is-managed"));
}

function membersBelow(parent: Element): Element[] {
  return parent.children.flatMap((child) =>
    child.name === "primitive" || child.name === "group" ? [child, ...membersBelow(child)] : [],
  );
}
