// Proposals to change one entry of the plugin lock: to add a plugin, update it, or set its permissions. Each has a
// review for the operator, a step that runs the tests and asks for approval, and an edit. The `plugin` commands and
// `config apply` share them.
//
// Traits are facts that a plugin declares about itself, which are recorded in the CIB with its entry. The tests are in
// trial.ts.

import type { Element } from "../../kernel/cib/element.ts";
import type { EditResult } from "../../model/edits/plan.ts";
import {
  addPluginEdits,
  approvePluginEdits,
  findLocked,
  updatePluginEdits,
  usersOf,
  withPluginRecords,
} from "../../model/edits/plugin.ts";
import { recordedTraits } from "../../model/plugins/traits.ts";
import {
  crmConfig,
  type LockedPlugin,
  type PermissionPatterns,
  type PluginVersion,
} from "../../model/records/plugin-lock.ts";
import { orThrow } from "../../os/errors.ts";
import type { Session } from "../session.ts";
import type { SignedBundle } from "./bundle.ts";
import { grantsWithout, keepWithheld, respelled, withdrawalWarnings } from "./grants.ts";
import { type Offer, refuseTakenName, versionOf } from "./offer.ts";
import { changesInUse, describeVersion } from "./parameter-changes.ts";
import { type Approver, type Review, ReviewError, requireApproval } from "./review.ts";
import { checkAddition, forceWarning, formatFailure, hasNewMembers, refuseFailed, runTrial } from "./trial.ts";

export interface Proposal {
  /** The review, without the results of the tests. */
  readonly review: Review;
  /** Runs the tests and asks for approval. Changes nothing, and throws if either fails. */
  admit(approve: Approver | undefined): Promise<Review>;
  edit(cib: Element): EditResult;
}

/** A bundle that the connected node has inspected, and the CIB that it is proposed for. */
export interface Offered {
  readonly signed: SignedBundle;
  readonly offer: Offer;
  readonly cib: Element;
}

export interface ProposalOptions {
  readonly without?: readonly string[] | undefined;
}

export async function proposeAddition(
  session: Session,
  { signed, offer, cib }: Offered,
  options: ProposalOptions & { readonly pending?: boolean },
): Promise<Proposal> {
  const { without = [], pending } = options;
  const { plugin } = offer;
  const { kind, name } = plugin;
  await refuseTakenName(session, offer);

  const version = versionOf(signed, offer);
  const grants = without.length === 0 ? version.permissions : grantsWithout(version.permissions, without, name);
  const entry = pending ? version : { ...version, grants };
  const edit = (now: Element) => withPluginRecords(now, addPluginEdits(now, kind, name, entry), plugin);
  const review: Review = { name, candidate: { offer, bundle: signed.bundle }, grants, warnings: plugin.warnings ?? [] };

  const installed = findLocked(cib, name, kind);
  if (!("refused" in installed) && installed.current.sha512 === offer.sha512)
    return proposeSameVersion(cib, review, edit);

  orThrow(edit(cib));
  const admit = async (approve: Approver | undefined): Promise<Review> => {
    await checkAddition(session, plugin, version);
    if (!pending) await requireApproval(approve, review);
    return review;
  };
  return { review, edit, admit };
}

/**
 * The proposal for code that is installed already. It changes at most the record of the traits, which needs approval.
 */
function proposeSameVersion(cib: Element, review: Review, edit: Proposal["edit"]): Proposal {
  const admit = async (approve: Approver | undefined): Promise<Review> => {
    if (orThrow(edit(cib)).edits.length > 0) await requireApproval(approve, review);
    return review;
  };
  return { review, edit, admit };
}

interface TrialOptions {
  readonly force?: boolean;
  readonly canaryMs?: number;
}

/**
 * Proposes a new version. A permission that was withheld from the installed version stays withheld, so that an update
 * does not undo the operator's choice. With `regrants`, only `without` decides what is withheld.
 */
export async function proposeUpdate(
  session: Session,
  { signed, offer, cib }: Offered,
  options: ProposalOptions & TrialOptions & { readonly regrants?: boolean },
): Promise<Proposal> {
  const { without = [], force, regrants } = options;
  const { plugin } = offer;
  const { kind, name } = plugin;
  const installed = orThrow(findLocked(cib, name, kind));
  const version = versionOf(signed, offer);
  const isSame = installed.current.sha512 === offer.sha512;

  const present = isSame ? plugin : await describeVersion(session, name, installed.current.sha512);
  const parameters = present && changesInUse(cib, installed, present.parameters, plugin.parameters);
  const before = respelled(installed, version.permissions, parameters);
  const allowed = grantsWithout(version.permissions, without, name);
  const grants = regrants ? allowed : keepWithheld(before, allowed);

  const added = parameters?.filter(({ change }) => change === "added").map((parameter) => parameter.name);
  const entry = { ...version, ...(force ? ({ unproven: true } as const) : {}), grants };
  const edit = (now: Element) => withPluginRecords(now, updatePluginEdits(now, kind, name, entry), plugin, added);
  const facts: Review = {
    name,
    candidate: { offer, bundle: signed.bundle },
    installed,
    grants,
    parameters,
    warnings: plugin.warnings ?? [],
  };
  if (isSame) return proposeSameVersion(cib, facts, edit);

  const warnings = [...facts.warnings, ...withdrawalWarnings(before, entry, usersOf(cib, kind, name))];
  const review = { ...facts, installed, warnings };
  return { review, edit, admit: (approve) => admitUpdate(session, review, version, approve, options) };
}

async function admitUpdate(
  session: Session,
  untested: Review & { readonly installed: LockedPlugin },
  version: PluginVersion,
  approve: Approver | undefined,
  { force, canaryMs = 0 }: TrialOptions,
): Promise<Review> {
  const { installed, warnings } = untested;
  // Without an approver, fail now rather than after the trial, which may take long.
  if (approve === undefined) await requireApproval(approve, untested);

  const trial = await runTrial(session, installed, version, { shadowMs: canaryMs });
  if (!trial.good && !force) throw new ReviewError("plugin-unproven", formatFailure(trial), { ...untested, trial });
  const review = { ...untested, trial, warnings: trial.good ? warnings : [...warnings, forceWarning(installed.kind)] };
  await requireApproval(approve, review);

  // A node that joined during the trial or the approval has not tested the new version.
  if (!force && (await hasNewMembers(session, trial)))
    refuseFailed(await runTrial(session, installed, version, { shadowMs: 0 }));
  return review;
}

export function proposeGrants(cib: Element, installed: LockedPlugin, grants: PermissionPatterns): Proposal {
  const { kind, name, current } = installed;
  const warnings = withdrawalWarnings(installed, { ...current, grants }, usersOf(cib, kind, name));
  const { defaults: _defaults, renames: _renames, ...traits } = recordedTraits(crmConfig(cib), installed) ?? {};
  const review = { name, installed, grants, warnings, ...(Object.keys(traits).length > 0 && { traits }) };
  return {
    review,
    edit: (now) => approvePluginEdits(now, name, grants, kind),
    admit: (approve) => requireApproval(approve, review).then(() => review),
  };
}
