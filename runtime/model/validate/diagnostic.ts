// The errors and warnings of a validation, and their bounded collector.

import type { ProblemCode } from "../../kernel/error-codes.ts";
import { CIB_LIMITS } from "../../kernel/limits.ts";
import { given } from "../../kernel/objects.ts";

/** An `error` rejects the whole document; a `warning` is only reported. */
export interface Diagnostic<Code extends string = ProblemCode> {
  readonly severity: "error" | "warning";
  /** Such as duplicate-id. In a node's response it is any string, because the node may be newer. */
  readonly code: Code;
  readonly element: string;
  readonly id?: string;
  /** An XPath: `/cib/configuration/resources/primitive[@id='web']`. */
  readonly path: string;
  /** Cause, effect or next step, in a sentence or two. */
  readonly text: string;
}

/** Further errors are only counted. */
export const MAX_PROBLEMS = 100;
/**
 * The limit allows one warning for each resource of the largest CIB, because commands compare the warnings before and
 * after a change, and need all of them.
 */
export const MAX_WARNINGS = CIB_LIMITS.resources;

/** The place of a diagnostic whose text names its subject. */
export const UNPLACED = { element: "configuration", path: "/cib/configuration" };

/** A position in the document, linked to its parent so that paths are formatted only for problems. */
export interface Place {
  readonly parent: Place | undefined;
  readonly name: string;
  readonly id: string | undefined;
}

function pathText(place: Place): string {
  const steps: string[] = [];
  for (let at: Place | undefined = place; at !== undefined; at = at.parent) {
    steps.push(at.id === undefined ? at.name : `${at.name}[@id='${at.id}']`);
  }
  return `/${steps.reverse().join("/")}`;
}

export function locationOf(place: Place): Pick<Diagnostic, "element" | "id" | "path"> {
  return { element: place.name, ...given({ id: place.id }), path: pathText(place) };
}

/**
 * Collects problems. Errors and warnings have separate bounds, so that warnings neither hide an error nor become one.
 */
export class Diagnostics {
  /** Lets callers skip the checks that can only produce warnings. */
  readonly wantsWarnings: boolean;
  readonly #found: Record<Diagnostic["severity"], Diagnostic[]> = { error: [], warning: [] };
  readonly #more = { error: 0, warning: 0 };

  constructor(wanted: "all" | "errors" = "all") {
    this.wantsWarnings = wanted === "all";
  }

  add(severity: Diagnostic["severity"], code: ProblemCode, place: Place, text: string): void {
    if (severity === "warning" && !this.wantsWarnings) return;
    const found = this.#found[severity];
    if (found.length >= (severity === "error" ? MAX_PROBLEMS : MAX_WARNINGS)) {
      this.#more[severity] += 1;
      return;
    }
    found.push({ severity, code, ...locationOf(place), text });
  }

  /** True once further errors are only counted, so that computing hints is wasted. */
  get full(): boolean {
    return this.#found.error.length >= MAX_PROBLEMS;
  }

  /** Errors first, otherwise in document order. */
  list(): Diagnostic[] {
    const rest = (severity: Diagnostic["severity"], advice: string): Diagnostic[] => {
      const text = `${this.#more[severity]} further ${severity}s are not listed.${advice}`;
      const summary: Diagnostic = { severity, code: "too-many-problems", element: "cib", path: "/cib", text };
      return this.#more[severity] === 0 ? [] : [summary];
    };
    const { error, warning } = this.#found;
    return [...error, ...warning, ...rest("warning", ""), ...rest("error", " Correct these first.")];
  }
}

export function shownValue(name: string, value: string): string {
  return `${name}="${value.length > 80 ? `${value.slice(0, 80)}…` : value}"`;
}

/** The text of an `unsafe-setting`. Only its first word has the id, so it can be followed across a rename. */
export function unsafeText(id: string, reason: string): string {
  return `"${id}" has an unsafe setting. ${reason}`;
}
