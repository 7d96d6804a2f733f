// What the resource commands do.

import { readStatus } from "../../../client/read-status.ts";
import { moveGoal } from "../../../client/wait/move-goal.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { clearEdits, moveEdits } from "../../../model/edits/move.ts";
import { type EditResult, findAnyNode, findResource } from "../../../model/edits/plan.ts";
import { startEdits, stopEdits } from "../../../model/edits/resource.ts";
import { editEach, selectResources, wholes } from "../../../model/edits/selection.ts";
import { clusterStatus } from "../../../model/status.ts";
import { parseIntervalMs, parseIsoDuration, parseMilliseconds } from "../../../model/values/duration.ts";
import { EXIT } from "../../../os/errors.ts";
import { CliFailure, refused } from "../../failure.ts";
import { type CliIo, renderOptions } from "../../io.ts";
import { renderResources } from "../../render/status.ts";
import { type SelectionFlags, selectionOf } from "../../selection.ts";
import {
  authorOf,
  type ChangeOptions,
  changeCib,
  preview,
  queryCib,
  requestAndTell,
  type SessionOptions,
  tell,
  withClient,
} from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";
import { awaitGoal } from "../../wait/await-goal.ts";
import type { MoveGoal } from "../../wait/goal.ts";

/** Prints the tree of resources. */
export async function listResources(io: CliIo, options: SessionOptions): Promise<void> {
  const status = await withClient(io, options, (client) => readStatus(client));
  if (options.json) io.out(`${JSON.stringify(status.resources)}\n`);
  else io.out(`${renderResources(status, renderOptions(io)).join("\n")}\n`);
}

/** What the command was asked. */
export interface ManyFlags extends ChangeOptions, SelectionFlags {
  readonly wait?: true;
}

/** Lets them run. */
export async function startResources(io: CliIo, options: ManyFlags, ids: readonly string[]): Promise<void> {
  await changeMany(io, options, ids, startEdits, "running");
}

/** Keeps them stopped. */
export async function stopResources(io: CliIo, options: ManyFlags, ids: readonly string[]): Promise<void> {
  await changeMany(io, options, ids, stopEdits, "stopped");
}

async function changeMany(
  io: CliIo,
  options: ManyFlags,
  ids: readonly string[],
  make: (cib: Element, id: string) => EditResult,
  kind: "running" | "stopped",
): Promise<void> {
  const selection = selectionOf(ids, options);
  const makeAll = (cib: Element): EditResult => editEach(cib, selection, make);
  if (!options.wait || options.plan) return changeAndTell(io, options, makeAll);
  await withClient(io, options, async (client) => {
    // What runs where may differ afterwards, so what is meant is settled before.
    const chosen = selectResources((await queryCib(client)).cib, selection);
    if ("refused" in chosen) throw refused(chosen.code ?? "not-found", chosen.refused);
    const { done, ...change } = await changeCib(client, authorOf(io, options), (cib) =>
      editEach(cib, { ids: chosen }, make),
    );
    if (!options.json) io.out(`${[done.summary, ...done.notes].join("\n")}\n`);
    const now = await awaitGoal(io, options, client, change, { kind, resources: chosen });
    tell(io, options, { ...done, now }, now);
  });
}

/** Moves it, and waits until it is there. */
export async function moveResource(
  io: CliIo,
  options: ChangeOptions & {
    readonly from?: string;
    readonly promoted?: true;
    readonly lifetime?: string;
    readonly wait: boolean;
  },
  id: string,
  to: string | undefined,
): Promise<void> {
  const until = options.lifetime === undefined ? undefined : endOf(options.lifetime);
  const { from, promoted } = options;
  await withClient(io, options, async (client) => {
    let goal: MoveGoal | undefined;
    const make = (cib: Element): EditResult => {
      goal = moveGoal(cib, id, given({ to, from, promoted }));
      return moveEdits(cib, id, given({ to, from, promoted, until }));
    };
    const aimed = { ...options, namedTarget: () => (goal?.place === "promoted" ? goal : undefined) };
    if (options.plan) return preview(io, aimed, client, make);
    const { done, ...change } = await changeCib(client, authorOf(io, aimed), make);
    const text = [done.summary, ...done.notes].join("\n");
    if (!options.wait || goal === undefined) return tell(io, options, done, text);
    if (!options.json) io.out(`${text}\n`);
    const there = await awaitGoal(io, options, client, change, goal);
    tell(io, options, { ...done, there }, there);
  });
}

/** Now and a length of time, as ISO 8601 in UTC without fractions. */
function endOf(lifetime: string): string {
  const known = lifetime.startsWith("P")
    ? parseIsoDuration(lifetime) !== undefined
    : parseMilliseconds(lifetime) !== undefined;
  const milliseconds = parseIntervalMs(lifetime);
  if (!known || milliseconds === 0) {
    throw new CliFailure(
      "invalid-duration",
      EXIT.usage,
      `"${lifetime}" is not a length of time, so nothing was moved. Give one such as 30min or PT1H.`,
    );
  }
  return new Date(Date.now() + milliseconds).toISOString().replace(/\.\d+Z$/, "Z");
}

/** Takes moves back. */
export async function clearResource(
  io: CliIo,
  options: ChangeOptions & { readonly node?: string },
  id: string,
): Promise<void> {
  await changeAndTell(io, options, (cib) => {
    if (options.node === undefined) return clearEdits(cib, id);
    const node = findAnyNode(cib, options.node);
    return "refused" in node ? node : clearEdits(cib, id, node.name);
  });
}

/** Forgets failures. */
export async function cleanupResources(
  io: CliIo,
  options: SessionOptions & SelectionFlags,
  ids: readonly string[],
): Promise<void> {
  const { all, type, tag } = options;
  await requestAndTell(io, options, (cib) => {
    const node = options.node === undefined ? undefined : findAnyNode(cib, options.node);
    if (node !== undefined && "refused" in node) throw refused("not-found", node.refused);
    const request = { request: "cleanup", ...given({ node: node?.name }) } as const;
    if (ids.length === 0 && (all ?? type ?? tag) === undefined) return [request];
    const chosen = selectResources(cib, { ids, ...given({ all, type, tag }) });
    if ("refused" in chosen) throw refused(chosen.code ?? "not-found", chosen.refused);
    return wholes(cib, chosen).map((resource) => {
      const found = isOrphan(cib, resource) ? undefined : findResource(cib, resource);
      if (found !== undefined && "refused" in found) throw refused("not-found", found.refused);
      return { ...request, resource };
    });
  });
}

/** One that still runs, or failed, although it was taken out of the configuration. */
function isOrphan(cib: Element, id: string): boolean {
  return clusterStatus(cib).resources.some((resource) => resource.orphan && resource.id === id);
}
