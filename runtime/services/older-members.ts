// Protects members up to feature level 5 from what they would drop or misread. Their silence would count as a failed
// operation, and get them fenced.

import { applyEdits, isStatusEdit } from "../kernel/cib/edits.ts";
import { childNamed, childrenNamed, type Element } from "../kernel/cib/element.ts";
import { LEVEL_5_LIMITS } from "../kernel/limits.ts";
import type { ChangeOutcome, ChangeRequest, ConfigurationProblem, QuorumState } from "../kernel/messages.ts";
import { FEATURES } from "../kernel/release.ts";
import { REMOTE_AGENT } from "../model/agent-names.ts";
import { remoteNodes } from "../model/cib/remote-nodes.ts";
import { configSection } from "../model/cib/sections.ts";
import { activatedSettings, withActivations } from "../model/records/activation.ts";
import { ownerId, referencedSecret, secretUses } from "../model/records/cluster-secrets.ts";
import type { Operation } from "./operation.ts";
import { refusedByUnfencedMode } from "./unfenced.ts";

const SIZE_CODES: ReadonlySet<string> = new Set(["too-long", "too-large"]);

/** Actions that give their parameters to the service. */
const CONFIGURING: ReadonlySet<string> = new Set(["start", "migrate_from", "reload", "reload-agent"]);

/**
 * False only for what an earlier release has stored, for notifications about thousands of instances, and for a node
 * that has missed the upgrade.
 */
export function canReceive(featureLevel: number, operation: Operation): boolean {
  if (featureLevel >= FEATURES.sharedLimits) return true;

  const { operationKey, action, resource, parameters, meta } = operation;
  // It would call Pacemaker's script of this name, whose probe and stop fail.
  if (`${resource.class}:${resource.provider}:${resource.type}` === REMOTE_AGENT) return false;

  const hasSecret = Object.values(parameters).some((value) => referencedSecret(value) !== undefined);
  if (hasSecret && CONFIGURING.has(action)) return false;

  const isName = (name: string): boolean => name !== "" && name.length <= LEVEL_5_LIMITS.nameCharacters;
  const fits = (values: readonly string[]): boolean =>
    values.length <= LEVEL_5_LIMITS.parameters &&
    values.every(({ length }) => length <= LEVEL_5_LIMITS.valueCharacters);
  return (
    operationKey.length <= LEVEL_5_LIMITS.operationKeyCharacters &&
    [action, resource.id, resource.class, resource.provider ?? resource.class, resource.type].every(isName) &&
    fits(Object.values(parameters)) &&
    fits(Object.values(meta))
  );
}

interface CibChange {
  readonly previous: Element;
  readonly next: Element;
}

/** Refuses a change that brings in what a member cannot handle. */
export function tooNewForMembers(
  change: CibChange,
  standing: QuorumState | undefined,
): ConfigurationProblem | undefined {
  return secretsTooNew(change, standing) ?? settingTooNew(change, standing) ?? remoteTooNew(change, standing);
}

/** As coordinator, an older member would run the services of such a node on the member that holds its connection. */
function remoteTooNew(
  { previous, next }: CibChange,
  standing: QuorumState | undefined,
): ConfigurationProblem | undefined {
  const hasOlder = standing?.view.members.some(({ featureLevel }) => featureLevel < FEATURES.remoteNodes) === true;
  if (!hasOlder || childNamed(previous, "configuration") === childNamed(next, "configuration")) return undefined;

  const known = new Set(remoteFeatures(previous));
  const added = remoteFeatures(next).find((feature) => !known.has(feature));
  if (added === undefined) return undefined;

  return {
    code: "node-too-old",
    text: `A member runs an older release, which cannot run ${added}. Upgrade all nodes first.`,
  };
}

function remoteFeatures(cib: Element): string[] {
  const bundles = childrenNamed(configSection(cib, "resources"), "bundle");
  const nodes = [...remoteNodes(cib).values()].filter(({ kind }) => kind !== "bundle");
  return [
    ...bundles.map(({ attributes }) => `the bundle ${attributes["id"]}`),
    ...nodes.map(({ kind, name }) => `the ${kind} node ${name}`),
  ];
}

/** Refuses a new reference to a secret of the cluster while a member would take it for the password. */
function secretsTooNew(
  { previous, next }: CibChange,
  standing: QuorumState | undefined,
): ConfigurationProblem | undefined {
  const [before, after] = [previous, next].map((cib) => childNamed(cib, "configuration"));
  const hasOlder = standing?.view.members.some(({ featureLevel }) => featureLevel < FEATURES.clusterSecrets) === true;
  if (!hasOlder || before === after) return undefined;

  const known = new Set(secretUses(before).map((use) => `${ownerId(use)} ${use.name}`));
  const added = secretUses(after).find((use) => !known.has(`${ownerId(use)} ${use.name}`));
  if (added === undefined) return undefined;

  const text = `${ownerId(added)} refers to a secret of the cluster, and a member runs an older release, which would use the reference as the password. Upgrade all nodes first.`;
  return { code: "node-too-old", text };
}

/** Refuses a setting that a member would ignore as coordinator. One that is stored already stays dormant. */
function settingTooNew(
  { previous, next }: CibChange,
  standing: QuorumState | undefined,
): ConfigurationProblem | undefined {
  const hasOlder = standing?.view.members.some(({ featureLevel }) => featureLevel < FEATURES.activations) === true;
  const [added] = hasOlder ? activatedSettings(previous, withActivations(previous, next)) : [];
  if (added === undefined) return undefined;

  const text = `A member runs an older release, which ignores ${added.name}=${added.value}. Upgrade all nodes first.`;
  return { code: "node-too-old", text };
}

/**
 * An older coordinator accepts more than it can dispatch, so the node that receives a change applies those checks in
 * its place.
 */
export function refusalForOlderCoordinator(
  { edits }: ChangeRequest,
  { cib, standing }: { readonly cib: Element; readonly standing: QuorumState | undefined },
  validate: (next: Element, previous: Element) => readonly ConfigurationProblem[],
): ChangeOutcome | undefined {
  const coordinator = standing?.view.members.find(({ id }) => id === standing.coordinator);
  if ((coordinator?.featureLevel ?? 0) >= FEATURES.sharedLimits || edits.every(isStatusEdit)) return undefined;

  const edited = applyEdits(cib, edits);
  if (!edited.ok) return undefined;

  const problem =
    tooNewForMembers({ previous: cib, next: edited.cib }, standing) ??
    refusedByUnfencedMode({ previous: cib, next: edited.cib }, standing) ??
    validate(edited.cib, cib).find(({ code }) => SIZE_CODES.has(code));
  return problem && { outcome: "refused", code: problem.code, reason: problem.text };
}
