// Admission check of `cib-change`: refuses a change that adds or alters a resource, fence device or alert so that it
// cannot run, or is unsafe. Only new problems count, so a broken resource can always be stopped, moved or deleted.

import { applyEdits } from "../kernel/cib/edits.ts";
import { childNamed, type Element } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import { MESSAGE_LIMITS } from "../kernel/limits.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit } from "../kernel/messages.ts";
import { AGENT_SECTIONS, agentFingerprints } from "../model/cib/agent-fingerprints.ts";
import { propertiesOf } from "../model/cib/properties.ts";
import { configSection } from "../model/cib/sections.ts";
import type { Diagnostic } from "../model/validate/diagnostic.ts";
import { momentNow } from "../os/time-zone.ts";
import { introduced, isBlocking } from "../protocol/control/change-check.ts";

/** Far more than clients can have pending. */
const MAX_ADMITTED_IDS = 4_096;
const MAX_REPORTED_PROBLEMS = 10;
const CHECKED_SECTIONS = [...AGENT_SECTIONS, "crm_config"];

export interface ChangeCheckDeps {
  readonly host: {
    readonly cib: Element;
    readonly stored: { readonly recentRequests: readonly { readonly id: string }[] };
  };
  readonly findProblems: (configuration: Element) => Promise<readonly Diagnostic[]>;
}

export class ChangeCheck {
  readonly #deps: ChangeCheckDeps;
  /** The ids of the requests that have passed. They may still commit, so a retry must not be refused. */
  readonly #admitted = new Set<string>();

  constructor(deps: ChangeCheckDeps) {
    this.#deps = deps;
  }

  /** The refusal, or undefined if the change may go to the coordinator. */
  async refusal({ id, edits, base, tolerates }: ChangeRequest): Promise<ChangeOutcome | undefined> {
    if (!edits.some(mayAffectAgents) || this.#admitted.has(id)) return undefined;

    const { host } = this.#deps;
    const { adminEpoch, epoch } = versionOf(host.cib);
    // The change was made for an older configuration. It needs no check, because the coordinator will refuse it as
    // stale.
    if (tolerates === undefined && base?.adminEpoch === adminEpoch && base.epoch < epoch) return undefined;

    const problems = await this.#blockingProblems(host.cib, edits);
    const [first] = problems;
    // A request that is committed already is not refused when it is repeated.
    if (first !== undefined && !host.stored.recentRequests.some((request) => request.id === id)) {
      const texts = problems
        .slice(0, MAX_REPORTED_PROBLEMS)
        .map(({ id, code, element, text }) => (code === "unsafe-setting" ? text : `${id ?? element}: ${text}`));
      return { outcome: "refused", code: first.code, reason: texts.join(" ").slice(0, MESSAGE_LIMITS.textCharacters) };
    }

    this.#admitted.add(id);
    const [oldest = id] = this.#admitted;
    if (this.#admitted.size > MAX_ADMITTED_IDS) this.#admitted.delete(oldest);
    return undefined;
  }

  /**
   * The problems that the edits introduce, and that `isBlocking` counts as a reason to refuse them. The check is
   * skipped if no fingerprint has changed, and fencing is not disabled: together they cover all that decides whether a
   * resource or alert can run, and is safe.
   */
  async #blockingProblems(cib: Element, edits: readonly CibEdit[]): Promise<Diagnostic[]> {
    const edited = applyEdits(cib, edits);
    const before = childNamed(cib, "configuration");
    // The coordinator refuses invalid edits.
    const after = edited.ok ? childNamed(edited.cib, "configuration") : undefined;
    if (before === undefined || after === undefined) return [];

    const existingIds = agentFingerprints(before, after);
    const isSame = [...agentFingerprints(after, before)].every(([id, print]) => existingIds.get(id) === print);
    if (isSame && !(edited.ok && disablesFencing(cib, edited.cib))) return [];

    const scope = { isTargeted: !edits.some(({ edit }) => edit === "replace-configuration"), existingIds };
    const blocking = (await this.#deps.findProblems(after)).filter((problem) => isBlocking(problem, scope));
    return blocking.length === 0 ? [] : introduced(blocking, await this.#deps.findProblems(before), after);
  }
}

export function mayAffectAgents(edit: CibEdit): boolean {
  if (edit.edit === "replace-configuration") return true;
  const [top, section] = edit.edit === "put" ? [...edit.parent, edit.element] : edit.path;
  return top?.name === "configuration" && (section === undefined || CHECKED_SECTIONS.includes(section.name));
}

function disablesFencing(before: Element, after: Element): boolean {
  if (configSection(before, "crm_config") === configSection(after, "crm_config")) return false;
  const moment = momentNow();
  return propertiesOf(before, moment).fencingEnabled && !propertiesOf(after, moment).fencingEnabled;
}
