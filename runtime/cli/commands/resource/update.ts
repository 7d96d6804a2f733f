// What `resource update, restart, manage, group, clone …` do.

import type { ApiClient } from "../../../client/connection.ts";
import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import type { CloneMeta } from "../../../model/clone-needs.ts";
import { metaEdits } from "../../../model/edits/meta.ts";
import { findStatus } from "../../../model/edits/move.ts";
import { findResource, plan } from "../../../model/edits/plan.ts";
import { manageEdits } from "../../../model/edits/resource.ts";
import { restartEdits } from "../../../model/edits/restart.ts";
import { editEach } from "../../../model/edits/selection.ts";
import { cloneAround, cloneEdits, groupEdits, uncloneEdits, ungroupEdits } from "../../../model/edits/structure.ts";
import { primitiveOf, type Update, updateEdits } from "../../../model/edits/update.ts";
import { clusterStatus } from "../../../model/status.ts";
import { EXIT } from "../../../os/errors.ts";
import { type Agent, agentOf, findAgent, findDevice, refusePromotion } from "../../agents.ts";
import { agentsBelow, knownAgents } from "../../config/known-agents.ts";
import { CliFailure, refused } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { type OperationFlags, operationSpecs } from "../../operation-flags.ts";
import { readInterval, readPairs } from "../../pairs.ts";
import { chosenNow, type SelectionFlags, selectionOf } from "../../selection.ts";
import { authorOf, type ChangeOptions, change, changeCib, preview, queryCib, tell, withClient } from "../../session.ts";
import { changeAndTell } from "../../tell-change.ts";
import { awaitGoal } from "../../wait/await-goal.ts";
import { checkClones, checkTyped } from "../cib/agent-check.ts";
import { isActive } from "./create.ts";
import { checkRestart } from "./restart-check.ts";

/** What the command was asked. */
export interface UpdateFlags extends ChangeOptions, OperationFlags {
  readonly param?: readonly string[];
  readonly meta?: readonly string[];
  /** false: none. */
  readonly monitor?: string | boolean;
  readonly force?: true;
}

/** Changes its parameters, operations and meta attributes. */
export async function updateResource(io: CliIo, options: UpdateFlags, id: string): Promise<void> {
  const params = readPairs("--param", options.param);
  const meta = readPairs("--meta", options.meta);
  const { monitor: wanted, force = false } = options;
  const monitor = wanted === false || wanted === "" ? "" : readInterval(wanted);
  const [set, add, remove] = [
    operationSpecs(options.op),
    operationSpecs(options.addOp),
    operationSpecs(options.removeOp),
  ];
  if ([params, meta, set, add, remove].every(({ length }) => length === 0) && monitor === undefined) {
    const text =
      'Nothing is to be changed. Say what with --param name=value, --meta name=value or --op "start timeout=60s".';
    throw new CliFailure("usage", EXIT.usage, text);
  }
  const needsAdvice = Boolean(monitor) || set.length + add.length > 0;
  const agent = needsAdvice ? await withClient(io, options, (client) => agentHere(client, id)) : undefined;
  const update: Update = {
    params,
    meta,
    operations: { set, add, remove },
    ...given({ monitor, advised: agent?.timeouts }),
    anyName: force,
  };
  const needsCheck = params.length > 0 || meta.some(([name]) => name === "clone-max");
  await changeAndTell(
    io,
    options,
    (cib) => updateEdits(cib, id, update),
    needsCheck ? (client, warnings) => checkTyped(client, force, warnings) : undefined,
  );
}

/** The agent of a resource that is there; absent where several are meant. */
async function agentHere(client: ApiClient, id: string): Promise<Agent | undefined> {
  const { cib } = await queryCib(client);
  const place = primitiveOf(cib, id);
  if ("refused" in place) return undefined;
  const find = place.element.attributes["class"] === "stonith" ? findDevice : findAgent;
  return await find(client, agentOf(place.element), true);
}

/** What the command was asked. */
export interface RestartFlags extends ChangeOptions, SelectionFlags {
  readonly ignoreFailedReload?: true;
  readonly wait: boolean;
}

