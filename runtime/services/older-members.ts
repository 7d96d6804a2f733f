// Protects members up to feature level 5 from what they would drop. Their silence would count as a failed operation, and get them fenced.

import { applyEdits, isStatusEdit } from "../kernel/cib/edits.ts";
import type { Element } from "../kernel/cib/element.ts";
import { LEVEL_5_LIMITS } from "../kernel/limits.ts";
import type { ChangeOutcome, ChangeRequest, ConfigurationProblem, QuorumState } from "../kernel/messages.ts";
import type { Operation } from "./messages.ts";

/** First feature level that receives every operation, and refuses a configuration that earlier levels could not run. */
const SHARED_LIMITS_FEATURE_LEVEL = 6;

const SIZE_CODES: ReadonlySet<string> = new Set(["too-long", "too-large"]);

/** False only for what an earlier release has stored, and for notifications about thousands of instances. */
export function canReceive(featureLevel: number, operation: Operation): boolean {
  if (featureLevel >= SHARED_LIMITS_FEATURE_LEVEL) return true;

  const { operationKey, action, resource, parameters, meta } = operation;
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

/** An older coordinator accepts more than it can dispatch, so the node that receives a change applies the size limits in its place. */
export function refusalForOlderCoordinator(
  { edits }: ChangeRequest,
  { cib, standing }: { readonly cib: Element; readonly standing: QuorumState | undefined },
  validate: (next: Element, previous: Element) => readonly ConfigurationProblem[],
): ChangeOutcome | undefined {
  const coordinator = standing?.view.members.find(({ id }) => id === standing.coordinator);
  if ((coordinator?.featureLevel ?? 0) >= SHARED_LIMITS_FEATURE_LEVEL || edits.every(isStatusEdit)) return undefined;

  const edited = applyEdits(cib, edits);
  const problem = edited.ok ? validate(edited.cib, cib).find(({ code }) => SIZE_CODES.has(code)) : undefined;
  return problem && { outcome: "refused", code: problem.code, reason: problem.text };
}
