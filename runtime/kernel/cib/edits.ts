// Applies client edits to a CIB tree, without regard to versions or replication. Edits are idempotent.

import { DOCUMENT_LIMITS, MESSAGE_LIMITS } from "../limits.ts";
import type { CibEdit, CibPath } from "../messages.ts";
import { indexOfChild, spliceChildren } from "./child-index.ts";
import {
  sanitizeAttributes,
  sanitizeElement,
  sanitizeValue,
  validateAttributes,
  validateDepth,
  validateElement,
  validateName,
  validateValue,
} from "./content.ts";
import { childWith, type Element, element, withAttributes } from "./element.ts";
import { elementAt, formatPath, isDurablePath } from "./version.ts";

/** The edited CIB, which is the same object if nothing changed, or a refusal. */
export type EditResult = { readonly ok: true; readonly cib: Element } | RefusedEdit;

interface RefusedEdit {
  readonly ok: false;
  readonly code: "bad-edit";
  readonly reason: string;
}

/** Root attributes derived from the log and the view. */
const RESERVED = ["epoch", "num_updates", "have-quorum", "dc-uuid"];
/** The children of <cib>. Each is always present, exactly once. */
const SECTIONS = ["configuration", "status"];

/** Edits that are already validated; several layers check each one. */
const validated = new WeakSet<CibEdit>();

/** Applies the edits in order, atomically. */
export function applyEdits(cib: Element, edits: readonly CibEdit[]): EditResult {
  const valid = sanitizeEdits(edits);
  if (!valid.ok) return valid;
  let next = cib;
  for (const edit of valid.edits) {
    const problem = validateEdit(next, edit);
    if (problem !== undefined) return refused(problem);
    next = applyEdit(next, edit);
  }
  return { ok: true, cib: next };
}

/** Sanitizes status edits and refuses invalid configuration edits (see content.ts). Valid edits keep their identity. */
export function sanitizeEdits(
  edits: readonly CibEdit[],
): { readonly ok: true; readonly edits: readonly CibEdit[] } | RefusedEdit {
  if (edits.length > MESSAGE_LIMITS.editsOfRequest) {
    return refused(
      `A change of ${edits.length} edits is too long; the limit is ${MESSAGE_LIMITS.editsOfRequest}. Split it.`,
    );
  }
  const valid: CibEdit[] = [];
  for (const edit of edits) {
    if (validated.has(edit)) {
      valid.push(edit);
      continue;
    }
    const sanitized = isStatusEdit(edit) ? sanitizeEdit(edit) : edit;
    const problem = validateContent(sanitized);
    if (problem !== undefined) return refused(problem);
    validated.add(sanitized);
    valid.push(sanitized);
  }
  return { ok: true, edits: valid };
}

export function isStatusEdit(edit: CibEdit): boolean {
  if (edit.edit === "replace-configuration") return false;
  if (edit.edit !== "put") return !isDurablePath(edit.path);
  return edit.parent.length === 0 ? edit.element.name === "status" : !isDurablePath(edit.parent);
}

function sanitizeEdit(edit: CibEdit): CibEdit {
  if (edit.edit === "put")
    return { ...edit, parent: sanitizePath(edit.parent), element: sanitizeElement(edit.element) };
  if (edit.edit !== "set") return edit;
  return { ...edit, path: sanitizePath(edit.path), attributes: sanitizeAttributes(edit.attributes) };
}

function sanitizePath(path: CibPath): CibPath {
  return path.map((step) => (step.id === undefined ? step : { ...step, id: sanitizeValue(step.id) }));
}

/**
 * Returns an error message for invalid names or values. Deletions pass, because they must name their target as it is.
 */
function validateContent(edit: CibEdit): string | undefined {
  if (edit.edit === "delete") return undefined;
  if (edit.edit === "replace-configuration") return validateElement(edit.element, 2);
  const path = edit.edit === "put" ? edit.parent : edit.path;
  for (const { name, id } of path) {
    const problem = validateName(name) ?? (id === undefined ? undefined : validateValue(`The id of <${name}>`, id));
    if (problem !== undefined) return problem;
  }
  if (edit.edit === "put") return validateElement(edit.element, path.length + 2);
  const last = path[path.length - 1]?.name ?? "cib";
  return validateDepth(last, path.length + 1) ?? validateAttributes(last, edit.attributes);
}

function refused(reason: string): RefusedEdit {
  return { ok: false, code: "bad-edit", reason };
}

function applyEdit(cib: Element, edit: CibEdit): Element {
  if (edit.edit === "put") {
    return changeAt(cib, edit.parent, true, (parent) => putChild(parent, edit.element)) ?? cib;
  }
  if (edit.edit === "set")
    return changeAt(cib, edit.path, true, (target) => setAttributes(target, edit.attributes)) ?? cib;
  if (edit.edit === "replace-configuration") return putChild(cib, edit.element);
  return changeAt(cib, edit.path, false, () => undefined) ?? cib;
}

