// Renders a configuration diff, one line per added, removed or modified element.

import { commentText } from "../../kernel/cib/comment.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { elementAt } from "../../kernel/cib/version.ts";
import type { CibChange, CibPath } from "../../kernel/messages.ts";
import { constraintText, isConstraint } from "../../model/constraint-text.ts";
import { line, type RenderOptions, span, type Tone } from "./text.ts";

const MAX_LINES = 60;

/** Returns the lines both coloured and plain. `before` supplies the old values. */
export function describeChanges(
  changes: readonly CibChange[],
  before: Element | undefined,
  options: RenderOptions,
): { readonly lines: string[]; readonly plain: string[] } {
  const described = changes.map((change) => describe(change, before));
  // Never truncated, because users decide by these lines.
  const uncut = { ...options, width: Number.POSITIVE_INFINITY };
  const lines = described.slice(0, MAX_LINES).map(({ text, tone }) => line([span(text, tone)], uncut));
  if (described.length > MAX_LINES) lines.push(`and ${described.length - MAX_LINES} further changes`);
  return { lines, plain: described.map(({ text }) => text) };
}

function describe(change: CibChange, before: Element | undefined): { text: string; tone: Tone } {
  switch (change.operation) {
    case "create":
      return { text: `+ ${placeText(change.path)}${nameOf(change.element)}`, tone: "good" };
    case "delete":
      return { text: `- ${placeText(change.path.slice(0, -1))}${lastText(change.path, before)}`, tone: "bad" };
    case "move":
      return {
        text: `~ ${placeText(change.path.slice(0, -1))}${lastText(change.path)}: moves to place ${change.position + 1}`,
        tone: "warn",
      };
    case "modify": {
      const old = elementBelow(before, change.path);
      const set = Object.entries(change.set).map(([name, value]) => {
        const was = old?.attributes[name];
        return was === undefined ? `${name}="${value}"` : `${name}="${was}" becomes "${value}"`;
      });
      const unset = change.unset.map((name) => `${name} is removed`);
      const option = old?.attributes["name"];
      const label = option === undefined ? "" : ` (${option})`;
      return {
        text: `~ ${placeText(change.path.slice(0, -1))}${lastText(change.path)}${label}: ${[...set, ...unset].join(", ")}`,
        tone: "warn",
      };
    }
  }
}

function elementBelow(root: Element | undefined, path: CibPath): Element | undefined {
  return root && elementAt(root, path);
}

/** The path as a list of ids: "resources / web / ". */
function placeText(path: CibPath): string {
  return path.map((step) => `${step.id ?? step.name} / `).join("");
}

function lastText(path: CibPath, before?: Element): string {
  const last = path[path.length - 1];
  const gone = elementBelow(before, path);
  if (gone !== undefined && (isConstraint(gone) || commentText(gone) !== undefined)) return nameOf(gone);
  if (last === undefined) return "configuration";
  return last.id === undefined ? `<${last.name}>` : `<${last.name} id="${last.id}">`;
}

function nameOf(element: Element): string {
  const { id, name, value } = element.attributes;
  const comment = commentText(element);
  if (comment !== undefined) return `<!--${comment}-->`;
  const start = id === undefined ? `<${element.name}>` : `<${element.name} id="${id}">`;
  if (isConstraint(element)) return `${start} ${constraintText(element)}`;
  return name === undefined || value === undefined ? start : `${start} ${name}="${value}"`;
}
