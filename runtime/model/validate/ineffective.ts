// Detects configuration that Pacemaker accepts but ignores: a monitor that never runs, a fence device without a plug, a
// constraint that matches nothing. A change that introduces it is refused; in an existing CIB, `status` reports it.

import { writtenOperations } from "../cib/resources.ts";
import { inheritedOperations, NOT_RECURRING } from "../operations.ts";
import { formatInterval, parseIntervalMs } from "../values/duration.ts";
import { readPattern, readResourcePattern } from "../values/pattern.ts";
import { type Diagnostics, shownValue } from "./diagnostic.ts";
import { checkFenceSettings } from "./fence-settings.ts";
import { type Found, foundNamed, type Survey } from "./structure.ts";

export function checkIneffective(survey: Survey, problems: Diagnostics): void {
  for (const found of foundNamed(survey, "primitive", "template")) checkOperations(found, survey, problems);
  for (const found of foundNamed(survey, "rsc_location")) checkPattern(found, "rsc-pattern", problems);
  for (const found of foundNamed(survey, "fencing-level")) checkPattern(found, "target-pattern", problems);
  if (problems.wantsWarnings) {
    checkCapacities(survey, problems);
    for (const found of foundNamed(survey, "group")) checkRemoteMembers(found, problems);
  }
  checkFenceSettings(survey, problems);
}

/** Utilization is ignored under the default placement strategy. */
function checkCapacities(survey: Survey, problems: Diagnostics): void {
  const [first] = foundNamed(survey, "utilization").filter(({ element }) => element.children.length > 0);
  if (first === undefined) return;
  const strategies = foundNamed(survey, "nvpair").filter(
    ({ element, parent }) =>
      parent?.place.name === "cluster_property_set" && element.attributes["name"] === "placement-strategy",
  );
  if (strategies.some(({ element }) => element.attributes["value"]?.toLowerCase() !== "default")) return;
  const text =
    "Capacities are configured but ignored, so nodes may be overcommitted. Set a placement-strategy, such as: systole property set placement-strategy balanced";
  problems.add("warning", "unused-capacity", first.place, text);
}

/** Group members are colocated, but a connection runs on a cluster node and its users on the remote node. */
function checkRemoteMembers(group: Found, problems: Diagnostics): void {
  for (const member of group.element.children) {
    const { id = "", class: kind, provider, type } = member.attributes;
    if (kind !== "ocf" || provider !== "pacemaker" || type !== "remote") continue;
    const place = { parent: group.place, name: "primitive", id };
    const text = `"${id}" is the connection of a remote node. In a group, the members after it would have to run with it, and not on the remote node. Take it out of "${group.place.id}".`;
    problems.add("warning", "remote-in-group", place, text);
  }
}

/**
 * Of two recurring operations with the same name and interval, neither runs; of two non-recurring ones, the first is
 * used.
 */
function checkOperations(resource: Found, survey: Survey, problems: Diagnostics): void {
  const own = writtenOperations(resource.element);
  const template = survey.byId.get(resource.element.attributes["template"] ?? "")?.element;
  const inherited = own.length === 0 ? [] : inheritedOperations(own, writtenOperations(template));

  const seen = new Map<string, string>();
  for (const operation of [...inherited, ...own]) {
    const { id = "", name = "", interval } = operation.attributes;
    const intervalMs = parseIntervalMs(interval);
    const key = `${name} ${intervalMs}`;
    const other = seen.get(key);
    if (other === undefined) seen.set(key, id);
    // Duplicates within the template are reported there.
    if (other === undefined || inherited.includes(operation)) continue;

    const place = { parent: { parent: resource.place, name: "operations", id: undefined }, name: "op", id };
    if (intervalMs === 0 || NOT_RECURRING.has(name)) {
      const text = `The operation "${other}" is also a "${name}" with this interval, so only one of them counts. Delete one.`;
      problems.add("warning", "duplicate-operation", place, text);
      continue;
    }

    const every = formatInterval(intervalMs);
    const owner = resource.element.attributes["id"] ?? "";
    const text = `"${other}" and "${id}" are both a ${name} every ${every}. Of two with the same interval neither runs, so nothing monitors ${owner}. Give each its own interval, such as ${every} and ${formatInterval(intervalMs + 1000)}.`;
    problems.add("error", "duplicate-operation", place, text);
  }
}

/** POSIX equivalents of common Perl-style escapes. */
const INSTEAD: Readonly<Record<string, string>> = { "\\d": "[0-9]", "\\D": "[^0-9]", "\\t": "[[:blank:]]" };

function checkPattern(found: Found, attribute: "rsc-pattern" | "target-pattern", problems: Diagnostics): void {
  const text = found.element.attributes[attribute];
  if (text === undefined) return;
  const read = attribute === "rsc-pattern" ? readResourcePattern(text) : readPattern(text);
  const written = shownValue(attribute, text);
  if ("fault" in read) {
    const message = `${written} is not an extended regular expression (POSIX), so it matches nothing. ${read.fault}`;
    problems.add("error", "invalid-value", found.place, message);
    return;
  }
  const [stray] = ("pattern" in read ? read.pattern : read).strayEscapes;
  if (stray === undefined) return;
  const letter = stray.slice(1);
  const message = `${written}: in an extended regular expression (POSIX), "${stray}" is only the letter "${letter}". Write ${INSTEAD[stray] ?? letter} instead.`;
  problems.add("error", "invalid-value", found.place, message);
}