function validateEdit(cib: Element, edit: CibEdit): string | undefined {
  if (edit.edit === "replace-configuration") {
    return edit.element.name === "configuration"
      ? undefined
      : `<${edit.element.name}> is not a configuration. Give a <configuration> element.`;
  }
  if (edit.edit === "set") return validateSet(cib, edit.path, edit.attributes);
  if (edit.edit === "delete") {
    if (edit.path.length === 0) return "The whole CIB cannot be deleted. Name the element to delete.";
    const section = edit.path.length === 1 && SECTIONS.includes(edit.path[0]?.name ?? "");
    return section ? `${formatPath(edit.path)} is required. Delete its children instead.` : undefined;
  }
  if (edit.parent.length === 0) {
    return SECTIONS.includes(edit.element.name) && edit.element.attributes["id"] === undefined
      ? undefined
      : `<${edit.element.name}> is not allowed directly below <cib>. Put it in the configuration or the status section.`;
  }
  return validatePath(edit.parent) ?? missingParent(cib, edit.parent);
}

function validateSet(
  cib: Element,
  path: CibPath,
  attributes: Readonly<Record<string, string | null>>,
): string | undefined {
  if (path.length > 0) return validatePath(path) ?? validateAttributeCount(cib, path, attributes);
  const excess = validateAttributeCount(cib, path, attributes);
  if (excess !== undefined) return excess;
  const reserved = RESERVED.find((name) => attributes[name] !== undefined);
  if (reserved !== undefined) return `${reserved} of <cib> is maintained by the cluster and cannot be set.`;
  const adminEpoch = attributes["admin_epoch"];
  if (adminEpoch === undefined) return undefined;
  const rises =
    adminEpoch !== null &&
    /^\d{1,9}$/.test(adminEpoch) &&
    Number(adminEpoch) >= Number(cib.attributes["admin_epoch"] ?? 0);
  return rises ? undefined : "admin_epoch can only be raised, to a whole number.";
}

/** Checks the number of attributes that the element would have, so that separate edits cannot exceed the limit. */
function validateAttributeCount(
  cib: Element,
  path: CibPath,
  attributes: Readonly<Record<string, string | null>>,
): string | undefined {
  const present = elementAt(cib, path)?.attributes ?? {};
  if (Object.keys(present).length + Object.keys(attributes).length <= DOCUMENT_LIMITS.attributes) return undefined;
  const together = Object.keys({ ...present, ...attributes }).length;
  return together > DOCUMENT_LIMITS.attributes
    ? `${formatPath(path)} cannot have more than ${DOCUMENT_LIMITS.attributes} attributes.`
    : undefined;
}

function validatePath(path: CibPath): string | undefined {
  const first = path[0]?.name ?? "";
  return SECTIONS.includes(first) && path[0]?.id === undefined
    ? undefined
    : `${formatPath(path)} is not a valid path: <cib> has only <configuration> and <status>.`;
}

/** Returns an error message if an element with an id is missing on the path. Those without an id are created. */
function missingParent(cib: Element, parent: CibPath): string | undefined {
  let found: Element | undefined = cib;
  for (const [depth, step] of parent.entries()) {
    found = found && childWith(found, step.name, step.id);
    if (found !== undefined || step.id === undefined) continue;
    return `${formatPath(parent.slice(0, depth + 1))} does not exist. Create it first.`;
  }
  return undefined;
}

/**
 * Replaces the element at `path` by the result of `change`, or removes it on undefined. Missing elements are created
 * only with `create`.
 */
function changeAt(
  target: Element,
  path: CibPath,
  create: boolean,
  change: (target: Element) => Element | undefined,
  depth = 0,
): Element | undefined {
  const step = path[depth];
  if (step === undefined) return change(target);
  // A removal shifts the positions, so each of a series would build an index for a single lookup.
  const isRemoved = !create && depth === path.length - 1;
  const at = isRemoved
    ? target.children.findIndex(({ name, attributes }) => name === step.name && attributes["id"] === step.id)
    : indexOfChild(target.children, step.name, step.id);
  const child = target.children[at];
  if (child === undefined && !create) return target;
  const next = changeAt(child ?? element(step.name, { id: step.id }), path, create, change, depth + 1);
  if (next === child) return target;
  if (next !== undefined) return withChildAt(target, at, next);
  return { name: target.name, attributes: target.attributes, children: target.children.toSpliced(at, 1) };
}

function putChild(parent: Element, child: Element): Element {
  return withChildAt(parent, indexOfChild(parent.children, child.name, child.attributes["id"]), child);
}

/** Replaces the child at this index. An index of -1 appends. */
function withChildAt({ name, attributes, children }: Element, at: number, child: Element): Element {
  return {
    name,
    attributes,
    children: at < 0 ? spliceChildren(children, [], [child]) : spliceChildren(children, [[at, child]]),
  };
}

function setAttributes(target: Element, attributes: Readonly<Record<string, string | null>>): Element {
  const changes: Record<string, string | undefined> = {};
  let differs = false;
  for (const name of Object.keys(attributes)) {
    const value = attributes[name] ?? undefined;
    changes[name] = value;
    if (target.attributes[name] !== value) differs = true;
  }
  return differs ? withAttributes(target, changes) : target;
}
