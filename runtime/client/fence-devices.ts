// Updates and deletes fence devices, and edits fencing levels.

import { addLevelEdits, levelsOf, refusedDevice, removeLevelEdits } from "../model/edits/fence-level.ts";
import { findAnyNode, resourcePlaces } from "../model/edits/plan.ts";
import { orThrow } from "../os/errors.ts";
import { levelGap } from "../services/fence-coverage.ts";
import type { Binder } from "./binding/binder.ts";
import { Change } from "./change/change.ts";
import type { Connection } from "./connection.ts";
import { type DeleteOptions, deleteResources } from "./resources/delete.ts";
import { type UpdateOptions, updateResource } from "./resources/update.ts";
import { queryCib, type Session } from "./session.ts";

export async function updateDevice(session: Session, id: string, options: UpdateOptions): Promise<Change> {
  await requireDevice(session, id);
  return updateResource(session, id, options);
}

export async function deleteDevice(session: Session, id: string, options?: DeleteOptions): Promise<Change> {
  await requireDevice(session, id);
  return deleteResources(session, id, options);
}

async function requireDevice(connection: Connection, id: string): Promise<void> {
  orThrow(refusedDevice((await queryCib(connection)).cib, id) ?? {});
}

export async function listLevels(connection: Connection) {
  const { cib } = await queryCib(connection);
  const hasDevices = [...resourcePlaces(cib).values()].some(({ isFenceDevice }) => isFenceDevice);
  return { levels: levelsOf(cib), hasDevices };
}

/** All devices of a level have to succeed. Levels are tried in ascending order. */
export function addLevel(session: Session, node: string, level: string, devices: readonly string[]): Change {
  return new Change(session, {
    edit: (cib) => {
      const found = findAnyNode(cib, node);
      const problem = "refused" in found ? undefined : levelGap(cib, found.name, devices)?.text;
      return problem === undefined ? addLevelEdits(cib, node, level, devices) : { refused: problem, code: "level" };
    },
  });
}

export function removeLevel(session: Session, node: string, level: string): Change {
  return new Change(session, { edit: (cib) => removeLevelEdits(cib, node, level) });
}

export const deviceOperations = ({ bind, checked, text, texts, update, deletion }: Binder) => ({
  update: checked(updateDevice, "update(id, options)", text, update),
  delete: checked(deleteDevice, "delete(id, options)", text, deletion),
  listLevels: bind(listLevels),
  addLevel: checked(addLevel, "addLevel(node, level, devices)", text, text, texts),
  removeLevel: checked(removeLevel, "removeLevel(node, level)", text, text),
});
