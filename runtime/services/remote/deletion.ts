// Refuses to delete a remote node that may still run services. After a restart of all members, only the configuration
// would show that the node exists.

import type { Element } from "../../kernel/cib/element.ts";
import { isSeen, type RemoteNode, remoteNodes } from "../../model/cib/remote-nodes.ts";
import { commandLine } from "../../model/command-line.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { remoteKeyRecords } from "../../model/records/cluster-secrets.ts";
import { activeResources } from "../controller/status/history.ts";
import { unobservedOn } from "../start-records/reported.ts";

/** Why the change is refused, if it is. */
export function refusedDeletion(previous: Element, next: Element): string | undefined {
  const before = remoteNodes(previous);
  if (before.size === 0) return undefined;

  const after = remoteNodes(next);
  const keys = remoteKeyRecords(previous);
  const deleted = [...before.values()].filter(({ name }) => !after.has(name) && keys.has(name));
  // A guest may be deleted together with its host: the host is then stopped as an orphan, which ends the guest's
  // services.
  const left = deleted.filter(({ host }) => host === undefined || resourcePlaces(next).has(host));
  return left.map((node) => obstacleOf(previous, node)).find((text) => text !== undefined);
}

function obstacleOf(cib: Element, { name, kind }: RemoteNode): string | undefined {
  const services = new Set([...activeResources(cib, name), ...unobservedOn(cib, name).map(({ id }) => id)]);
  const refusal = `The node ${name} cannot be deleted, because`;
  if (kind !== "remote") {
    const standby = commandLine("standby", name);
    return services.size === 0 ? undefined : `${refusal} it runs ${[...services].join(", ")}. First run "${standby}".`;
  }

  const confirm = `If its machine is off, run "${commandLine("fence", "confirm", name)}".`;
  if (!isSeen(cib, name))
    return `${refusal} no member has connected to it since the cluster started, so it may run services. Enable its connection, and end any maintenance. ${confirm}`;
  if (services.size === 0) return undefined;

  const remove = commandLine("remote", "remove", name);
  return `${refusal} it may run ${[...services].join(", ")}. End any maintenance, and run "${remove}". ${confirm}`;
}
