// Adds, updates, approves, rolls back, removes and verifies the plugins in the cluster's plugin lock.
//
// A drop-in is a plugin file in a node's drop-in directory, which the node offers for approval. A trial runs a new
// version beside the installed one on every node (trial.ts).

import type { Element } from "../../kernel/cib/element.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { type EditResult, plan } from "../../model/edits/plan.ts";
import { findLocked, removePluginEdits, rollbackPluginEdits, usersOf } from "../../model/edits/plugin.ts";
import type { LockedPlugin } from "../../model/records/plugin-lock.ts";
import { orThrow, refused } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import type { Binder } from "../binding/binder.ts";
import { Change } from "../change/change.ts";
import type { ApplyOptions } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { queryCib, type Session } from "../session.ts";
import type { SignedBundle } from "./bundle.ts";
import { fetchDropIn, findDropIn, listDropIns } from "./drop-ins.ts";
import { grantsWithout } from "./grants.ts";
import { offerBundle } from "./offer.ts";
import { changesInUse, describeVersion, type ParameterChange, revertHint } from "./parameter-changes.ts";
import { type Offered, type Proposal, proposeAddition, proposeGrants, proposeUpdate } from "./proposal.ts";
import { type Approver, type Review, ReviewError } from "./review.ts";
import { checkRollback, forceWarning, TRIAL_TIMEOUT_MS } from "./trial.ts";

export interface PluginOptions extends ApplyOptions {
  /** Needed only if plugins of several kinds have the name. */
  readonly kind?: string;
  /** Without it, whatever needs approval fails with `plugin-approval`. */
  readonly approve?: Approver | undefined;
  /** Permissions to withhold, each as KIND or KIND:PATTERN. */
  readonly without?: readonly string[];
  /** Has no effect: all nodes of a cluster can run the same plugins. */
  readonly allowOlderNodes?: boolean;
}

export interface PluginResult {
  readonly changed: boolean;
  readonly summary: string;
  /** Includes the warnings. */
  readonly notes: readonly string[];
  readonly version: CibVersion;
  readonly warnings: readonly string[];
  readonly review?: Review;
  /** How an update or a rollback changes the parameters. Absent if one of the versions cannot be loaded. */
  readonly parameters?: readonly ParameterChange[];
}

export async function commit(
  session: Session,
  options: ApplyOptions,
  edit: (cib: Element) => EditResult,
  warnings: readonly string[] = [],
): Promise<PluginResult> {
  const { changed, summary, notes, version } = await new Change(session, { edit }).apply(options);
  return { changed, summary, notes: [...notes, ...warnings], version, warnings };
}

/** With `pending`, the plugin is added unapproved and does not run until `approvePlugin`. */
export async function addPlugin(
  session: Session,
  signed: SignedBundle,
  options: PluginOptions & { readonly pending?: boolean } = {},
): Promise<PluginResult> {
  return carryOut(session, await proposeAddition(session, await offered(session, signed), options), options);
}

async function offered(session: Session, signed: SignedBundle): Promise<Offered> {
  return { signed, offer: await offerBundle(session, signed), cib: (await queryCib(session)).cib };
}

async function carryOut(session: Session, { admit, edit }: Proposal, options: PluginOptions): Promise<PluginResult> {
  const review = await admit(options.approve);
  const result = await commit(session, options, edit, review.warnings);
  return { ...result, review, ...given({ parameters: review.parameters }) };
}

export interface UpdateOptions extends PluginOptions {
  /** Update even if the trial fails. A node whose stop then fails is fenced. */
  readonly force?: boolean;
  /** How long to compare the new version with the installed one. */
  readonly canaryMs?: number;
}

/** Replaces a plugin's code after a trial of the new version. No resource is restarted. */
export async function updatePlugin(
  session: Session,
  signed: SignedBundle,
  options: UpdateOptions = {},
): Promise<PluginResult> {
  return carryOut(session, await proposeUpdate(session, await offered(session, signed), options), options);
}

/**
 * Sets the grants of an installed plugin, or installs a drop-in. A drop-in replaces installed code only with `update`.
 */
