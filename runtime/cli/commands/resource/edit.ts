// Handlers of the commands that create, delete and redefine resources.

import { usage } from "../../../client/errors.ts";
import type { IfMissing } from "../../../client/existing/compare.ts";
import * as create from "../../../client/resources/create.ts";
import * as remove from "../../../client/resources/delete.ts";
import * as update from "../../../client/resources/update.ts";
import { given } from "../../../kernel/objects.ts";
import type { GroupPlace } from "../../../model/edits/create.ts";
import { SystoleError } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { type OperationFlags, operationSpecs } from "../../operation-flags.ts";
import { readInterval, readPairs } from "../../pairs.ts";
import type { ChangeView } from "../../run-change.ts";
import { runChange } from "../../run-change.ts";
import { type SelectionFlags, selectionOf } from "../../selection.ts";
import type { ChangeOptions } from "../../session.ts";

export interface UpdateFlags extends ChangeOptions, OperationFlags {
  readonly param?: readonly string[];
  readonly meta?: readonly string[];
  /** The monitor interval. False with --no-monitor: the resource gets no monitor. */
  readonly monitor?: string | boolean;
  readonly force?: true;
}

export interface GroupFlags extends ChangeOptions, IfMissing {
  readonly before?: string;
  readonly after?: string;
}

export interface CreateFlags extends UpdateFlags, GroupFlags {
  readonly group?: string;
  readonly clone?: true;
  readonly promotable?: true;
  readonly disabled?: true;
  readonly on?: string;
}

export interface DeleteFlags extends ChangeOptions, SelectionFlags {
  readonly force?: true;
}

export function createResource(io: CliIo, options: CreateFlags, id: string, agent: string): Promise<void> {
  return runCreate(io, options, { id, agent }, create.createResource);
}

export function createDevice(io: CliIo, options: CreateFlags, id: string, agent: string): Promise<void> {
  const next = '"systole fencing" shows whether every node can be fenced now.';
  return runCreate(io, options, { id, agent }, create.createDevice, { next });
}

async function runCreate(
  io: CliIo,
  options: CreateFlags,
  names: Pick<create.CreateOptions, "id" | "agent">,
  operation: typeof create.createResource,
  view?: ChangeView,
): Promise<void> {
  const { group, before, after, disabled, force, ifMissing } = options;
  if (group === undefined && (before ?? after) !== undefined) throw usage("Name the group with --group.");

  const resource: create.CreateOptions = {
    ...names,
    parameters: readPairs("--param", options.param),
    meta: readPairs("--meta", options.meta),
    operations: operationSpecs(options.op),
    on: (options.on ?? "").split(",").flatMap((node) => node.trim() || []),
    ...given({
      monitor: readInterval(options.monitor),
      group: group === undefined ? undefined : readPlace(options, group),
      clone: options.promotable ? ("promotable" as const) : options.clone && ("clone" as const),
      disabled,
      force,
      ifMissing,
    }),
  };

  const stopped = disabled ? [`It stays stopped until "systole resource start ${names.id}".`] : [];
  await runChange(io, disabled ? { ...options, wait: false } : options, (session) => operation(session, resource), {
    data: ({ changed, summary, notes, version, warnings }) => ({ changed, summary, notes, version, warnings }),
    lines: ({ changed, warnings, summary, notes }) => [...warnings, summary, ...notes, ...(changed ? stopped : [])],
    settledKey: "runs",
    ...view,
  });
}

function readPlace({ before, after }: GroupFlags, id: string): GroupPlace {
  if (before !== undefined && after !== undefined) throw usage("Give --before or --after, not both.");
  return { id, ...given({ before, after }) };
}

/** The options of a deletion. Here `wait` means to wait for the stop before deleting; nothing is awaited afterwards. */
export function readDelete({ force, wait }: DeleteFlags): remove.DeleteOptions {
  return given({ force, stopFirst: wait });
}

export async function deleteResources(io: CliIo, options: DeleteFlags, ids: readonly string[]): Promise<void> {
  const selection = selectionOf(ids, options);
  await runChange(io, { ...options, wait: false }, (session) =>
    remove.deleteResources(session, selection, readDelete(options)),
  );
}

export function readUpdate(options: UpdateFlags): update.UpdateOptions {
  const parameters = readPairs("--param", options.param);
  const meta = readPairs("--meta", options.meta);
  const monitor = readInterval(options.monitor === "" ? false : options.monitor);
  const operations = {
    set: operationSpecs(options.op),
    add: operationSpecs(options.addOp),
    remove: operationSpecs(options.removeOp),
  };
  if ([parameters, meta, ...Object.values(operations)].every(({ length }) => length === 0) && monitor === undefined) {
    const text = 'No change was given. Use --param name=value, --meta name=value or --op "start timeout=60s".';
    throw new SystoleError("usage", text);
  }
  return { parameters, meta, operations, ...given({ monitor, force: options.force }) };
}

export async function updateResource(io: CliIo, options: UpdateFlags, id: string): Promise<void> {
  const changes = readUpdate(options);
  await runChange(io, options, (session) => update.updateResource(session, id, changes));
}

export async function groupResources(io: CliIo, options: GroupFlags, group: string, ids: readonly string[]) {
  const place = readPlace(options, group);
  await runChange(io, options, (session) => update.groupResources(session, place, ids, options));
}
