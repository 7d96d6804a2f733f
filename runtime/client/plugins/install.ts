// Adds, updates, approves, rolls back, removes and verifies the plugins in the cluster's plugin lock.

import type { Element } from "../../kernel/cib/element.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import { type EditResult, plan } from "../../model/edits/plan.ts";
import {
  addPluginEdits,
  approvePluginEdits,
  findLocked,
  removePluginEdits,
  rollbackPluginEdits,
  updatePluginEdits,
  usersOf,
} from "../../model/edits/plugin.ts";
import type { LockedPlugin } from "../../model/records/plugin-lock.ts";
import { orThrow, refused } from "../../os/errors.ts";
import type { ApiResult } from "../../protocol/control/schema.ts";
import { Change } from "../change/change.ts";
import type { ApplyOptions } from "../change/types.ts";
import type { Connection } from "../connection.ts";
import { queryCib, type Session } from "../session.ts";
import type { SignedBundle } from "./bundle.ts";
import { checkOlderNodes } from "./compatibility.ts";
import { fetchDropIn, findDropIn, listDropIns } from "./drop-ins.ts";
import { grantsWithout, keepWithheld, withdrawalWarnings } from "./grants.ts";
import { offerBundle, refuseTakenName, versionOf } from "./offer.ts";
import { type Approver, type Review, ReviewError, requireApproval } from "./review.ts";
import {
  checkAddition,
  checkRollback,
  forceWarning,
  formatFailure,
  hasNewMembers,
  refuseFailed,
  runTrial,
  TRIAL_TIMEOUT_MS,
} from "./trial.ts";

export interface PluginOptions extends ApplyOptions {
  /** Needed only if plugins of several kinds have the name. */
  readonly kind?: string;
  /** Without it, whatever needs approval fails with `plugin-approval`. */
  readonly approve?: Approver | undefined;
  /** Permissions to withhold, each as KIND or KIND:PATTERN. */
  readonly without?: readonly string[];
  /** Accept a plugin that may use features which older nodes lack. */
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
  const { bundle } = signed;
  const { without = [], pending } = options;
  const offer = await offerBundle(session, signed);
  await refuseTakenName(session, offer);
  const version = versionOf(signed, offer);
  const { kind, name } = offer.plugin;
  const grants = without.length === 0 ? version.permissions : grantsWithout(version.permissions, without, name);
  const { cib } = await queryCib(session);
  const installed = findLocked(cib, name, kind);
  let review: Review = { name, candidate: { offer, bundle }, grants, warnings: [] };
  if ("refused" in installed || installed.current.sha512 !== offer.sha512) {
    orThrow(addPluginEdits(cib, kind, name, version));
    review = { ...review, olderNodes: await checkOlderNodes(session, offer.plugin, bundle.bytes, options) };
    await checkAddition(session, offer.plugin, version);
    if (!pending) await requireApproval(options.approve, review);
  }
  const entry = pending ? version : { ...version, grants };
  return { ...(await commit(session, options, (now) => addPluginEdits(now, kind, name, entry))), review };
}

export interface UpdateOptions extends PluginOptions {
  /** Update even if the trial fails. A node whose stop then fails is fenced. */
  readonly force?: boolean;
  /** How long to compare the new version with the installed one. */
  readonly canaryMs?: number;
}

