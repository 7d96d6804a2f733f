// Tells the scheduler whether a partition without quorum can start anything.
//
// Pacemaker does under no-quorum-policy freeze and ignore, and its CIBs are planned accordingly. Systole never does, so a plan for one of its own CIBs must
// not stop a service in order to move it or to make room, nor promise a start.

import { childNamed, type Element } from "../kernel/cib/element.ts";
import type { Properties } from "./cib/properties.ts";
import { configSection } from "./cib/sections.ts";

/** Systole keeps its records in this property set from the first quorum on. */
export function startsNeedQuorum(cib: Element): boolean {
  return childNamed(configSection(cib, "crm_config"), "cluster_property_set", "systole-cluster") !== undefined;
}

export function keepsServicesWithoutQuorum({ noQuorumPolicy }: Properties): boolean {
  return noQuorumPolicy === "freeze" || noQuorumPolicy === "ignore";
}
