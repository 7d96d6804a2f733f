// Describes the differences between two configurations, one line for each added, removed or modified element.

import { commentText } from "../kernel/cib/comment.ts";
import type { Element } from "../kernel/cib/element.ts";
import { elementAt } from "../kernel/cib/version.ts";
import type { CibChange, CibPath } from "../kernel/messages.ts";
import { constraintText, isConstraint } from "./constraint-text.ts";
import { fileOf } from "./files/parameters.ts";
import { removalText } from "./removal-text.ts";

export interface DiffLine {
  readonly kind: "added" | "removed" | "changed";
  /** The ids or names of the elements around it, outermost first. */
  readonly place: readonly string[];
  readonly text: string;
}

const SIGNS = { added: "+", removed: "-", changed: "~" } as const;

/** `+ resources / <primitive id="web">` */
export function diffLineText({ kind, place, text }: DiffLine): string {
  return `${SIGNS[kind]} ${[...place, text].join(" / ")}`;
}

/**
 * Describes one change. `before` supplies the old values, and `all` is the whole difference that `change` is part of.
 * Nothing is redacted.
 */
export function diffLine(change: CibChange, before: Element | undefined, all: readonly CibChange[]): DiffLine {
  const steps = change.path.map((step) => step.id ?? step.name);
  const place = steps.slice(0, -1);
  switch (change.operation) {
    case "create":
      return { kind: "added", place: steps, text: nameOf(change.element) };
    case "delete":
      return { kind: "removed", place, text: removedText(change.path, before, all) };
    case "move":
      return { kind: "changed", place, text: `${lastText(change.path)}: moves to position ${change.position + 1}` };
    case "modify": {
      const old = elementBelow(before, change.path);
      const ofFile = fileChangeText(old, change.set);
      if (ofFile !== undefined) return { kind: "changed", place: place.slice(0, -1), text: ofFile };

      const set = Object.entries(change.set).map(([name, value]) => {
        const was = old?.attributes[name];
        return was === undefined ? `${name}="${value}"` : `${name}="${was}" becomes "${value}"`;
      });
      const unset = change.unset.map((name) => `${name} is removed`);
      const option = old?.attributes["name"];
      const label = option === undefined ? "" : ` (${option})`;
      return { kind: "changed", place, text: `${lastText(change.path)}${label}: ${[...set, ...unset].join(", ")}` };
    }
  }
}

/** Undefined unless only the value of a file's parameter changes. */
function fileChangeText(pair: Element | undefined, set: Readonly<Record<string, string>>): string | undefined {
  const { name = "", value = "" } = pair?.attributes ?? {};
  const [old, next] = [fileOf(name, value), fileOf(set["name"] === undefined ? name : "", set["value"] ?? "")];
  if (old === undefined || next === undefined) return undefined;

  const parts = [
    old.digest !== next.digest && `new content (${next.size} bytes)`,
    old.owner !== next.owner && `owner ${old.owner} becomes ${next.owner}`,
    old.mode !== next.mode && `mode ${old.mode} becomes ${next.mode}`,
    old.isPrivate !== next.isPrivate && `is ${next.isPrivate ? "now" : "no longer"} private`,
  ];
  return `file ${next.path}: ${parts.filter(Boolean).join(", ")}`;
}

/** What an added or removed element holds beyond its own line, indented by two spaces for each level. */
export function diffContents(change: CibChange, before: Element | undefined): string[] {
  const gone = change.operation === "delete" ? elementBelow(before, change.path) : undefined;
  const whole = change.operation === "create" ? change.element : gone;
  if (whole === undefined || isConstraint(whole) || commentText(whole) !== undefined) return [];
  if (whole.name === "nvpair") return whole === gone ? [pairText(whole)] : [];
  return [attributesText(whole), ...whole.children.flatMap(outline)].filter((text) => text !== "");
}

function outline(element: Element): string[] {
  if (element.name === "nvpair") return [pairText(element)];
  if (isConstraint(element) || commentText(element) !== undefined) return [nameOf(element)];
  // The ids of operations and attribute sets are generated, and would only distract.
  const id = /^(?:op|operations|\w+_attributes|utilization)$/.test(element.name) ? "" : element.attributes["id"];
  const head = [element.name, id, attributesText(element)].filter(Boolean).join(" ");
  return [head, ...element.children.flatMap(outline).map((text) => `  ${text}`)];
}

function pairText(pair: Element): string {
  const { name, value = "" } = pair.attributes;
  return name === undefined ? attributesText(pair) : `${name}="${value}"`;
}

function attributesText({ attributes }: Element): string {
  return Object.entries(attributes)
    .flatMap(([name, value]) => (name === "id" ? [] : `${name}="${value}"`))
    .join(" ");
}

function elementBelow(root: Element | undefined, path: CibPath): Element | undefined {
  return root && elementAt(root, path);
}

function removedText(path: CibPath, before: Element | undefined, all: readonly CibChange[]): string {
  const gone = elementBelow(before, path);
  if (gone !== undefined && (isConstraint(gone) || commentText(gone) !== undefined)) return nameOf(gone);

  const words = gone && removalText(gone, path, all);
  return words === undefined ? lastText(path) : `${lastText(path)}: ${words}`;
}

function lastText(path: CibPath): string {
  const last = path[path.length - 1];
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
