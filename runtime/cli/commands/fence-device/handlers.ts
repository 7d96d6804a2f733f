// What `fence-device update, delete` and `fence level` do.

import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import { addLevelEdits, levelsOf, refusedDevice, removeLevelEdits } from "../../../model/edits/fence-level.ts";
import { findAnyNode } from "../../../model/edits/plan.ts";
import { levelObjection } from "../../../services/fence-coverage.ts";
import { refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { columns, span } from "../../render/text.ts";
import { type ChangeOptions, queryCib, type SessionOptions, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";
import { type DeleteFlags, deleteResources } from "../resource/create.ts";
import { type UpdateFlags, updateResource } from "../resource/update.ts";

/** Changes a device. */
export async function updateDevice(io: CliIo, options: UpdateFlags, id: string): Promise<void> {
  await requireDevice(io, options, id);
  await updateResource(io, options, id);
}

/** Takes a device away. */
export async function deleteDevice(io: CliIo, options: DeleteFlags, id: string): Promise<void> {
  await requireDevice(io, options, id);
  await deleteResources(io, options, [id]);
}

async function requireDevice(io: CliIo, options: SessionOptions, id: string): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const refusal = refusedDevice(cib, id);
  if (refusal !== undefined) throw refused(refusal.code ?? "not-found", refusal.refused);
}

/** Prints the levels of all nodes. */
export async function listLevels(io: CliIo, options: SessionOptions): Promise<void> {
  const { cib } = await withClient(io, options, queryCib);
  const levels = levelsOf(cib);
  if (options.json) return io.out(`${JSON.stringify(levels)}\n`);
  if (levels.length === 0) return io.out(`${noLevels(cib)}\n`);
  const rows = levels.map(({ target, level, devices }) => [
    span(target),
    span(`${level}`),
    span(devices.join(" and ")),
  ]);
  io.out(`${columns(rows, "  ", renderOptions(io)).join("\n")}\n`);
}

function noLevels(cib: Element): string {
  const resources = childNamed(childNamed(cib, "configuration"), "resources")?.children ?? [];
  const hasDevices = resources.some(({ attributes }) => attributes["class"] === "stonith");
  const next = hasDevices ? "All devices of a node are tried, those with the highest priority first." : "";
  return `There are no levels. ${next}`.trimEnd();
}

/** Has devices tried for a node. */
export async function addLevel(
  io: CliIo,
  options: ChangeOptions,
  node: string,
  level: string,
  devices: readonly string[],
): Promise<void> {
  await changeAndTell(io, options, (cib) => {
    const found = findAnyNode(cib, node);
    const objection = "refused" in found ? undefined : levelObjection(cib, found.name, devices);
    return objection === undefined ? addLevelEdits(cib, node, level, devices) : { refused: objection, code: "level" };
  });
}

/** Removes a level. */
export async function removeLevel(io: CliIo, options: ChangeOptions, node: string, level: string): Promise<void> {
  await changeAndTell(io, options, (cib) => removeLevelEdits(cib, node, level));
}
