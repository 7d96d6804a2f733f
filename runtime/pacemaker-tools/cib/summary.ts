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
/** Switches, counts, durations and roles. */
const HARMLESS_VALUE =
  /^(true|false|on|off|yes|no|-?\d{1,6}[a-z]{0,3}|-?INFINITY|Started|Stopped|(Un)?promoted|Master|Slave)$/i;

/** The roots are <configuration> elements. */
export function summarize(before: Element, after: Element): string {
  const parts = [...new Set(diffElements(before, after).flatMap((change) => describe(change, before, after)))];
  const more = parts.length > MAX_PARTS ? `, and ${parts.length - MAX_PARTS} more` : "";
  return `${parts.slice(0, MAX_PARTS).join(", ")}${more}` || "change the configuration";
}

function describe(change: CibChange, before: Element, after: Element): string[] {
  const { operation } = change;
  const tree = operation === "delete" ? before : after;
  const path = operation === "create" ? [...change.path, stepOf(change.element)] : change.path;
  const label = (one: Element): string => `${one.name} ${one.attributes["uname"] ?? one.attributes["id"] ?? ""}`.trim();

  const phrases = (at: CibPath, one = elementAt(tree, at)): string[] => {
    if (one === undefined) return [];
    if (isComment(one)) return ["edit a comment"];

    const isContainer = OPTION_SETS.has(one.name) || one.attributes["id"] === undefined;
    if (isContainer && (operation === "create" || operation === "delete"))
      return one.children.flatMap((child) => phrases([...at, stepOf(child)], child));

    const ownerAt = at.findLastIndex(
      ({ name, id }, depth) => depth < at.length - 1 && id !== undefined && !OPTION_SETS.has(name),
    );
    const owner = elementAt(tree, at.slice(0, Math.max(ownerAt, 0) + 1));
    const place = owner === undefined ? "" : label(owner);
    if (one.name !== "nvpair" || operation === "move")
      return [`${VERBS[operation]} ${label(one)}${ownerAt < 0 ? "" : ` in ${place}`}`];

    const { name = "", value = "" } = one.attributes;
    if (operation === "delete") return [`unset ${name} of ${place}`];
    const isParameter = at.at(-2)?.name === "instance_attributes" && at[0]?.name !== "nodes";
    const isShown = !isParameter && HARMLESS_VALUE.test(value) && !isSecretName(name);
    return [`set ${name}${isShown ? `=${value}` : ""} of ${place}`];
  };

  return phrases(path);
}
