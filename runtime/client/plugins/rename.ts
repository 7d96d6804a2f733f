// Rewrites the names of a plugin's parameters in the configuration: to the current ones, or back to those of its
// previous version.

import type { Renames } from "../../../sdk/parameters.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { ownPairs } from "../../model/cib/own-parameters.ts";
import { type EditPlan, plan, withCautions } from "../../model/edits/plan.ts";
import { findLocked } from "../../model/edits/plugin.ts";
import { isPluginKind, KINDS } from "../../model/plugin-kinds.ts";
import { renamesIn, synonymsOf } from "../../model/records/renamed-parameters.ts";
import { PACEMAKER_SECRET } from "../../model/secrets.ts";
import { orThrow, refused } from "../../os/errors.ts";
import { configuredUses } from "../../plugin-host/uses.ts";
import { checkAgents } from "../change/agent-check.ts";
import { Change } from "../change/change.ts";
import { queryCib, type Session } from "../session.ts";
import { findPlugin, type Plugin } from "./catalogue.ts";
import { describeVersion } from "./parameter-changes.ts";
import { requireActive } from "./trial.ts";

export interface RenameOptions {
  /** Needed only if plugins of several kinds have the name. */
  readonly kind?: string;
  /** Use the names of the version before the last update, as a rollback needs them. */
  readonly revert?: boolean;
}

export async function renameParameters(
  session: Session,
  name: string,
  { kind, revert }: RenameOptions = {},
): Promise<Change> {
  const { cib } = await queryCib(session);
  const locked = findLocked(cib, name, kind);
  // Wait until all nodes use the current version: the previous version would not know the new names.
  if (!("refused" in locked) && !revert) await requireActive(session, locked, locked.current);

  const plugin = await findPlugin(session, name, kind);
  if (plugin.problem !== undefined && plugin.verbs.length === 0) throw refused("plugin-invalid", plugin.problem.text);
  const renames = revert ? await reverted(session, cib, plugin) : renamesIn(plugin.parameters);
  return new Change(session, { edit: (now) => renameEdits(now, plugin, renames), check: checkAgents(session, false) });
}

async function reverted(session: Session, cib: Element, { kind, name, parameters }: Plugin): Promise<Renames> {
  const { previous } = orThrow(findLocked(cib, name, kind));
  const earlier = previous && (await describeVersion(session, name, previous.sha512));
  if (earlier === undefined)
    throw refused("not-found", `The cluster has no earlier version of ${name} that it can load.`);

  const renames = renamesIn(parameters);
  const known = earlier.parameters.map((parameter) => parameter.name);
  const unknown = parameters.map((parameter) => parameter.name).filter((parameter) => !known.includes(parameter));
  return new Map(
    unknown.flatMap((from) => {
      const to = known.find((candidate) => synonymsOf(from, renames).includes(candidate));
      return to === undefined ? [] : [[from, to]];
    }),
  );
}

/** `renames` maps each name to its replacement. */
export function renameEdits(cib: Element, { kind, name }: Pick<Plugin, "kind" | "name">, renames: Renames): EditPlan {
  if (!isPluginKind(kind)) return plan([], `Nothing uses ${name}.`);

  const pairs = ownPairs(cib, (user) => KINDS[kind].usedBy(user) === name).flatMap(({ pair, path, user }) => {
    const { name: from = "", value } = pair.attributes;
    const to = renames.get(from);
    // Skip Pacemaker's `lrm://`: that reference finds its file by the parameter's name.
    return to === undefined || value === PACEMAKER_SECRET ? [] : [{ path, user, from, to }];
  });
  const edits = pairs.map(({ path, to }) => ({ edit: "set", path, attributes: { name: to } }) as const);
  const done = [...new Set(pairs.map(({ user, from, to }) => `${from} of ${user} to ${to}`))];
  const summary = done.length === 0 ? `No parameter of ${name} was renamed.` : `Renamed ${done.join(", ")}.`;

  const edited = applyEdits(cib, edits);
  const left = configuredUses(edited.ok ? edited.cib : cib, { kind, name }).flatMap(({ id, parameters }) =>
    Object.keys(parameters)
      .filter((parameter) => renames.has(parameter))
      .map((parameter) => `${parameter} of ${id}`),
  );
  const caution = `Not renamed, because other resources may share it, or it is a secret in cibsecret: ${[...new Set(left)].join(", ")}. Rename it with "systole cib apply".`;
  return withCautions(plan(edits, summary), left.length === 0 ? [] : [caution]);
}
