// Node attribute expressions of rules.

import type { Element } from "../../kernel/cib/element.ts";
import type { AttributeSources } from "./rule-input.ts";
import { compareText, compareVersions } from "./text.ts";

/** Negative, zero or positive. */
type Ordering = (actual: string, wanted: string) => number;

const INTEGER = /^\s*[+-]?\d+/;
const DECIMAL = /^\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?/i;

const TYPES = new Map<string, Ordering>([
  ["string", compareIgnoringCase],
  ["integer", numerically(INTEGER, (digits) => BigInt(digits))],
  ["number", numerically(DECIMAL, Number)],
  ["version", compareVersions],
]);

const COMPARISONS = new Map<string, (order: number) => boolean>([
  ["eq", (order) => order === 0],
  ["ne", (order) => order !== 0],
  ["lt", (order) => order < 0],
  ["lte", (order) => order <= 0],
  ["gt", (order) => order > 0],
  ["gte", (order) => order >= 0],
]);

const VALUE_SOURCES = new Map<string, (value: string, sources: AttributeSources) => string | undefined>([
  ["literal", (value) => value],
  ["param", (name, { resourceParameters }) => resourceParameters?.get(name)],
  ["meta", (name, { resourceMeta }) => resourceMeta?.get(name)],
]);

export function attributeHolds({ attributes }: Element, sources: AttributeSources): boolean {
  const { attribute, value, type, "value-source": source = "literal" } = attributes;
  if (attribute === undefined) return false;

  // Without a value, only the operations "defined" and "not_defined" can hold.
  const operation = attributes["operation"]?.toLowerCase() ?? "";
  const actual = sources.nodeAttributes?.get(sources.expandName?.(attribute) ?? attribute);
  if (value === undefined) return operation === (actual === undefined ? "not_defined" : "defined");

  const lookUp = VALUE_SOURCES.get(source.toLowerCase());
  const wanted = lookUp?.(value, sources);
  const ordering = TYPES.get(type?.toLowerCase() ?? defaultType(operation, actual, wanted));
  const accepts = COMPARISONS.get(operation);
  if (lookUp === undefined || ordering === undefined || accepts === undefined) return false;

  // A missing value equals only another missing one, and is neither less nor greater than any.
  if (actual === undefined || wanted === undefined) return operation === (actual === wanted ? "eq" : "ne");
  return accepts(ordering(actual, wanted));
}

function defaultType(operation: string, actual = "", wanted = ""): string {
  if (operation === "eq" || operation === "ne") return "string";
  return actual.includes(".") || wanted.includes(".") ? "number" : "integer";
}

function compareIgnoringCase(actual: string, wanted: string): number {
  return compareText(actual.toLowerCase(), wanted.toLowerCase());
}

/** Orders by the numerals that the values begin with, or as text if one has none. */
function numerically(numeral: RegExp, parse: (digits: string) => number | bigint): Ordering {
  return (actual, wanted) => {
    const left = numeral.exec(actual);
    const right = numeral.exec(wanted);
    if (left === null || right === null) return compareIgnoringCase(actual, wanted);
    const first = parse(left[0]);
    const second = parse(right[0]);
    return Number(first > second) - Number(first < second);
  };
}
