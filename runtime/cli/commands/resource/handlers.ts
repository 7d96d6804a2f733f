// Handlers of the commands that list, clean up and release resources.

import { readStatus } from "../../../client/read-status.ts";
import * as control from "../../../client/resources/control.ts";
import { given } from "../../../kernel/objects.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderResources } from "../../render/status.ts";
import type { SelectionFlags } from "../../selection.ts";
import { type ChangeOptions, printResult, type SessionOptions, withClient } from "../../session.ts";

export async function listResources(io: CliIo, options: SessionOptions): Promise<void> {
  const status = await withClient(io, options, (client) => readStatus(client));
  if (options.json) io.out(`${JSON.stringify(status.resources)}\n`);
  else io.out(`${renderResources(status, renderOptions(io)).join("\n")}\n`);
}

export interface ManyFlags extends ChangeOptions, SelectionFlags {}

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
