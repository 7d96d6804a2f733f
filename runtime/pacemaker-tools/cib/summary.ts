// Describes the difference of two configurations in one line, for the history. It names no value that could be a
// secret.

import { diffElements } from "../../kernel/cib/diff.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { elementAt, stepOf } from "../../kernel/cib/version.ts";
import type { CibChange, CibPath } from "../../kernel/messages.ts";
import { OPTION_SETS } from "../../model/as-code/state.ts";
import { isComment } from "../../model/cib/elements.ts";
import { isSecretName } from "../../model/values/secret-name.ts";

const MAX_PARTS = 8;
const VERBS = { create: "create", delete: "delete", modify: "change", move: "reorder" } as const;
/** The values that cannot be secrets: switches, counts, durations and roles. */
const HARMLESS_VALUE =
  /^(true|false|on|off|yes|no|-?\d{1,6}[a-z]{0,3}|-?INFINITY|Started|Stopped|(Un)?promoted|Master|Slave)$/i;

/** `before` and `after` are <configuration> elements. */
export function summarize(before: Element, after: Element): string {
  const parts = [...new Set(diffElements(before, after).flatMap((change) => describe(change, before, after)))];
  const more = parts.length > MAX_PARTS ? `, and ${parts.length - MAX_PARTS} more` : "";
  return `${parts.slice(0, MAX_PARTS).join(", ")}${more}` || "change the configuration";
}

function describe(change: CibChange, before: Element, after: Element): string[] {
  const { operation } = change;
  const tree = operation === "delete" ? before : after;
  const path = operation === "create" ? [...change.path, stepOf(change.element)] : change.path;
  const label = (element: Element): string =>
    `${element.name} ${element.attributes["uname"] ?? element.attributes["id"] ?? ""}`.trim();

  const phrases = (at: CibPath, changed = elementAt(tree, at)): string[] => {
    if (changed === undefined) return [];
    if (isComment(changed)) return ["edit a comment"];

    // A new or deleted attribute set or section is described by its contents.
    const isContainer = OPTION_SETS.has(changed.name) || changed.attributes["id"] === undefined;
    if (isContainer && (operation === "create" || operation === "delete"))
      return changed.children.flatMap((child) => phrases([...at, stepOf(child)], child));

    // The owner is the nearest ancestor that has an id and is not an attribute set, such as a resource or a node.
    const ownerAt = at.findLastIndex(
      ({ name, id }, depth) => depth < at.length - 1 && id !== undefined && !OPTION_SETS.has(name),
    );
    const owner = elementAt(tree, at.slice(0, Math.max(ownerAt, 0) + 1));
    const place = owner === undefined ? "" : label(owner);
    if (changed.name !== "nvpair" || operation === "move")
      return [`${VERBS[operation]} ${label(changed)}${ownerAt < 0 ? "" : ` in ${place}`}`];

    const { name = "", value = "" } = changed.attributes;
    if (operation === "delete") return [`unset ${name} of ${place}`];
    const isParameter = at.at(-2)?.name === "instance_attributes" && at[0]?.name !== "nodes";
    const isShown = !isParameter && HARMLESS_VALUE.test(value) && !isSecretName(name);
    return [`set ${name}${isShown ? `=${value}` : ""} of ${place}`];
  };

  return phrases(path);
}
