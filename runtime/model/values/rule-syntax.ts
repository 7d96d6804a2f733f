// The condition of a location rule as text, in the syntax of pcs and crmsh: `not_defined pingd or pingd lt 1`. Parser
// and printer.
//
//   condition   term (and term)*  |  term (or term)*
//   term        ( condition )  |  defined NAME  |  not_defined NAME  |  NAME COMPARISON [TYPE] VALUE
//               date gt DATE  |  date lt DATE  |  date in_range [DATE] to (DATE | duration PART=N…)  |  date-spec PART=RANGE…

import { childNamed, type Element, element } from "../../kernel/cib/element.ts";
import { isComment } from "../cib/elements.ts";
import { didYouMean } from "../nearest.ts";
import { CALENDAR_RANGE, COUNT, INSTANT, type ValueKind } from "../validate/values.ts";
import { parseRange } from "./rule-dates.ts";

const COMPARISONS = ["lt", "gt", "lte", "gte", "eq", "ne"];
const PRESENCE = ["defined", "not_defined"];
const TYPES = ["string", "integer", "number", "version"];
const DURATION_PARTS = ["years", "months", "weeks", "days", "hours", "minutes", "seconds"];
/** The range of each field. */
const CALENDAR_PARTS: Readonly<Record<string, readonly [number, number]>> = {
  years: [1, 9999],
  months: [1, 12],
  monthdays: [1, 31],
  hours: [0, 23],
  minutes: [0, 59],
  seconds: [0, 59],
  yeardays: [1, 366],
  weekyears: [1, 9999],
  weeks: [1, 53],
  weekdays: [1, 7],
};
/** The patterns that values of a numeric type must match. A non-numeric value would be compared as text. */
const NUMERALS: Readonly<Record<string, RegExp>> = {
  integer: /^[+-]?\d+$/,
  number: /^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i,
};
/** Names and values equal to one of these need quotes. */
const KEYWORDS = new Set(["and", "or", "(", ")", "date", "date-spec", ...PRESENCE, ...TYPES]);
/** Levels of parentheses; well within the depth of a CIB. */
const MAX_DEPTH = 16;

const TOKEN = /"(?:[^"\\]|\\.)*"?|'[^']*'?|[()]|[^\s()]+/gs;
/** crmsh's form of a value that names a parameter or meta attribute of the resource. */
const VALUE_SOURCE = /^(param|meta)\{(.+)\}$/;

/** A parsed condition. Its elements have no ids yet. */
export interface Condition {
  /** Undefined for a single term. */
  readonly operator: string | undefined;
  readonly terms: readonly Element[];
}

class RuleSyntaxError extends Error {}

class Parser {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(text: string) {
    this.#tokens = text.match(TOKEN) ?? [];
  }

  get rest(): readonly string[] {
    return this.#tokens.slice(this.#at);
  }

