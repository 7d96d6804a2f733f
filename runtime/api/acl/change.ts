// Handles `cib-change` for a user whom ACLs limit. The request is tied to the version of the configuration on which it
// was judged, so the coordinator applies it to no other.

import { applyEdits } from "../../kernel/cib/edits.ts";
import { isSameConfiguration } from "../../kernel/cib/precondition.ts";
import { configurationOf } from "../../kernel/cib/rebase.ts";
import { compareVersions, versionOf } from "../../kernel/cib/version.ts";
import { validateConfiguration } from "../../model/validate.ts";
import type { ApiParams, ApiResult } from "../../protocol/control/schema.ts";
import { denial, type Limited } from "./limited.ts";

/** The refusals whose reasons quote nothing of the CIB, so that any user may see them. */
const GENERAL_REFUSALS: ReadonlySet<string> = new Set(["stale", "no-quorum", "unavailable", "busy"]);

/**
 * Judges the edits against the user's ACLs, and passes them on if they are allowed. `tolerates` is dropped, because it
 * would let the coordinator apply them to a later configuration than the one that was judged. A user who sees only a
 * part of the CIB cannot ask the agents for their vetoes, so that is done here.
 */
export async function limitedChange(
  limited: Limited,
  { change: { tolerates: _tolerates, ...change }, ...options }: ApiParams<"cib-change">,
): Promise<ApiResult<"cib-change">> {
  const { name, privileges, call } = limited;
  if (!mayWrite(privileges)) throw denial(name, privileges, "change anything");

  const current = versionOf(privileges.cib);
  const { base = current } = change;
  if (!isSameConfiguration(base, current)) {
    if (compareVersions(base, current) > 0)
      return { outcome: "refused", code: "stale", reason: "This node does not have that version yet. Try again." };
    // The base is outdated, so the request goes on without its edits. Only the coordinator knows whether this is the
    // retry of a change that it has committed. Otherwise it answers "stale".
    return await call("cib-change", { ...options, change: { ...change, edits: [] } });
  }

  // A user who may not read secrets has edited the redacted configuration, so the edits are judged against that. If it
  // has changed meanwhile, the base is outdated as above.
  const redacted = privileges.readsSecrets ? undefined : await call("cib-query", { section: "configuration" });
  if (redacted !== undefined && !isSameConfiguration(redacted.version, current))
    return await call("cib-change", { ...options, change: { ...change, base, edits: [] } });

  const judgement = privileges.judge(change.edits, redacted?.element);
  if ("denied" in judgement) throw denial(name, privileges, judgement.denied);

  const edited = privileges.isPartial ? applyEdits(privileges.cib, judgement.edits) : undefined;
  if (edited?.ok) {
    const { requireConsent, requireStartable } = await import("./veto.ts");
    requireStartable(limited, judgement.edits);
    await requireConsent(limited, edited.cib);
  }

  const outcome = await call("cib-change", { ...options, change: { ...change, base, edits: judgement.edits } });
  if (outcome.outcome !== "refused" || privileges.readsAll || GENERAL_REFUSALS.has(outcome.code)) return outcome;
  return { ...outcome, reason: withheldReason(name, outcome.code) };
}

/** Handles `acl-check`: tells why a change would be refused. A command with several steps asks before it begins. */
export async function checkChange(
  { name, privileges, call }: Limited,
  { edits }: ApiParams<"acl-check">,
): Promise<ApiResult<"acl-check">> {
  if (!mayWrite(privileges)) return { refusal: denial(name, privileges, "change anything").message };

  // Whatever the roles allow, a read-only caller must not test guesses of a secret.
  const shown = await call("cib-query", { section: "configuration" });
  const judgement = privileges.judge(edits, shown.element);
  if ("denied" in judgement) return { refusal: denial(name, privileges, judgement.denied).message };

  // A hidden element may refer to what the change deletes.
  const edited = privileges.isPartial ? applyEdits(privileges.cib, judgement.edits) : undefined;
  const problems = edited?.ok
    ? validateConfiguration(configurationOf(edited.cib), configurationOf(privileges.cib))
    : [];
  const error = problems.find(({ severity }) => severity === "error");
  return error === undefined ? {} : { refusal: withheldReason(name, error.code) };
}

function mayWrite({ rules }: Limited["privileges"]): boolean {
  return rules.some(({ kind }) => kind === "write");
}

function withheldReason(name: string, code: string): string {
  return `The cluster does not accept this change (${code}). The reason may quote what ${name} cannot read. Ask an administrator.`;
}
