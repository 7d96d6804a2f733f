// Tells the scheduler whether a partition without quorum can start anything.
//
// Pacemaker starts resources without quorum if no-quorum-policy is freeze, ignore or demote, and its CIBs are planned
// accordingly. Systole never does. So a plan for a Systole CIB without quorum must not promise a start, nor stop a
// service in order to move it or to make room.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Properties } from "./cib/properties.ts";
import { configSection, RECORD_SET } from "./cib/sections.ts";

/** True for a CIB of a Systole cluster, which has the property set with Systole's records. */
export function startsNeedQuorum(cib: Element): boolean {
  return childNamed(configSection(cib, "crm_config"), "cluster_property_set", RECORD_SET) !== undefined;
}

export function keepsServicesWithoutQuorum({ noQuorumPolicy }: Properties): boolean {
  return noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore";
}

/**
 * True if services keep running without quorum, but nothing may start. Under the other policies, everything stops
 * anyway.
 */
export function standsStillWithoutQuorum(cib: Element, properties: Properties): boolean {
  return (keepsServicesWithoutQuorum(properties) || properties.noQuorumPolicy === "demote") && startsNeedQuorum(cib);
}
