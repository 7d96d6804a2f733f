// The defaults that this release has changed, and the resources that each affects. Every release replaces the table.
//
// The rows name bundled agents, because a trait describes an agent, and not the step between two releases.

import type { Problem } from "../../advice/problem.ts";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import {
  agentOf,
  type ConfiguredResource,
  isDisabled,
  readParameters,
  readPrimitives,
} from "../../model/cib/resources.ts";
import { isPromotable, mayDeclareData } from "../../model/records/preflight/targets.ts";
import { sharedRecord } from "../../model/records/shared-record.ts";
import { isTrue } from "../../model/values/text.ts";
import { momentNow } from "../../os/time-zone.ts";

interface Candidate {
  readonly resource: ConfiguredResource;
  readonly parameters: ReadonlyMap<string, string>;
  readonly cib: Element;
}

interface ChangedDefault {
  /** Absent: all. */
  readonly agents?: readonly string[];
  readonly affects: (candidate: Candidate) => boolean;
  /** What changes, and what the operator can do. A command in it must work while nodes run the previous release. */
  readonly describe: (id: string) => string;
}

const CHANGED_DEFAULTS: readonly ChangedDefault[] = [
  {
    agents: ["ocf:systole:postgresql"],
    affects: ({ resource, parameters }) => isPromotable(resource) && !parameters.has("synchronous"),
    describe: (id) =>
      `Commits of ${id} will wait for a standby, as with synchronous=preferred, unless you have set synchronous_standby_names. To opt out, and accept that a failover can lose commits: systole resource update ${id} --param synchronous=off`,
  },
  {
    agents: ["ocf:systole:postgresql", "ocf:systole:redis"],
    affects: ({ resource }) => isPromotable(resource),
    describe: (id) =>
      `After a failover of ${id}, the data of the former primary will be kept as a copy. Leave room for a second copy on each node. Without that room, the replica waits.`,
  },
  {
    agents: ["ocf:systole:virtual-machine"],
    affects: () => true,
    describe: (id) =>
      `If a writable disk of ${id} has cache='unsafe', the guest will boot with cache='writeback' instead, which obeys its flushes and can be slower.`,
  },
  {
    agents: ["ocf:systole:mariadb"],
    affects: () => true,
    describe: (id) =>
      `If ${id} has a binary log, it will sync that log at each commit from its next start, which slows commits. A sync_binlog in its option file takes precedence.`,
  },
  {
    agents: ["ocf:systole:mariadb"],
    affects: ({ resource, parameters, cib }) =>
      isTrue(parameters.get("siteDefaults")) &&
      !parameters.has("dataDirectory") &&
      sharedRecord(cib, resource.id) === undefined,
    describe: (id) =>
      `No data directory is recorded for ${id}. Unless its option file sets datadir, it will use the server's built-in directory, which may not be /var/lib/mysql. If its data is elsewhere, set the parameter dataDirectory.`,
  },
  {
    affects: ({ resource, cib }) => isDisabled(resource) && !isPromotable(resource) && mayDeclareData(resource, cib),
    describe: (id) =>
      `${id} is stopped, so the cluster will not learn which node has its local data, if any. It stays with the node of its next start. To choose that node: systole resource move ${id} NODE`,
  },
];

/** A warning for each resource and each changed default that affects it. */
export function changedDefaultProblems(cib: Element): Problem[] {
  const configuration = configurationAt(cib, momentNow());
  return readPrimitives(configuration).flatMap((resource) => {
    const candidate = { resource, parameters: readParameters(resource, configuration.input), cib };
    return CHANGED_DEFAULTS.filter(
      ({ agents, affects }) => (agents?.includes(agentOf(resource)) ?? true) && affects(candidate),
    ).map(({ describe }) => problem("default-changed", describe(resource.id), resource.id));
  });
}
