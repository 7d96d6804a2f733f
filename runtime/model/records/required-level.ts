// The feature level that a configuration demands of every member. An older one would misplace the services of remote
// nodes, and enforce no ACL.
//
// Two rules keep it out: members drop its datagrams (node/network/worker.ts), and it cannot open a store that has this
// configuration (node/store/format.ts). Every quorum includes a node that has stored the configuration, so no quorum
// includes an older member.

import type { Element } from "../../kernel/cib/element.ts";
import { FEATURES } from "../../kernel/release.ts";
import { literalValue } from "../cib/attribute-sets.ts";
import { configSection } from "../cib/sections.ts";
import { ACTIVATION_PREFIX } from "./activation.ts";
import { remoteKeyRecords } from "./cluster-secrets.ts";

/**
 * 0 if any release will do. Only records count that earlier releases never write, so that nothing that they have stored
 * can split a rolling upgrade.
 */
export function requiredLevel(cib: Element): number {
  const hasAcls = literalValue(
    configSection(cib, "crm_config"),
    "cluster_property_set",
    `${ACTIVATION_PREFIX}enable-acl`,
  );
  return Math.max(
    hasAcls === undefined ? 0 : FEATURES.acls,
    remoteKeyRecords(cib).size === 0 ? 0 : FEATURES.clusterSecrets,
  );
}