export async function approvePlugin(
  session: Session,
  name: string,
  options: PluginOptions & { readonly update?: boolean } = {},
): Promise<PluginResult> {
  const { cib } = await queryCib(session);
  const installed = findLocked(cib, name, options.kind);
  // A refusal without a code means that the lock has no such plugin.
  const isNew = "refused" in installed && installed.code === undefined;
  const dropIn = isNew || options.update ? await findDropIn(session, name, options.kind) : undefined;
  if (dropIn === undefined && options.update)
    throw refused(
      "not-found",
      `${session.hello.node} has no drop-in "${name}". "systole plugin list" shows its drop-ins.`,
    );

  // The cluster has this drop-in already, so there is nothing to change.
  if (dropIn?.state === "approved" && options.without === undefined)
    return commit(session, options, () => plan([], dropIn.text));

  // Install the drop-in's code. If it is installed and only waits for approval, the grants below suffice.
  if (dropIn !== undefined && dropIn.state !== "approved" && (isNew || dropIn.state !== "pending"))
    return (isNew ? addPlugin : updatePlugin)(session, await fetchDropIn(session, dropIn), options);

  const locked = orThrow(installed);
  const grants = grantsWithout(locked.current.permissions, options.without ?? [], name);
  return carryOut(session, proposeGrants(cib, locked, grants), options);
}

/** Returns to the version before the last update. `force` skips the trial. */
export async function rollbackPlugin(
  session: Session,
  name: string,
  options: PluginOptions & { readonly force?: boolean } = {},
): Promise<PluginResult> {
  const { cib } = await queryCib(session);
  const installed = orThrow(findLocked(cib, name, options.kind));
  const { parameters, notes = [] } = await rollbackChanges(session, cib, installed);

  const failure = options.force ? undefined : await checkRollback(session, installed);
  if (failure !== undefined) {
    const isRenamed = parameters?.some(({ change, affected }) => change === "renamed" && affected.length > 0);
    const hint = isRenamed ? ` ${revertHint(name)}` : "";
    const review = { name, grants: installed.previous?.grants ?? {}, parameters, warnings: [] };
    throw new ReviewError("plugin-unproven", `${failure}${hint}`, review);
  }

  const warnings = [...notes, ...(options.force ? [forceWarning(installed.kind)] : [])];
  const result = await commit(session, options, (now) => rollbackPluginEdits(now, name, options.kind), warnings);
  return { ...result, ...given({ parameters }) };
}

/** `notes`: the node's warnings about the previous version. */
async function rollbackChanges(
  session: Session,
  cib: Element,
  installed: LockedPlugin,
): Promise<{ readonly parameters?: ParameterChange[]; readonly notes?: readonly string[] }> {
  const { name, current, previous } = installed;
  if (previous === undefined) return {};

  const [before, after] = await Promise.all(
    [current, previous].map(({ sha512 }) => describeVersion(session, name, sha512)),
  );
  const parameters = before && after && changesInUse(cib, installed, before.parameters, after.parameters);
  return given({ parameters, notes: after?.warnings });
}

export async function removePlugin(session: Session, name: string, options: PluginOptions = {}): Promise<PluginResult> {
  const result = await commit(session, options, (cib) => {
    const installed = findLocked(cib, name, options.kind);
    if ("refused" in installed) return installed;
    return removePluginEdits(cib, name, usersOf(cib, installed.kind, name), installed.kind);
  });
  // The plugin is already removed, so a failure here must not fail the operation.
  const warnings = (await listDropIns(session).catch(() => []))
    .filter((dropIn) => dropIn.name === name && dropIn.state === "pending")
    .map(({ file }) => `${file} is still there and is offered again. Delete it on each node.`);
  return { ...result, notes: [...result.notes, ...warnings], warnings };
}

/** Checks content, manifest, approval and signatures of all plugins in the lock, or of one. */
export async function verifyPlugins(
  connection: Connection,
  name?: string,
): Promise<ApiResult<"plugin-verify">["plugins"]> {
  const { plugins } = await connection.call("plugin-verify", {}, { timeoutMs: TRIAL_TIMEOUT_MS });
  const selected = plugins.filter((plugin) => name === undefined || plugin.name === name);
  if (name === undefined || selected.length > 0) return selected;
  throw refused("not-found", `The cluster has no plugin "${name}". "systole plugin list" shows all plugins.`);
}

export const installOperations = ({ bind, checked, text, flag, options, plugin }: Binder) => ({
  add: bind(addPlugin),
  update: bind(updatePlugin),
  approve: bind(approvePlugin),
  rollback: checked(rollbackPlugin, "rollback(name, options)", text, options({ ...plugin, force: flag })),
  remove: checked(removePlugin, "remove(name, options)", text, options(plugin)),
  verify: bind(verifyPlugins),
});
