// Refuses a change that leaves a running service without its resource while the cluster cannot stop the service,
// because it is unmanaged or its node is offline. That covers a rename, an unclone, and any removal on an offline node.
// The service would run twice, or be stopped later although it is still configured.

import type { Element } from "../../kernel/cib/element.ts";
import { agentOf, baseId } from "../../model/cib/resources.ts";
import { nodeStates } from "../../model/cib/status-section.ts";
import { resourcePlaces } from "../../model/edits/plan.ts";
import { historiesOf } from "../../model/history/entries.ts";
import { refused } from "../../os/errors.ts";
import { momentNow } from "../../os/time-zone.ts";
import { activeServices, isLeftOn, type LeftRunning, leftRunning, leftRunningText } from "../left-running.ts";
import { definitionOf, unmanagedIn } from "./deferred-restarts.ts";

const STOP = "The cluster stops it as soon as its node is online and out of maintenance.";
const RISKS = {
  removed: `${STOP} New resources cannot start before that. To keep it running instead, run "systole resource release ID" before then.`,
  renamed: `${STOP} Only then does it start under the new id.`,
  surplus: "It keeps running on several nodes until they are online and out of maintenance.",
};

/**
 * Judges the running services that the cluster cannot stop now, and that the change removes, renames or unclones.
 * Without `force`, it refuses:
 * - a rename, because the service would later be stopped, and started again under its new id;
 * - the unclone of a service that runs on several nodes, because all copies would keep running;
 * - a removal on an offline node, because new resources cannot start until that node has stopped the service.
 *
 * A removal on an online node, and any forced change, only returns a warning. `force` is undefined if the operation has
 * no such option.
 * @throws SystoleError `unmanaged`
 */
export function checkRemovals(before: Element, after: Element, force: boolean | undefined): string[] {
  const old = resourcePlaces(before);
  const next = resourcePlaces(after);
  if (old === next) return [];

  const isCloned = (places: typeof old, id: string) => places.get(id)?.parents.some(({ name }) => name !== "group");
  const active = activeServices(before);
  const isKept = (id: string): boolean => next.has(id) && isCloned(old, id) === isCloned(next, id);
  if (active.every(({ resources }) => resources.every(isKept))) return [];

  const unstoppable = [...active.filter(({ offline }) => offline), ...leftRunning(before), ...leftRunning(after)];
  const unstoppableWhere = (isMeant: (id: string, offline: boolean) => boolean): LeftRunning[] =>
    active.flatMap(({ node, offline, resources: all }) => {
      const resources = all.filter((id) => isMeant(id, offline) && isLeftOn(unstoppable, id, node));
      return resources.length === 0 ? [] : [{ node, offline, resources }];
    });

  const renamed = unstoppableWhere((id) => !next.has(id)).length === 0 ? new Set() : renamedIds(before, after);
  const isRemoved = (id: string): boolean => old.has(id) && !next.has(id);
  const runsTwice = (id: string): boolean => active.filter(({ resources }) => resources.includes(id)).length > 1;

  // Surplus: a former clone that still runs on several nodes.
  const isSurplus = (id: string) => isCloned(old, id) === true && isCloned(next, id) === false && runsTwice(id);
  const dangerous = unstoppableWhere((id, offline) => renamed.has(id) || isSurplus(id) || (offline && isRemoved(id)));

  const riskOf = (services: readonly LeftRunning[]): string => {
    const ids = services.flatMap(({ resources }) => resources);
    return RISKS[ids.some(isSurplus) ? "surplus" : ids.some((id) => renamed.has(id)) ? "renamed" : "removed"];
  };

  const [first] = dangerous;
  if (force || first === undefined) {
    const all = unstoppableWhere((id) => renamed.has(id) || isSurplus(id) || isRemoved(id));
    return all.length === 0 ? [] : [`Still running: ${leftRunningText(all)}. ${riskOf(all)}`];
  }

  const cause = unmanagedIn(before, (id) => first.resources.includes(id))[0];
  const step = first.offline ? `Start ${first.node}` : (cause?.remedy ?? "Make the change without the maintenance");
  const remedy = `${step} first${force === undefined ? "" : ", or apply the change with --force"}.`;
  const what = `this removes, renames or unclones unmanaged services that still run: ${leftRunningText(dangerous)}`;
  throw refused("unmanaged", `Nothing was changed: ${what}. The cluster cannot stop them now. ${remedy}`);
}

/**
 * The former ids of renamed resources. An id counts as renamed if it has a history, is not configured after the change,
 * and has the agent and parameters of a resource that the change adds.
 */
function renamedIds(before: Element, after: Element): Set<string> {
  const moment = momentNow();
  const old = resourcePlaces(before);
  const next = resourcePlaces(after);
  const keyOf = (cib: Element, id: string): string => {
    const definition = definitionOf(cib, id, moment);
    return `${definition?.agent} ${definition?.digest}`;
  };
  const added = new Set([...next.keys()].filter((id) => !old.has(id)).map((id) => keyOf(after, id)));

  const histories = nodeStates(before).flatMap(historiesOf);
  const idOf = ({ attributes }: Element): string => baseId(attributes["id"] ?? "");
  const isAdded = (config: Element): boolean =>
    config.children.some(({ attributes }) => added.has(`${agentOf({ config })} ${attributes["op-digest"]}`)) ||
    (old.has(idOf(config)) && added.has(keyOf(before, idOf(config))));
  return new Set(histories.filter((history) => !next.has(idOf(history)) && isAdded(history)).map(idOf));
}
