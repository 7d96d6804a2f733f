// Checks a whole configuration against the rules by which single commands refuse their input. A violation is only a
// warning here, so that an existing configuration file stays valid.

import type { Element } from "../../../kernel/cib/element.ts";
import type { ProblemCode } from "../../../kernel/error-codes.ts";
import { configurationAt } from "../../../model/cib/configuration.ts";
import type { Moment } from "../../../model/cib/moment.ts";
import { isPromotable } from "../../../model/cib/pools.ts";
import { sharedAddresses } from "../../../model/cib/virtual-ips.ts";
import { unknownNodes, unpromotable } from "../../../model/edits/constraint-add.ts";
import { operationFault } from "../../../model/edits/operations.ts";
import { allNodes } from "../../../model/edits/plan.ts";
import { didYouMean, nearest } from "../../../model/nearest.ts";
import { primitivesById } from "../../../model/records/preflight.ts";
import { wasRemoved } from "../../../model/records/roster.ts";
import { topOf } from "../../../model/status/resources.ts";
import { type Diagnostic, Diagnostics } from "../../../model/validate/diagnostic.ts";
import { optionsOf } from "../../../model/validate/options.ts";
import { type Found, foundNamed, surveyCib } from "../../../model/validate/structure.ts";
import { sameText } from "../../../model/values/text.ts";
import { levelGap } from "../../../services/fence-coverage.ts";

/** Returns the text of each violation in one element. */
type Rule = (found: Found, cib: Element, moment: Moment) => string | readonly string[] | undefined;

const RULES: readonly (readonly [element: string, ProblemCode, Rule])[] = [
  ["op", "operation", ineffectiveOperation],
  ["rsc_order", "not-promotable", ({ element }, cib) => unpromotable(cib, element)?.refused],
  ["rsc_location", "unknown-node", ({ element }, cib) => (hasNodes(cib) ? unknownNodes(cib, element) : [])],
  ["nvpair", "unknown-node", unknownHosts],
  ["fencing-level", "level", unusableLevel],
  ["configuration", "address-shared", (_, cib, moment) => sharedAddresses(configurationAt(cib, moment))],
];

export function mistakesIn(cib: Element, moment: Moment): Diagnostic[] {
  const survey = surveyCib(cib);
  const problems = new Diagnostics();
  for (const [element, code, rule] of RULES) {
    for (const found of foundNamed(survey, element))
      for (const text of [rule(found, cib, moment) ?? []].flat()) problems.add("warning", code, found.place, text);
  }
  return problems.list();
}

/** A configuration file may list no nodes. Node names cannot be checked then. */
function hasNodes(cib: Element): boolean {
  return allNodes(cib).length > 0;
}

function ineffectiveOperation({ element, parent }: Found, cib: Element, moment: Moment): string | undefined {
  const id = parent?.parent?.place.id ?? "";
  const resource = primitivesById(configurationAt(cib, moment)).get(id);
  // The scheduler runs a monitor with role=Stopped, although no command writes one.
  if (resource === undefined || sameText(element.attributes["role"], "Stopped")) return undefined;
  return operationFault(element, { id, isPromotable: isPromotable(topOf(resource)) });
}

function unknownHosts({ element: { attributes } }: Found, cib: Element): string[] {
  if (attributes["name"] !== "pcmk_host_list" || !hasNodes(cib)) return [];

  const nodes = allNodes(cib).map(({ name }) => name);
  return (attributes["value"]?.match(/[^\s,;]+/g) ?? [])
    .filter((host) => !nodes.some((node) => sameText(node, host)))
    .map((host) =>
      wasRemoved(cib, host)
        ? `pcmk_host_list names "${host}", which was removed from the cluster. Remove it from the list, or delete a device that has no other node.`
        : `pcmk_host_list names "${host}", but there is no such node.${didYouMean(host, nodes)}`,
    );
}

function unusableLevel({ element }: Found, cib: Element, moment: Moment): string | undefined {
  const { target, devices = "" } = element.attributes;
  return target && levelGap(cib, target, devices.split(","), moment)?.text;
}

/**
 * Warns of unknown options that resemble no known name. The validation reports only those that look like typos, because
 * agents and sites have options of their own.
 */
export function unknownOptions(cib: Element): Diagnostic[] {
  const problems = new Diagnostics();
  for (const { element, place, parent } of foundNamed(surveyCib(cib), "nvpair")) {
    const { name } = element.attributes;
    const known = parent && optionsOf(parent);
    if (name === undefined || known === undefined || Object.hasOwn(known, name) || name.startsWith("systole-"))
      continue;

    if (nearest(name, Object.keys(known)) === undefined)
      problems.add("warning", "unknown-option", place, `The option "${name}" is unknown, so the cluster ignores it.`);
  }
  return problems.list();
}
