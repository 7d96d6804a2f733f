// `resource create` and `resource delete`: the agent is asked before anything changes, and the commands return when it is done.

import type { Element } from "../../../kernel/cib/element.ts";
import { given } from "../../../kernel/objects.ts";
import { createEdits, type GroupPlace, type NewResource } from "../../../model/edits/create.ts";
import { findStatus } from "../../../model/edits/move.ts";
import { type EditResult, plan } from "../../../model/edits/plan.ts";
import { deleteEdits, wholeOf } from "../../../model/edits/remove.ts";
import { stopEdits } from "../../../model/edits/resource.ts";
import { editEach } from "../../../model/edits/selection.ts";
import type { ResourceStatus } from "../../../model/status/schema.ts";
import { clusterStatus } from "../../../model/status.ts";
import { EXIT } from "../../../os/errors.ts";
import { findAgent, findDevice, refuseMissing, refusePromotion } from "../../agents.ts";
import { CliFailure } from "../../failure.ts";
import type { CliIo } from "../../io.ts";
import { type OperationFlags, operationSpecs } from "../../operation-flags.ts";
import { readInterval, readPairs } from "../../pairs.ts";
import { chosenNow, type SelectionFlags, selectionOf } from "../../selection.ts";
import { authorOf, type ChangeOptions, change, changeCib, preview, tell, withClient } from "../../session.ts";
import { awaitGoal } from "../../wait/await-goal.ts";
import { checkTyped } from "../cib/agent-check.ts";

/** What is added: where its agent is found, and how often it is looked at. */
interface Kind {
  readonly find: typeof findAgent;
  /** A service that nobody watches is dead for long before somebody notices. */
  readonly monitor: string;
  readonly next?: string;
}

const SERVICE: Kind = { find: findAgent, monitor: "10s" };
/** A look logs in to the device, and many devices bear few logins. */
const FENCE_DEVICE: Kind = {
  find: findDevice,
  monitor: "5min",
  next: '"systole fencing" shows whether every node can be fenced now.',
};

/** What the command was asked. */
export interface CreateFlags extends ChangeOptions, Pick<OperationFlags, "op"> {
  readonly param?: readonly string[];
  readonly meta?: readonly string[];
  /** false: none. */
  readonly monitor?: string | boolean;
  readonly group?: string;
  readonly before?: string;
  readonly after?: string;
  readonly clone?: true;
  readonly promotable?: true;
  readonly disabled?: true;
  readonly on?: string;
  readonly force?: true;
  readonly wait: boolean;
}

/** Adds a resource, and waits until it runs. */
export async function createResource(io: CliIo, options: CreateFlags, id: string, agentName: string): Promise<void> {
  await create(io, options, id, agentName, SERVICE);
}

/** The same for a fence device. */
export async function createDevice(io: CliIo, options: CreateFlags, id: string, type: string): Promise<void> {
  await create(io, options, id, type, FENCE_DEVICE);
}

async function create(io: CliIo, options: CreateFlags, id: string, agentName: string, kind: Kind): Promise<void> {
  const flags = readFlags(options, kind.monitor);
  await withClient(io, options, async (client) => {
    const agent = await kind.find(client, agentName, options.force === true);
    const wish: NewResource = {
      ...flags,
      id,
      agent: agent.attributes,
      timeouts: agent.timeouts,
      cloneMeta: agent.cloneMeta ?? {},
    };
    if (!options.force) refuseMissing(agent, new Set(wish.params.map(([name]) => name)));
    if (!options.force && wish.clone === "promotable") refusePromotion(agent);
    const warnings: string[] = [];
    const check = checkTyped(client, options.force === true, warnings);
    if (options.plan) return preview(io, options, client, (cib) => createEdits(cib, wish), check, warnings);
    const { done, ...added } = await changeCib(client, authorOf(io, options), (cib) => createEdits(cib, wish), check);
    const text = [...warnings, done.summary, ...done.notes].join("\n");
    const result = { ...done, warnings };
    if (options.disabled) {
      const next = `It stays stopped until "systole resource start ${id}".`;
      return tell(io, options, result, `${text}\n${next}`);
    }
    if (!options.wait) return tell(io, options, result, text);
    if (!options.json) io.out(`${text}\n`);
    const runs = await awaitGoal(io, options, client, added, {
      kind: "running",
      resources: [id],
      otherwise: `"${id}" stays in the configuration.`,
    });
    tell(io, options, { ...result, runs }, kind.next === undefined ? runs : `${runs}\n${kind.next}`);
  });
}

