// Tells the scheduler whether a partition without quorum can start anything.
//
// Pacemaker does under no-quorum-policy freeze, ignore and demote, and its CIBs are planned accordingly. Systole never
// does, so a plan for one of its own CIBs must not stop a service in order to move it or to make room, nor promise a
// start.

import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Properties } from "./cib/properties.ts";
import { configSection } from "./cib/sections.ts";

/** Systole keeps its records in this property set from the first quorum on. */
const OWN_SET = "systole-cluster";

export function startsNeedQuorum(cib: Element): boolean {
  return childNamed(configSection(cib, "crm_config"), "cluster_property_set", OWN_SET) !== undefined;
}

export function keepsServicesWithoutQuorum({ noQuorumPolicy }: Properties): boolean {
  return noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore";
}

/** No start is promised without quorum. Under the other policies, everything stops anyway. */
export function standsStillWithoutQuorum(cib: Element, properties: Properties): boolean {
  return (keepsServicesWithoutQuorum(properties) || properties.noQuorumPolicy === "demote") && startsNeedQuorum(cib);
}

/** For an injected bug: the CIB as Pacemaker would have it, whose plans start resources without quorum. */
export function withoutStandstill(cib: Element): Element {
  const path = [{ name: "configuration" }, { name: "crm_config" }, { name: "cluster_property_set", id: OWN_SET }];
  const edited = applyEdits(cib, [{ edit: "delete", path }]);
  return edited.ok ? edited.cib : cib;
}