  condition(depth: number): Condition {
    if (depth > MAX_DEPTH) throw new RuleSyntaxError(`Parentheses are nested more than ${MAX_DEPTH} deep.`);
    const terms = [this.#term(depth)];
    const operator = this.#accept("and", "or");
    if (operator === undefined) return { operator, terms };
    do terms.push(this.#term(depth));
    while (this.#accept(operator) !== undefined);
    // Other tools disagree about the precedence, and a wrong guess would move a service.
    if (this.#accept("and", "or") !== undefined)
      throw new RuleSyntaxError('"and" and "or" are mixed. Group them with parentheses: (a and b) or c.');
    return { operator, terms };
  }

  #term(depth: number): Element {
    if (this.#accept("(") !== undefined) {
      const { operator, terms } = this.condition(depth + 1);
      this.#expect([")"]);
      const [only] = terms;
      if (operator === undefined && only !== undefined) return only;
      // Pacemaker's schemas before 4.0 require a score of every rule.
      return element("rule", { score: "0", "boolean-op": operator }, terms);
    }
    if (this.#accept("date-spec") !== undefined) return this.#dateSpec();
    if (this.#accept("date") !== undefined) return this.#date();
    const operation = this.#accept(...PRESENCE);
    const attribute = this.#text("the name of a node attribute");
    if (attribute.trim() === "") throw new RuleSyntaxError("The name of a node attribute is empty.");
    return element("expression", { attribute, ...(operation === undefined ? this.#comparison() : { operation }) });
  }

  #comparison(): Readonly<Record<string, string | undefined>> {
    // crmsh writes the type before the comparison: number:lt.
    const typed = this.#accept(...TYPES.flatMap((type) => COMPARISONS.map((keyword) => `${type}:${keyword}`)))?.split(
      ":",
    );
    const operation = typed?.[1] ?? this.#expect([...COMPARISONS, ...PRESENCE]);
    if (PRESENCE.includes(operation)) return { operation };
    const type = typed?.[0] ?? this.#accept(...TYPES);
    const [, source, name] = VALUE_SOURCE.exec(this.#tokens[this.#at] ?? "") ?? [];
    const value = this.#text("a value");
    if (source === undefined && NUMERALS[type ?? ""]?.test(value) === false)
      throw new RuleSyntaxError(`"${value}" is not of the type ${type}.`);
    return { operation, value: name ?? value, type, "value-source": source };
  }

  #date(): Element {
    const operation = this.#expect(["gt", "lt", "in_range", "spec"]);
    if (operation === "spec") return this.#dateSpec();
    if (operation === "gt") return element("date_expression", { operation, start: this.#instant() });
    if (operation === "lt") return element("date_expression", { operation, end: this.#instant() });
    const start = this.#tokens[this.#at] === "to" ? undefined : this.#instant();
    this.#expect(["to"]);
    if (start === undefined || this.#accept("duration") === undefined)
      return element("date_expression", { operation, start, end: this.#instant() });
    const duration = element("duration", this.#parts(DURATION_PARTS, COUNT));
    return element("date_expression", { operation, start }, [duration]);
  }

  #dateSpec(): Element {
    const parts = this.#parts(Object.keys(CALENDAR_PARTS), CALENDAR_RANGE);
    for (const [name, value] of Object.entries(parts)) {
      const range = parseRange(value);
      const [least = 0, greatest = 0] = CALENDAR_PARTS[name] ?? [];
      if (range === undefined) continue;
      if ([range.from, range.to].some((end) => Number.isFinite(end) && (end < least || end > greatest))) {
        const hint = name === "weekdays" ? " (Monday to Sunday)" : "";
        throw new RuleSyntaxError(`${name}=${value} is out of range: ${name} go from ${least} to ${greatest}${hint}.`);
      }
      if (range.from <= range.to) continue;
      const both = `date-spec ${name}=${range.from}- or date-spec ${name}=-${range.to}`;
      throw new RuleSyntaxError(`${name}=${value} ends before it begins, so it never holds. Write: ${both}`);
    }
    return element("date_expression", { operation: "date_spec" }, [element("date_spec", parts)]);
  }

  /** At least one NAME=VALUE. */
  #parts(names: readonly string[], kind: ValueKind): Record<string, string> {
    const parts: Record<string, string> = {};
    do {
      const [, name = "", written = ""] = /^([^=]*)=(.*)$/s.exec(this.#tokens[this.#at] ?? "") ?? [];
      if (!names.includes(name)) throw this.#unexpected(`NAME=VALUE with one of ${names.join(", ")}`);
      const value = written.replace(/^"(.*)"$/, "$1");
      if (!kind.accepts(value)) throw new RuleSyntaxError(`${name}="${value}" is not ${kind.wanted}.`);
      if (Object.hasOwn(parts, name)) throw new RuleSyntaxError(`${name} is given twice.`);
      parts[name] = value;
      this.#at += 1;
    } while (this.#tokens[this.#at]?.includes("=") === true);
    return parts;
  }

  #instant(): string {
    const text = this.#text("a date");
    if (!INSTANT.accepts(text)) throw new RuleSyntaxError(`"${text}" is not ${INSTANT.wanted}.`);
    return text;
  }

  #text(wanted: string): string {
    const token = this.#tokens[this.#at];
    if (token === undefined || KEYWORDS.has(token)) throw this.#unexpected(wanted);
    this.#at += 1;
    if (/^'.*'$/s.test(token)) return token.slice(1, -1);
    if (!/^["']/.test(token)) return token;
    try {
      return String(JSON.parse(token));
    } catch {
      throw new RuleSyntaxError(`${token} lacks its closing quote, or has an invalid escape.`);
    }
  }

  #accept(...keywords: readonly string[]): string | undefined {
    const found = keywords.find((keyword) => keyword === this.#tokens[this.#at]);
    if (found !== undefined) this.#at += 1;
    return found;
  }

  #expect(keywords: readonly string[]): string {
    const found = this.#accept(...keywords);
    if (found !== undefined) return found;
    const wanted = keywords.length === 1 ? `"${keywords[0]}"` : `one of ${keywords.join(", ")}`;
    const suggestions = keywords.filter((keyword) => keyword.length > 2);
    throw this.#unexpected(wanted, didYouMean(this.#tokens[this.#at] ?? "", suggestions));
  }

  #unexpected(wanted: string, hint = ""): RuleSyntaxError {
    const token = this.#tokens[this.#at];
    const where = this.#at === 0 ? "" : ` after "${this.#tokens[this.#at - 1]}"`;
    return new RuleSyntaxError(`Expected ${wanted}${where}${token === undefined ? "." : `, found "${token}".${hint}`}`);
  }
}

/** Parses the condition at the start of a text, and returns the remaining tokens. */
export function parseCondition(
  text: string,
): (Condition & { readonly rest: readonly string[] }) | { readonly fault: string } {
  const parser = new Parser(text);
  try {
    return { ...parser.condition(0), rest: parser.rest };
  } catch (error) {
    if (error instanceof RuleSyntaxError) return { fault: error.message };
    throw error;
  }
}

/** True if a value or a date follows this token. */
export function precedesValue(keyword: string): boolean {
  return [...COMPARISONS, ...TYPES, "in_range", "to"].includes(keyword.replace(/^\w+:/, ""));
}

/** A name or value as one token. */
export function quoted(text: string): string {
  const isBare = /^[^\s()"'\p{C}]+$/u.test(text) && !KEYWORDS.has(text) && !VALUE_SOURCE.test(text);
  return isBare ? text : JSON.stringify(text);
}

export function conditionText(rule: Element): string {
  const { "id-ref": other, "boolean-op": operator = "and" } = rule.attributes;
  if (other !== undefined) return `the rule ${other} holds`;
  return rule.children
    .filter((term) => !isComment(term))
    .map(termText)
    .join(` ${operator} `);
}

function termText(term: Element): string {
  if (term.name === "rule") return `(${conditionText(term)})`;
  if (term.name === "date_expression") return dateText(term);
  if (term.name !== "expression") return `${term.name} ${partsText(term)}`;
  const { attribute = "", operation = "", type, value = "", "value-source": source = "literal" } = term.attributes;
  if (PRESENCE.includes(operation)) return `${operation} ${quoted(attribute)}`;
  const compared = source === "literal" ? quoted(value) : `${source}{${value}}`;
  return `${quoted(attribute)} ${operation} ${type === undefined ? "" : `${type} `}${compared}`;
}

function dateText(term: Element): string {
  const { operation, start, end } = term.attributes;
  if (operation === "date_spec") return `date-spec ${partsText(childNamed(term, "date_spec"))}`;
  const duration = childNamed(term, "duration");
  if (operation === "lt") return `date lt ${quoted(end ?? "")}`;
  if (operation === "gt" || (end ?? duration) === undefined) return `date gt ${quoted(start ?? "")}`;
  const until = end === undefined ? `duration ${partsText(duration)}` : quoted(end);
  return `date in_range ${start === undefined ? "" : `${quoted(start)} `}to ${until}`;
}

function partsText(owner: Element | undefined): string {
  return Object.entries(owner?.attributes ?? {})
    .flatMap(([name, value]) => (name === "id" ? [] : [`${name}=${value}`]))
    .join(" ");
}
