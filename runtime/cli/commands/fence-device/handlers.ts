// Handlers of the fence-device and fence level commands.

import * as library from "../../../client/fence-devices.ts";
import type { CliIo } from "../../io.ts";
import { runChange } from "../../run-change.ts";
import { type SessionOptions, withClient } from "../../session.ts";
import { formatTable } from "../../table.ts";
import { type DeleteFlags, readDelete, readUpdate, type UpdateFlags } from "../resource/edit.ts";

export async function updateDevice(io: CliIo, options: UpdateFlags, id: string): Promise<void> {
  const update = readUpdate(options);
  await runChange(io, options, (session) => library.updateDevice(session, id, update));
}

export async function deleteDevice(io: CliIo, options: DeleteFlags, id: string): Promise<void> {
  await runChange(io, { ...options, wait: false }, (session) => library.deleteDevice(session, id, readDelete(options)));
}

export async function listLevels(io: CliIo, options: SessionOptions): Promise<void> {
  const { levels, hasDevices } = await withClient(io, options, library.listLevels);
  if (options.json) return io.out(`${JSON.stringify(levels)}\n`);
  const order = hasDevices ? " All devices of a node are tried, those with the highest priority first." : "";
  if (levels.length === 0) return io.out(`There are no fencing levels.${order}\n`);
  const rows = levels.map(({ target, level, devices }) => [target, `${level}`, devices.join(" and ")]);
  io.out(`${formatTable(io, rows)}\n`);
}