function readFlags(options: CreateFlags, usual: string): Omit<NewResource, "id" | "agent" | "timeouts"> {
  const { group, before, after, clone, promotable, monitor = usual } = options;
  const usage = (text: string): CliFailure => new CliFailure("usage", EXIT.usage, `${text} Nothing was changed.`);
  if (group !== undefined && (clone || promotable)) {
    throw usage("A member of a group cannot be a clone of its own. Clone the whole group.");
  }
  if (before !== undefined && after !== undefined) throw usage("Give --before or --after, not both.");
  if (group === undefined && (before ?? after) !== undefined) throw usage("Name the group with --group.");
  const place: GroupPlace | undefined = group === undefined ? undefined : { id: group, ...given({ before, after }) };
  const how: NewResource["clone"] = promotable ? "promotable" : clone ? "clone" : undefined;
  return {
    params: readPairs("--param", options.param),
    meta: readPairs("--meta", options.meta),
    operations: operationSpecs(options.op),
    ...given({ monitor: readInterval(monitor), group: place, clone: how }),
    disabled: options.disabled === true,
    on: (options.on ?? "").split(",").flatMap((node) => node.trim() || []),
    anyName: options.force === true,
  };
}

/** What the command was asked. */
export interface DeleteFlags extends ChangeOptions, SelectionFlags {
  readonly force?: true;
  readonly wait: boolean;
}

/** Stops resources, and takes them out of the configuration. */
export async function deleteResources(io: CliIo, options: DeleteFlags, ids: readonly string[]): Promise<void> {
  const selection = selectionOf(ids, options);
  await withClient(io, options, async (client) => {
    const chosen = await chosenNow(client, selection);
    const make = (now: Element): EditResult =>
      editEach(now, { ids: chosen }, (cib, id) => deleteEdits(cib, id, options.force === true));
    if (options.plan) return preview(io, options, client, make);
    const author = authorOf(io, options);
    if (options.wait) {
      const { done: stopped, ...stop } = await changeCib(client, author, (cib) => {
        const deletion = make(cib);
        return "refused" in deletion ? deletion : editEach(cib, { ids: chosen }, stopFirst);
      });
      if (stopped.changed && !options.json) io.out(`${stopped.summary}\n`);
      await awaitGoal(io, options, client, stop, {
        kind: "stopped",
        resources: chosen,
        otherwise: notDeletedText(stop.before, chosen),
      });
    }
    const done = await change(client, author, make);
    tell(io, options, done, [done.summary, ...done.notes].join("\n"));
  });
}

/** Names what `stopFirst` has disabled, because that stays. */
function notDeletedText(before: Element, chosen: readonly string[]): string {
  const disabled = chosen.flatMap((id) => {
    const [whole, stop] = [wholeOf(before, id), stopFirst(before, id)];
    if ("refused" in whole || "refused" in stop || stop.edits.length === 0) return [];
    return [whole.element.attributes["id"] ?? id];
  });
  if (disabled.length === 0) return "Nothing was deleted.";
  return `Nothing was deleted. Now disabled: ${disabled.join(", ")}. To enable again: systole resource start ${disabled.join(" ")}`;
}

/** Stops what is to be deleted, if it runs. */
function stopFirst(cib: Element, id: string): EditResult {
  const whole = wholeOf(cib, id);
  if ("refused" in whole) return whole;
  const own = whole.element.attributes["id"] ?? id;
  const status = findStatus(clusterStatus(cib).resources, own);
  if (status === undefined || !isActive(status)) return plan([], `"${own}" does not run.`);
  if (isManaged(status)) return stopEdits(cib, own);
  const text = `"${own}" runs and is not managed, so the cluster cannot stop it. Run "systole resource manage ${own}" first. With --no-wait it is deleted and runs on.`;
  return { refused: text, code: "unmanaged" };
}

/** Whether any of it runs, or is about to. */
export function isActive({ activities, members }: ResourceStatus): boolean {
  return activities.some(({ role, pending }) => role !== "Stopped" || pending !== undefined) || members.some(isActive);
}

/** Whether the cluster may start and stop all of it. */
export function isManaged({ managed, maintenance, members }: ResourceStatus): boolean {
  return managed && !maintenance && members.every(isManaged);
}
