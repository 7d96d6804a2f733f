// Finds restarts that the cluster would defer because the service is unmanaged. The callers refuse or announce such a
// restart, so that it never comes as a surprise.

import type { Element } from "../../kernel/cib/element.ts";
import { configurationAt } from "../../model/cib/configuration.ts";
import type { Moment } from "../../model/cib/moment.ts";
import { OCF } from "../../model/cib/ocf-codes.ts";
import { agentOf, baseId, primitivesOf, readParameters, readResource } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { digestText } from "../../model/history/digest-text.ts";
import { historiesOf, isLastOperation, recordedResult } from "../../model/history/entries.ts";
import type { ClusterStatus, ResourceStatus } from "../../model/status/schema.ts";
import { clusterStatus } from "../../model/status.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone, momentNow } from "../../os/time-zone.ts";
import { leftRunning } from "../left-running.ts";

/** A running primitive that the cluster neither stops nor starts. */
export interface Unmanaged {
  readonly resource: string;
  readonly node: string;
  /** Why it is unmanaged, such as "the cluster is in maintenance". */
  readonly cause: string;
  /** What ends that, such as `Run "systole maintenance off"`. */
  readonly remedy: string;
  /** When a deferred restart happens, such as `after "systole maintenance off"`. */
  readonly when: string;
}

export function unmanagedIn(cib: Element, isMeant: (resource: string) => boolean): Unmanaged[] {
  const left = leftRunning(cib).flatMap(({ node, offline, resources }) =>
    resources.filter(isMeant).map((resource) => ({ node, offline, resource })),
  );
  if (left.length === 0) return [];
  const status = clusterStatus(cib, undefined, { epochMs: Date.now(), zoneMinutes: localZone });
  return left.map(({ node, offline, resource }) => {
    if (offline) {
      const when = `when ${node} is back and managed again`;
      return { resource, node, cause: `${node} is offline`, remedy: `Start ${node}`, when };
    }
    const { cause, command } = causeOf(status, resource, node);
    return { resource, node, cause, remedy: `Run "${command}"`, when: `after "${command}"` };
  });
}

function causeOf(status: ClusterStatus, resource: string, node: string): { cause: string; command: string } {
  if (status.maintenance) return { cause: "the cluster is in maintenance", command: "systole maintenance off" };
  const contains = ({ id, members }: ResourceStatus): boolean => id === resource || members.some(contains);
  const outermost = (resources: readonly ResourceStatus[]): ResourceStatus | undefined => {
    const found = resources.find(contains);
    return found === undefined || found.maintenance || !found.managed ? found : outermost(found.members);
  };
  const owner = outermost(status.resources);
  if (owner === undefined)
    return { cause: `${node} is in maintenance`, command: `systole maintenance off --node ${node}` };
  const { id, maintenance } = owner;
  if (maintenance)
    return { cause: `${id} is in maintenance`, command: `systole resource update ${id} --meta maintenance=` };
  return { cause: `${id} is unmanaged`, command: `systole resource manage ${id}` };
}

/** The unmanaged services whose agent or parameters a change replaces, each with its announcement. */
export function deferredRestarts(before: Element, after: Element): { resource: string; text: string }[] {
  const moment = momentNow();
  const changed = unmanagedIn(
    after,
    (resource) => hasNewParameters(before, after, resource, moment) && !runsAsConfigured(after, resource, moment),
  );
  const announcements = changed.map(({ resource, cause, when }) => {
    const text = `${resource} keeps running with its old parameters: ${cause}. It is restarted or reloaded ${when}.`;
    return [text, { resource, text }] as const;
  });
  return [...new Map(announcements).values()];
}

/** Whether a primitive that both configurations have gets another agent or other parameters. */
export function hasNewParameters(before: Element, after: Element, primitive: string, moment: Moment): boolean {
  const [old, next] = [before, after].map((cib) => definitionOf(cib, primitive, moment));
  return old !== undefined && next !== undefined && (old.agent !== next.agent || old.digest !== next.digest);
}

/** Whether every instance was started with the configured agent and parameters, as after a change that was reverted. */
function runsAsConfigured(cib: Element, primitive: string, moment: Moment): boolean {
  const definition = definitionOf(cib, primitive, moment);
  const isCurrent = (history: Element): boolean => {
    const last = history.children.find(isLastOperation);

    // An instance that is stopped has no outdated parameters.
    if (recordedResult(last) === (last?.attributes["operation"] === "stop" ? OCF.ok : OCF.notRunning)) return true;
    return agentOf({ config: history }) === definition?.agent && last?.attributes["op-digest"] === definition.digest;
  };
  return nodeStates(cib)
    .flatMap(historiesOf)
    .filter(({ attributes }) => baseId(attributes["id"] ?? "") === primitive)
    .every(isCurrent);
}

export function definitionOf(
  cib: Element,
  primitive: string,
  moment: Moment,
): { agent: string; digest: string } | undefined {
  const place = resourcePlaces(cib).get(primitive);
  if (place === undefined) return undefined;
  const configuration = configurationAt(cib, moment);
  const top = place.parents.find((parent) => !place.parents.some(({ children }) => children.includes(parent)));
  const found = primitivesOf(readResource(configuration, top ?? place.element)).find(({ id }) => id === primitive);
  return found && { agent: agentOf(found), digest: md5Hex(digestText(readParameters(found, configuration.input))) };
}
