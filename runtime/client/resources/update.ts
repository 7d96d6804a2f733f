// Changes the definition of resources: parameters, operations, groups and clones.

import { given } from "../../kernel/objects.ts";
import { CHECKED_META } from "../../model/cib/agent-fingerprints.ts";
import type { CloneMeta } from "../../model/clone-requirements.ts";
import type { GroupPlace } from "../../model/edits/create.ts";
import { metaEdits } from "../../model/edits/meta.ts";
import { findStatus } from "../../model/edits/move.ts";
import { findResource, plan } from "../../model/edits/plan.ts";
import { cloneEdits, enclosingClone, groupEdits, uncloneEdits, ungroupEdits } from "../../model/edits/structure.ts";
import { primitiveOf, type Update, updateEdits } from "../../model/edits/update.ts";
import { clusterStatus } from "../../model/status.ts";
import { type Agent, findAgentOf } from "../agents.ts";
import { type Pairs, toPairs } from "../arguments.ts";
import type { Binder } from "../binding/binder.ts";
import { checkAgents, checkClones } from "../change/agent-check.ts";
import { Change } from "../change/change.ts";
import { agentsBelow, knownAgents } from "../config/known-agents.ts";
import type { Connection } from "../connection.ts";
import type { IfMissing } from "../existing/compare.ts";
import { existingGroup } from "../existing/elements.ts";
import { queryCib, type Session } from "../session.ts";
import { isActive } from "./state.ts";

export interface UpdateOptions extends Pick<Update, "operations"> {
  readonly parameters?: Pairs;
  readonly meta?: Pairs;
  /** The interval, or false to remove the monitor. */
  readonly monitor?: string | false;
  /** Accepts unknown names. */
  readonly force?: boolean;
}

export async function updateResource(session: Session, id: string, options: UpdateOptions): Promise<Change> {
  const { monitor, operations = {}, force = false } = options;
  const params = toPairs(options.parameters);
  const meta = toPairs(options.meta);
  const needsTimeouts = monitor || operations.set?.length || operations.add?.length;
  const agent = needsTimeouts ? await currentAgent(session, id) : undefined;
  const update: Update = {
    params,
    meta,
    operations,
    ...given({ monitor: monitor === false ? "" : monitor, advised: agent?.timeouts }),
    anyName: force,
  };
  const needsCheck = params.length > 0 || meta.some(([name]) => CHECKED_META.has(name));
  const check = needsCheck ? checkAgents(session, force) : undefined;
  return new Change(session, { edit: (cib) => updateEdits(cib, id, update), check, force });
}

/** Undefined unless `id` stands for exactly one primitive. */
async function currentAgent(connection: Connection, id: string): Promise<Agent | undefined> {
  const { cib } = await queryCib(connection);
  const place = primitiveOf(cib, id);
  return "refused" in place ? undefined : await findAgentOf(connection, place.element);
}

/** Creates the group if there is none. */
export function groupResources(
  session: Session,
  group: GroupPlace,
  ids: readonly string[],
  { ifMissing }: IfMissing = {},
): Change {
  return new Change(session, {
    edit: (cib) => (ifMissing && existingGroup(cib, group, ids)) || groupEdits(cib, group, ids),
    check: checkClones(session),
  });
}

/** Takes a member out of its group, or dissolves a group. */
export function ungroupResource(session: Session, id: string): Change {
  return new Change(session, { edit: (cib) => ungroupEdits(cib, id) });
}

export async function cloneResource(session: Session, id: string, { promotable = false } = {}): Promise<Change> {
  const needed = await cloneMetaOf(session, id);
  return new Change(session, { edit: (cib) => cloneEdits(cib, id, promotable, needed), check: checkClones(session) });
}

/** The clone options that the agents of a resource or group require. */
async function cloneMetaOf(connection: Connection, id: string): Promise<CloneMeta> {
  const place = findResource((await queryCib(connection)).cib, id);
  const used = "refused" in place ? [] : agentsBelow(place.element);
  const agents = await knownAgents(connection, used);
  return Object.fromEntries(used.flatMap((agent) => Object.entries(agents(agent).cloneMeta ?? {})));
}

/**
 * Turns a clone into a plain resource. A first step sets clone-max=1, so that the other instances stop and the
 * remaining instance is not interrupted.
 */
export function uncloneResource(session: Session, id: string): Change {
  const shrink = new Change(session, {
    edit: (cib) => {
      const whole = enclosingClone(cib, id);
      const status = whole === undefined ? undefined : findStatus(clusterStatus(cib).resources, whole);
      if (whole === undefined || status === undefined || !isActive(status)) return plan([], "");
      return metaEdits(cib, whole, [["clone-max", "1"]]);
    },
    goal: () => ({ kind: "settled", otherwise: `"${id}" is still cloned, with clone-max=1.` }),
  });
  return new Change(session, {
    edit: (cib) => uncloneEdits(cib, id),
    step: shrink,
    prepare: async (options, applyStep) => {
      const { changed, settled } = await applyStep(shrink);
      if (changed) await settled(options);
    },
  });
}

export const updateOperations = ({ checked, text, texts, flag, options, group, update, ifMissing }: Binder) => ({
  update: checked(updateResource, "update(id, options)", text, update),
  group: checked(groupResources, "group(group, ids, options)", group, texts, ifMissing),
  ungroup: checked(ungroupResource, "ungroup(id)", text),
  clone: checked(cloneResource, "clone(id, options)", text, options({ promotable: flag })),
  unclone: checked(uncloneResource, "unclone(id)", text),
});
