// Handlers of the commands that list, start, stop and move resources.

import { readStatus } from "../../../client/read-status.ts";
import * as control from "../../../client/resources/control.ts";
import * as move from "../../../client/resources/move.ts";
import { given } from "../../../kernel/objects.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderResources } from "../../render/status.ts";
import { runChange } from "../../run-change.ts";
import { type SelectionFlags, selectionOf } from "../../selection.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../../session.ts";

export async function listResources(io: CliIo, options: SessionOptions): Promise<void> {
  const status = await withClient(io, options, (client) => readStatus(client));
  if (options.json) io.out(`${JSON.stringify(status.resources)}\n`);
  else io.out(`${renderResources(status, renderOptions(io)).join("\n")}\n`);
}

export interface ManyFlags extends ChangeOptions, SelectionFlags {}

export async function startResources(io: CliIo, options: ManyFlags, ids: readonly string[]): Promise<void> {
  const selection = selectionOf(ids, options);
  await runChange(io, options, (session) => control.startResources(session, selection));
}

export async function stopResources(io: CliIo, options: ManyFlags, ids: readonly string[]): Promise<void> {
  const selection = selectionOf(ids, options);
  await runChange(io, options, (session) => control.stopResources(session, selection));
}

export async function manageResources(io: CliIo, options: ManyFlags, ids: readonly string[], managed: boolean) {
  const selection = selectionOf(ids, options);
  await runChange(io, options, (session) => control.setManaged(session, selection, managed));
}

export interface MoveFlags extends ChangeOptions, Omit<move.MoveOptions, "to"> {}

export function moveResource(io: CliIo, options: MoveFlags, id: string, to: string | undefined): Promise<void> {
  const { from, promoted, lifetime } = options;
  const target = given({ to, from, promoted, lifetime });
  return runChange(io, options, (session) => move.moveResource(session, id, target), { settledKey: "there" });
}

export function clearResource(io: CliIo, options: ManyFlags, id: string): Promise<void> {
  return runChange(io, options, (session) => move.clearResource(session, id, options.node));
}

export async function cleanupResources(io: CliIo, options: ManyFlags, ids: readonly string[]): Promise<void> {
  const { all, node, type, tag } = options;
  const selector = given({ ids: ids.length === 0 ? undefined : ids, all, node, type, tag });
  const summary = await withClient(io, options, (session) =>
    control.cleanupResources(session, selector, io.interrupted()),
  );
  printResult(io, options, { summary }, summary);
}

export async function releaseResource(io: CliIo, options: ManyFlags, id: string): Promise<void> {
  const summary = await withClient(io, options, (session) => control.releaseResource(session, id, options.node));
  printResult(io, options, { summary }, summary);
}
