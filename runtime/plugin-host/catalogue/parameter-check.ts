// Checks the parameters that a configuration gives to an agent or device against those that it declares.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { isNodeParameter } from "../../model/files/parameters.ts";
import { didYouMean } from "../../model/nearest.ts";
import { BLOT, embedsSecretReference, isSecretReference } from "../../model/secrets.ts";
import type { Diagnostic, Diagnostics, Place } from "../../model/validate/diagnostic.ts";
import type { Found, Survey } from "../../model/validate/structure.ts";
import { isCommandLineName } from "../../model/values/command-lines.ts";

/** State of one configuration check. */
export interface CheckState {
  /** The index of the configuration's elements (model/validate/structure.ts). */
  readonly survey: Survey;
  readonly problems: Diagnostics;
  /**
   * Yields to the event loop when due. Every loop awaits it, because a read-only user may send a configuration of any
   * size.
   */
  readonly pace: () => Promise<void>;
}

/** The declared parameters of an agent or device. */
export interface DeclaredParameters {
  /** The agent's name in messages. */
  readonly reference: string;
  readonly severity: Diagnostic["severity"];
  readonly names: readonly string[];
  /** The name in `names` that another spelling stands for. */
  readonly canonical?: (name: string) => string;
  /** Whether the parameter is meant for the cluster, and so is not checked against the agent. */
  readonly isOther: (name: string) => boolean;
  /** A clause about an invalid value. Undefined for a valid one. */
  readonly complaint: (name: string, value: string) => string | undefined;
  /** The required parameters that are not among the given ones. */
  readonly missing: (given: ReadonlySet<string>) => readonly string[];
}

/** A primitive and its template: both can have parameters and operations. */
export function ownersOf(found: Found, template: Element | undefined, survey: Survey): Found[] {
  const inherited = template === undefined ? undefined : survey.byId.get(template.attributes["id"] ?? "");
  return inherited === undefined ? [found] : [found, inherited];
}

/**
 * Reports the unknown, invalid and missing parameters of a resource. Sets of parameters can be shared, and selected by
 * rules. So each value is checked alone, and a parameter is missing only if no set has it.
 */
export async function checkParameters(
  { place }: Found,
  owners: readonly Found[],
  { reference, severity, names, canonical, isOther, complaint: complaintAbout, missing: missingOf }: DeclaredParameters,
  { survey, problems, pace }: CheckState,
): Promise<void> {
  const given = new Set<string>();
  for (const owner of owners) {
    for (const set of childrenNamed(owner.element, "instance_attributes")) {
      const shared = survey.byId.get(set.attributes["id-ref"] ?? "");
      const at = shared?.place ?? { parent: owner.place, name: set.name, id: set.attributes["id"] };
      for (const pair of childrenNamed(shared?.element ?? set, "nvpair")) {
        await pace();
        const { name: written = "", value = "", id } = pair.attributes;
        const name = canonical?.(written) ?? written;
        const where: Place = { parent: at, name: "nvpair", id };
        if (name === "" || isNodeParameter(name) || isOther(name)) continue;

        given.add(name);
        if (!names.includes(name)) {
          const hint = problems.full ? "" : didYouMean(name, names) || knownText(names);
          problems.add(severity, "unknown-parameter", where, `${reference} has no parameter "${name}".${hint}`);
          continue;
        }

        if (embedsSecretReference(value)) problems.add("warning", "embedded-reference", where, embeddedText(name));
        // Only each node can resolve a reference to a secret, and a read-only user does not know a command line.
        const isHidden = value === BLOT && isCommandLineName(name);
        const complaint = isHidden || isSecretReference(value) ? undefined : complaintAbout(name, value);
        if (complaint !== undefined) problems.add(severity, "invalid-parameter", where, `The ${complaint}.`);
      }
    }
  }

  const missing = missingOf(given);
  if (missing.length === 0) return;
  const text = `${reference} needs ${missing.join(" and ")}, which ${missing.length === 1 ? "is" : "are"} not set.`;
  problems.add(severity, "missing-parameter", place, text);
}

function embeddedText(name: string): string {
  return `The parameter ${name} has a reference to a secret inside a longer value, where it is passed on as plain text. Store the whole value as a secret, or use a secret parameter of the agent.`;
}

function knownText(names: readonly string[]): string {
  return names.length === 0 ? " It has none." : ` It has ${[...names].sort().join(", ")}.`;
}