/** No resource is restarted. */
export async function updatePlugin(
  session: Session,
  signed: SignedBundle,
  options: UpdateOptions = {},
): Promise<PluginResult> {
  const { bundle } = signed;
  const { without = [], force, canaryMs = 0, approve } = options;
  const offer = await offerBundle(session, signed);
  const { kind, name } = offer.plugin;
  const { cib } = await queryCib(session);
  const installed = orThrow(findLocked(cib, name, kind));
  const version = versionOf(signed, offer);
  const grants = keepWithheld(installed, grantsWithout(version.permissions, without, name));
  let review: Review = { name, candidate: { offer, bundle }, installed, grants, warnings: [] };
  if (installed.current.sha512 !== offer.sha512) {
    review = { ...review, olderNodes: await checkOlderNodes(session, offer.plugin, bundle.bytes, options) };
    // Fail before the trial, which may take long.
    if (approve === undefined) await requireApproval(approve, review);
    const trial = await runTrial(session, installed, version, { shadowMs: canaryMs });
    if (!trial.good && !force) throw new ReviewError("plugin-unproven", formatFailure(trial), { ...review, trial });
    const warnings = withdrawalWarnings(installed, { ...version, grants }, usersOf(cib, kind, name));
    review = { ...review, trial, warnings: trial.good ? warnings : [...warnings, forceWarning(kind)] };
    await requireApproval(approve, review);
    // A node that joined during the trial or the approval has not tested the new version.
    if (!force && (await hasNewMembers(session, trial)))
      refuseFailed(await runTrial(session, installed, version, { shadowMs: 0 }));
  }
  const entry = { ...version, ...(force ? ({ unproven: true } as const) : {}), grants };
  return {
    ...(await commit(session, options, (now) => updatePluginEdits(now, kind, name, entry), review.warnings)),
    review,
  };
}

/** Sets the grants of an installed plugin, or installs a drop-in. A drop-in replaces installed code only with `update`. */
export async function approvePlugin(
  session: Session,
  name: string,
  options: PluginOptions & { readonly update?: boolean } = {},
): Promise<PluginResult> {
  const installed = findLocked((await queryCib(session)).cib, name, options.kind);
  const isNew = "refused" in installed && installed.code === undefined;
  const dropIn = isNew || options.update ? await findDropIn(session, name, options.kind) : undefined;
  if (dropIn === undefined && options.update)
    throw refused(
      "not-found",
      `${session.hello.node} has no drop-in "${name}". "systole plugin list" shows its drop-ins.`,
    );
  if (dropIn?.state === "approved" && options.without === undefined)
    return commit(session, options, () => plan([], dropIn.text));
  if (dropIn !== undefined && dropIn.state !== "approved" && (isNew || dropIn.state !== "pending"))
    return (isNew ? addPlugin : updatePlugin)(session, await fetchDropIn(session, dropIn), options);
  return setGrants(session, orThrow(installed), options);
}

async function setGrants(session: Session, installed: LockedPlugin, options: PluginOptions): Promise<PluginResult> {
  const { kind, name, current } = installed;
  const grants = grantsWithout(current.permissions, options.without ?? [], name);
  const users = usersOf((await queryCib(session)).cib, kind, name);
  const review = { name, installed, grants, warnings: withdrawalWarnings(installed, { ...current, grants }, users) };
  await requireApproval(options.approve, review);
  return {
    ...(await commit(session, options, (now) => approvePluginEdits(now, name, grants, kind), review.warnings)),
    review,
  };
}

/** Returns to the version before the last update. `force` skips the trial. */
export async function rollbackPlugin(
  session: Session,
  name: string,
  options: PluginOptions & { readonly force?: boolean } = {},
): Promise<PluginResult> {
  const installed = orThrow(findLocked((await queryCib(session)).cib, name, options.kind));
  if (!options.force) await checkRollback(session, installed);
  const warnings = options.force ? [forceWarning(installed.kind)] : [];
  return commit(session, options, (cib) => rollbackPluginEdits(cib, name, options.kind), warnings);
}

export async function removePlugin(session: Session, name: string, options: PluginOptions = {}): Promise<PluginResult> {
  const result = await commit(session, options, (cib) => {
    const installed = findLocked(cib, name, options.kind);
    if ("refused" in installed) return installed;
    return removePluginEdits(cib, name, usersOf(cib, installed.kind, name), installed.kind);
  });
  // The plugin is already removed, so a failure here must not fail the operation.
  const warnings = (await listDropIns(session).catch(() => []))
    .filter((one) => one.name === name && one.state === "pending")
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
