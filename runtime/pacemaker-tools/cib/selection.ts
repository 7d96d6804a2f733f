// Finds what --scope and --xpath name, and formats the result of a query.

import { type Element, element } from "../../kernel/cib/element.ts";
import { formatPath, stepOf } from "../../kernel/cib/version.ts";
import { isComment } from "../../model/cib/elements.ts";
import { SECTIONS } from "../../model/validate/grammar.ts";
import { parseSimplePath } from "../../model/xpath/parse.ts";
import { selectBySteps } from "../../model/xpath/select.ts";
import { ToolError } from "../exit-codes.ts";
import { indentedXml } from "../output.ts";
import { elementOf, lineage, type Position } from "./tree.ts";

/** The names of the elements from the root down to a scope. @throws ToolError for an unknown scope */
export function scopePath(scope: string | undefined): readonly string[] {
  if (scope === undefined || scope === "cib" || scope === "all") return [];
  if (scope === "configuration" || scope === "status") return [scope];
  if (scope === "tickets") return ["status", scope];
  if (SECTIONS.some((name) => name === scope)) return ["configuration", scope];
  throw new ToolError("usage", `There is no scope "${scope}". Use configuration, status, ${SECTIONS.join(", ")}.`);
}

export function findSection(cib: Element, path: readonly string[]): Position | undefined {
  const position: number[] = [];
  for (const name of path) {
    const index = elementOf(cib, position).children.findIndex((child) => child.name === name);
    if (index < 0) return undefined;
    position.push(index);
  }
  return position;
}

export type Selector = (cib: Element) => readonly Position[];

/** Loads the XPath library only if the expression needs it. */
export async function xpathSelector(expression: string): Promise<Selector> {
  const steps = parseSimplePath(expression);
  if (steps !== undefined) return (cib) => selectBySteps(cib, steps);
  const { selectByXpath } = await import("./xpath.ts");
  return (cib) => selectByXpath(cib, expression);
}

export interface QueryFormat {
  readonly asPaths: boolean;
  readonly withoutChildren: boolean;
}

export function formatMatches(cib: Element, matches: readonly Position[], format: QueryFormat): string {
  // A comment stands for its parent.
  const found = matches.map((position) => lineage(cib, position).filter((part) => !isComment(part)));
  if (format.asPaths) return found.map((line) => `${formatPath(line.slice(1).map(stepOf))}\n`).join("");
  const elements = found
    .map((line) => line.at(-1) ?? cib)
    .map((match) => (format.withoutChildren ? { ...match, children: [] } : match));
  const [only] = elements;
  return indentedXml(only !== undefined && elements.length === 1 ? only : element("xpath-query", {}, elements));
}
