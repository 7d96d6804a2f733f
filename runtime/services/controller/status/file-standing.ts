// Where a service runs, as far as that matters for a change of its files (planning/file-changes.ts).

import type { Element } from "../../../kernel/cib/element.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import { idOf } from "../../../model/cib/elements.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { isManaged } from "../../../model/cib/resource-settings.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { nodeStates } from "../../../model/cib/status-section.ts";
import { historiesOf, isLastFailure } from "../../../model/history/entries.ts";
import type { Standing } from "../../../model/records/former-files.ts";
import { pausedOn } from "../../../model/records/preflight/targets.ts";
import { primitivesById } from "../../../model/records/preflight.ts";
import { isActive } from "./history.ts";

function placesOf(cib: Element, id: string) {
  return nodeStates(cib).map((state) => {
    const histories = historiesOf(state).filter((history) => baseId(idOf(history)) === id);
    const hasFailed = histories.some(({ children }) => children.some(isLastFailure));
    return { id: idOf(state), name: state.attributes["uname"] ?? "", isRunning: histories.some(isActive), hasFailed };
  });
}

export function standingOf(cib: Element, id: string): Standing {
  const places = placesOf(cib, id);
  return {
    isRunning: places.some(({ isRunning }) => isRunning),
    excused: places.flatMap((place) => (place.hasFailed && !place.isRunning ? place.id : [])),
  };
}

export function isManagedOn(cib: Element, id: string, node: string, moment: Moment): boolean {
  const resource = primitivesById(configurationAt(cib, moment)).get(id);
  return resource !== undefined && isManaged(resource.meta) && !pausedOn(cib, node, moment)(resource);
}

/** Whether the service runs, and no maintenance keeps new files from any of its instances. */
export function takesFiles(cib: Element, id: string, moment: Moment): boolean {
  const running = placesOf(cib, id).filter(({ isRunning }) => isRunning);
  return running.length > 0 && running.every(({ name }) => isManagedOn(cib, id, name, moment));
}
