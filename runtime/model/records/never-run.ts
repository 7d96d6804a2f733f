// The record of the resources that have never run. Only a change that adds a resource puts it there, so whatever comes
// from an earlier release, from Pacemaker or from a backup counts as having run.
//
// Each change adds properties of its own, and only the coordinator shortens them, so neither overwrites the other.

import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import type { CibEdit } from "../../kernel/messages.ts";
import { flatMap, memoize } from "../../kernel/objects.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { idOf } from "../cib/elements.ts";
import { recordedIds } from "../cib/implicit-resources.ts";
import { isResource, primitivesIn } from "../cib/resources.ts";
import { configSection } from "../cib/sections.ts";
import { clusterRecordEdit, NEVER_RUN, safetyRecords } from "./safety-state.ts";

/** So many of the longest ids fit into one value. */
const IDS_PER_PROPERTY = 1000;
const NOBODY: ReadonlySet<string> = new Set();

const idsIn = ({ attributes }: Element): string[] => attributes["value"]?.split(" ") ?? [];

const listedIn = memoize((properties: Element): ReadonlySet<string> => {
  const pairs = flatMap(properties.children, ({ children }) => children);
  const records = pairs.filter(({ attributes }) => attributes["name"]?.startsWith(NEVER_RUN.name));
  return new Set(flatMap(records, idsIn));
});

/** The ids of primitives, and of the parts of bundles. */
export function neverRun(cib: Element): ReadonlySet<string> {
  const properties = configSection(cib, "crm_config");
  return properties === undefined ? NOBODY : listedIn(properties);
}

/** A fence device has no stop, and the content of a bundle can get nothing fenced but its container. */
const servicesOf = memoize((resource: Element): readonly string[] => {
  const primitives = resource.name === "primitive" ? [resource] : primitivesIn(resource);
  const exempt = primitives.filter(({ attributes }) => resource.name === "bundle" || attributes["class"] === "stonith");
  return recordedIds(resource).filter((id) => !exempt.map(idOf).includes(id));
});

const servicesIn = memoize((resources: Element): ReadonlyMap<string, Element> => {
  const services = new Map<string, Element>();
  for (const resource of resources.children.filter(isResource))
    for (const id of servicesOf(resource)) services.set(id, resource);
  return services;
});

/** The ids that the record can list, each with its top-level resource. */
export function configuredServices(cib: Element): ReadonlyMap<string, Element> {
  const resources = configSection(cib, "resources");
  return resources === undefined ? new Map() : servicesIn(resources);
}

function isFromPacemaker(cib: Element): boolean {
  return literalValue(configSection(cib, "crm_config"), "cluster_property_set", "dc-version") !== undefined;
}

/** Completes a change with the record of the resources that it adds. */
export function withNewResources(previous: Element, next: Element): Element {
  const [before, after] = [configuredServices(previous), configuredServices(next)];
  if (before === after || (isFromPacemaker(next) && !isFromPacemaker(previous))) return next;

  const added = [...after.keys()].filter((id) => !before.has(id));
  const edits: CibEdit[] = [];
  while (added.length > 0) {
    const name = `${NEVER_RUN.name}${versionOf(previous).epoch}-${edits.length}`;
    edits.push(clusterRecordEdit(next, name, added.splice(0, IDS_PER_PROPERTY).join(" ")));
  }

  // If the record does not fit, they count as having run.
  const edited = applyEdits(next, edits);
  return edited.ok ? edited.cib : next;
}

/** Takes resources off the record. */
export function delistingEdits(cib: Element, ids: ReadonlySet<string>): CibEdit[] {
  return safetyRecords(cib).flatMap(({ kind, name, pair, path }): CibEdit[] => {
    if (kind !== NEVER_RUN || !idsIn(pair).some((id) => ids.has(id))) return [];

    const rest = idsIn(pair).filter((id) => !ids.has(id));
    return [
      rest.length === 0 ? { edit: "delete", path } : { edit: "set", path, attributes: { name, value: rest.join(" ") } },
    ];
  });
}

export function withoutNeverRun(cib: Element): Element {
  const edited = applyEdits(cib, delistingEdits(cib, neverRun(cib)));
  return edited.ok ? edited.cib : cib;
}
