// Tells the scheduler whether a partition without quorum can start anything.
//
// Pacemaker does under no-quorum-policy freeze, ignore and demote, and its CIBs are planned accordingly. Systole never
// does, so a plan for one of its own CIBs must not stop a service in order to move it or to make room, nor promise a
// start.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Properties } from "./cib/properties.ts";
import { configSection, RECORD_SET } from "./cib/sections.ts";

export function startsNeedQuorum(cib: Element): boolean {
  return childNamed(configSection(cib, "crm_config"), "cluster_property_set", RECORD_SET) !== undefined;
}

export function keepsServicesWithoutQuorum({ noQuorumPolicy }: Properties): boolean {
  return noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore";
}

/** No start is promised without quorum. Under the other policies, everything stops anyway. */
export function standsStillWithoutQuorum(cib: Element, properties: Properties): boolean {
  return (keepsServicesWithoutQuorum(properties) || properties.noQuorumPolicy === "demote") && startsNeedQuorum(cib);
}