/** Stops and starts them where they are. */
export async function restartResources(io: CliIo, options: RestartFlags, ids: readonly string[]): Promise<void> {
  const moment = new Date().toISOString();
  const selection = selectionOf(ids, options);
  await withClient(io, options, async (client) => {
    const { resources } = clusterStatus((await queryCib(client)).cib);
    const runs = (id: string): boolean => {
      const status = findStatus(resources, id);
      return status !== undefined && isActive(status);
    };
    // What stands still is only a fault where it was named.
    const chosen = (await chosenNow(client, selection)).filter((id) => ids.includes(id) || runs(id));
    if (chosen.length === 0) throw refused("stopped", "None of these resources runs. Nothing was restarted.");
    const make = (cib: Element) => editEach(cib, { ids: chosen }, (now, id) => restartEdits(now, id, moment));
    const check = checkRestart(chosen, options.ignoreFailedReload === true);
    if (options.plan) return preview(io, options, client, make, check);
    const { done, ...restart } = await changeCib(client, authorOf(io, options), make, check);
    if (!options.wait) return tell(io, options, done, done.summary);
    if (!options.json) io.out(`${done.summary}\n`);
    const now = await awaitGoal(io, options, client, restart, { kind: "restarted", resources: chosen });
    tell(io, options, { ...done, runs: now }, now);
  });
}

/** What the command was asked. */
export interface ManageFlags extends ChangeOptions, SelectionFlags {}

/** Leaves them alone, or looks after them again. */
export async function manageResources(
  io: CliIo,
  options: ManageFlags,
  ids: readonly string[],
  wanted: boolean,
): Promise<void> {
  const selection = selectionOf(ids, options);
  await changeAndTell(io, options, (cib) => editEach(cib, selection, (now, id) => manageEdits(now, id, wanted)));
}

/** What the command was asked. */
export interface GroupFlags extends ChangeOptions {
  readonly before?: string;
  readonly after?: string;
}

/** Puts resources into a group. */
export async function groupResources(
  io: CliIo,
  options: GroupFlags,
  group: string,
  ids: readonly string[],
): Promise<void> {
  const { before, after } = options;
  if (before !== undefined && after !== undefined) {
    throw new CliFailure("usage", EXIT.usage, "Give --before or --after, not both. Nothing was changed.");
  }
  await changeAndTell(
    io,
    options,
    (cib) => groupEdits(cib, { id: group, ...given({ before, after }) }, ids),
    checkClones,
  );
}

/** Takes a member out of its group, or dissolves one. */
export async function ungroupResource(io: CliIo, options: ChangeOptions, id: string): Promise<void> {
  await changeAndTell(io, options, (cib) => ungroupEdits(cib, id));
}

/** Runs it on every node. */
export async function cloneResource(io: CliIo, options: ChangeOptions, id: string, promotable: boolean): Promise<void> {
  const agent = promotable ? await withClient(io, options, (client) => agentHere(client, id)) : undefined;
  if (agent !== undefined) refusePromotion(agent);
  const needed = await withClient(io, options, (client) => cloneMetaOf(client, id));
  await changeAndTell(io, options, (cib) => cloneEdits(cib, id, promotable, needed), checkClones);
}

/** What the agents of a resource or a group need of a clone. */
async function cloneMetaOf(client: ApiClient, id: string): Promise<CloneMeta> {
  const place = findResource((await queryCib(client)).cib, id);
  const used = "refused" in place ? [] : agentsBelow(place.element);
  const agents = await knownAgents(client, used);
  return Object.fromEntries(used.flatMap((agent) => Object.entries(agents(agent).cloneMeta ?? {})));
}

/** Runs it on one node again: the others stop first, so that the one that stays has no interruption. */
export async function uncloneResource(io: CliIo, options: ChangeOptions, id: string): Promise<void> {
  await withClient(io, options, async (client) => {
    if (options.plan) return preview(io, options, client, (cib) => uncloneEdits(cib, id));
    const author = authorOf(io, options);
    const fewer = await changeCib(client, author, (cib) => {
      const whole = cloneAround(cib, id);
      const status = whole === undefined ? undefined : findStatus(clusterStatus(cib).resources, whole);
      if (whole === undefined || status === undefined || !isActive(status)) return plan([], "");
      return metaEdits(cib, whole, [["clone-max", "1"]]);
    });
    if (fewer.done.changed)
      await awaitGoal(io, options, client, fewer, {
        kind: "settled",
        otherwise: `"${id}" is still cloned, with clone-max=1.`,
      });
    const done = await change(client, author, (cib) => uncloneEdits(cib, id));
    tell(io, options, done, done.summary);
  });
}
