// The configuration as the scheduler reads it at one moment: upgraded to the newest schema, with its references and
// date rules.
//
// `configurationAt` returns the same object until the configuration changes or a date rule of an attribute set changes
// its result. So whatever is derived from attribute sets is cached by this object (`cachedPerConfiguration`), never by
// an element.

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { earliest } from "../../kernel/machine.ts";
import { flatMap, memoize } from "../../kernel/objects.ts";
import { upgradeCib } from "../upgrade.ts";
import type { RuleInput } from "../values/rule.ts";
import { dateHolds, dateSpecOf, nextPossibleChange } from "../values/rule-dates.ts";
import { makeResolver, type Resolver } from "./attribute-sets.ts";
import type { Moment } from "./moment.ts";

export interface Configuration {
  /** Upgraded to the newest schema. */
  readonly element: Element;
  /** The element before that upgrade. Default: `element`. */
  readonly written?: Element;
  /**
   * The input for evaluating rules, as in `assignmentsOf`. Its time may differ from the requested moment, but gives the
   * same results for all date rules.
   */
  readonly input: RuleInput;
}

interface Parsed {
  readonly schema: string | undefined;
  readonly element: Element;
  readonly resolve: Resolver;
  /** The date expressions that attribute sets depend on. */
  readonly dates: readonly Element[];
  /** The cached configurations, by the results of `dates`. */
  readonly readings: Map<string, Configuration>;
}

const MAX_READINGS = 16;
const EMPTY = element("configuration");
const parsed = new WeakMap<Element, Parsed>();

function parse(cib: Element): Parsed {
  const written = childNamed(cib, "configuration") ?? EMPTY;
  const schema = cib.attributes["validate-with"];
  const known = parsed.get(written);
  if (known !== undefined && known.schema === schema) return known;
  const upgraded = childNamed(upgradeCib(cib), "configuration") ?? EMPTY;
  const resolve = makeResolver(upgraded);
  const fresh: Parsed = { schema, element: upgraded, resolve, dates: datesOf(upgraded, resolve), readings: new Map() };
  parsed.set(written, fresh);
  return fresh;
}

function datesOf(configuration: Element, resolve: Resolver): Element[] {
  // Constraint rules are left to the scheduler, unless an attribute set references one.
  const sections = configuration.children.filter(({ name }) => name !== "constraints");
  const found = new Set(flatMap(sections, variablePartsOfSection));
  for (const part of found) {
    const target = part.name === "rule" ? resolve(part) : undefined;
    for (const inner of target?.children ?? []) found.add(inner);
  }
  return [...found].filter(({ name }) => name === "date_expression");
}

const variablePartsOfSection = memoize(({ children }: Element) => flatMap(children, variableParts));

/**
 * The rules and references within an element: without any, its meaning depends neither on the time nor on other
 * elements.
 */
export const variableParts = memoize((owner: Element): readonly Element[] => {
  const found: Element[] = [];
  const collect = (part: Element): void => {
    if (part.name === "rule" || part.attributes["id-ref"] !== undefined) found.push(part);
    else for (const child of part.children) collect(child);
  };
  collect(owner);
  return found;
});

export function configurationAt(cib: Element, { nowEpochSeconds, zoneMinutes }: Moment): Configuration {
  const known = parse(cib);
  const input = { nowEpochSeconds, zoneMinutes, resolve: known.resolve };
  const results = known.dates.map((date) => Number(dateHolds(date, input))).join("");
  let reading = known.readings.get(results);
  if (reading === undefined) {
    if (known.readings.size >= MAX_READINGS) known.readings.clear();
    reading = { element: known.element, written: childNamed(cib, "configuration") ?? EMPTY, input };
    known.readings.set(results, reading);
  }
  return reading;
}

/** Whether any attribute set depends on the time. */
export function hasDateRules(cib: Element): boolean {
  return parse(cib).dates.length > 0;
}

/** The next second at which the result of `configurationAt` may change, if any. */
export function nextRuleChange(cib: Element, { nowEpochSeconds, zoneMinutes }: Moment): number | undefined {
  const { dates } = parse(cib);
  let next: number | undefined;
  const changesAt = (epochSeconds: number): void => {
    next = earliest(next, epochSeconds);
  };
  for (const date of dates) {
    dateHolds(date, { nowEpochSeconds, zoneMinutes, changesAt });
    const pattern = childNamed(date, "date_spec");
    if (pattern !== undefined) changesAt(nextPossibleChange(dateSpecOf(pattern), nowEpochSeconds));
  }
  return next;
}

export function cachedPerConfiguration<T>(derive: (configuration: Configuration) => T): (of: Configuration) => T {
  // Boxed, so that an undefined result is cached too.
  const resultOf = memoize((configuration: Configuration) => ({ value: derive(configuration) }));
  return (configuration) => resultOf(configuration).value;
}
