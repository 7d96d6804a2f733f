// Parses the part of XPath 1.0 that takes linear time to evaluate (select.ts), so that the node can afford it.
// pacemaker-tools/cib/xpath.ts evaluates the rest.
//
//   selector   = path { "|" path }
//   path       = "/" | step { step } [ "/@" name ]
//   step       = ( "/" | "//" ) ( name | "*" ) { "[" condition "]" }
//   condition  = tests with "and", "or", "not(…)" and parentheses
//   test       = "@" name | operand ( "=" | "!=" ) literal | operand "=" "/cib/configuration/…/@" name | ( "starts-with" | "contains" ) "(" operand "," literal ")"
//   operand    = "@" name | ( "substring-before" | "substring-after" ) "(" operand "," literal ")"

export type Operand =
  | { readonly attribute: string }
  | { readonly side: "before" | "after"; readonly of: Operand; readonly separator: string };

export type Condition =
  | { readonly test: "and" | "or"; readonly parts: readonly Condition[] }
  | { readonly test: "not"; readonly part: Condition }
  | { readonly test: "exists"; readonly attribute: string }
  | { readonly test: "=" | "!=" | "starts-with" | "contains"; readonly operand: Operand; readonly literal: string }
  | Lookup;

/** A comparison with the values of an attribute elsewhere in the configuration. */
export interface Lookup {
  readonly test: "in";
  readonly operand: Operand;
  readonly steps: readonly Step[];
  readonly attribute: string;
  /** The path as it was written. */
  readonly source: string;
}

export interface Step {
  /** Written with `//`. */
  readonly atAnyDepth: boolean;
  /** An element name, or `*`. */
  readonly name: string;
  readonly conditions: readonly Condition[];
}

/** Bounds the work for each element, and the depth of the recursion. */
const MAX_TOKENS = 1_024;
/** The limit of `parseSimplePath`, whose callers take input from any user. A CIB is about ten levels deep. */
const MAX_SIMPLE_PARTS = 64;

const TOKEN = /[ \t\r\n]*(\/\/|!=|[/[\]()@=,|*]|[A-Za-z_][\w.-]*|'[^']*'|"[^"]*")/gy;
const NAME = /^[A-Za-z_]/;
const LOOKUP_START = "/cib/configuration/";

class Unsupported extends Error {}

class Parser {
  readonly #tokens: readonly string[];
  #at = 0;

  constructor(tokens: readonly string[]) {
    this.#tokens = tokens;
  }

  selector(): Step[][] {
    const paths = [this.#selectedElements()];
    while (this.#accept("|")) paths.push(this.#selectedElements());
    if (this.#at < this.#tokens.length) throw new Unsupported();
    return paths;
  }

  /** As in Pacemaker, an attribute stands for its element, and the document for the root. */
  #selectedElements(): Step[] {
    if ((this.#tokens[this.#at + 1] ?? "|") === "|" && this.#accept("/"))
      return [{ atAnyDepth: false, name: "*", conditions: [] }];

    const { steps, attribute } = this.#path();
    const last = steps.at(-1);
    if (last === undefined) throw new Unsupported();
    if (attribute === undefined) return steps;
    return steps.with(-1, { ...last, conditions: [...last.conditions, { test: "exists", attribute }] });
  }

  #path(): { steps: Step[]; attribute?: string } {
    const steps: Step[] = [];
    for (;;) {
      if (this.#accept("/", "@")) return { steps, attribute: this.#name() };
      const atAnyDepth = this.#accept("//");
      if (!atAnyDepth && !this.#accept("/")) return { steps };

      const name = this.#accept("*") ? "*" : this.#name();
      const conditions: Condition[] = [];
      while (this.#accept("[")) conditions.push(this.#closedBy("]", this.#condition("or")));
      steps.push({ atAnyDepth, name, conditions });
    }
  }

  #condition(test: "or" | "and"): Condition {
    const next = (): Condition => (test === "or" ? this.#condition("and") : this.#test());
    const first = next();
    const parts = [first];
    while (this.#accept(test)) parts.push(next());
    return parts.length === 1 ? first : { test, parts };
  }

  #test(): Condition {
    if (this.#accept("(")) return this.#closedBy(")", this.#condition("or"));
    if (this.#accept("not", "(")) return { test: "not", part: this.#closedBy(")", this.#condition("or")) };
    for (const test of ["starts-with", "contains"] as const)
      if (this.#accept(test, "(")) return { test, ...this.#arguments() };

    const operand = this.#operand();
    if (this.#accept("!=")) return { test: "!=", operand, literal: this.#literal() };
    if (this.#accept("="))
      return this.#tokens[this.#at] === "/" ? this.#lookup(operand) : { test: "=", operand, literal: this.#literal() };
    if ("attribute" in operand) return { test: "exists", attribute: operand.attribute };
    throw new Unsupported();
  }

  #lookup(operand: Operand): Lookup {
    const start = this.#at;
    const { steps, attribute } = this.#path();
    const tokens = this.#tokens.slice(start, this.#at);
    if (attribute === undefined || !tokens.join("").startsWith(LOOKUP_START)) throw new Unsupported();
    return { test: "in", operand, steps, attribute, source: tokens.join(" ") };
  }

  #operand(): Operand {
    if (this.#accept("@")) return { attribute: this.#name() };
    for (const side of ["before", "after"] as const) {
      if (!this.#accept(`substring-${side}`, "(")) continue;
      const { operand, literal } = this.#arguments();
      return { side, of: operand, separator: literal };
    }
    throw new Unsupported();
  }

  #arguments(): { operand: Operand; literal: string } {
    const operand = this.#closedBy(",", this.#operand());
    return { operand, literal: this.#closedBy(")", this.#literal()) };
  }

  #name(): string {
    return this.#take(NAME);
  }

  #literal(): string {
    return this.#take(/^['"]/).slice(1, -1);
  }

  #take(pattern: RegExp): string {
    const token = this.#tokens[this.#at] ?? "";
    if (!pattern.test(token)) throw new Unsupported();
    this.#at += 1;
    return token;
  }

  #closedBy<Result>(token: string, result: Result): Result {
    if (!this.#accept(token)) throw new Unsupported();
    return result;
  }

  #accept(...tokens: readonly string[]): boolean {
    const isNext = tokens.every((token, offset) => this.#tokens[this.#at + offset] === token);
    if (isNext) this.#at += tokens.length;
    return isNext;
  }
}

/** Parses a selector into its alternative paths, which "|" separates. Undefined for any other syntax. */
export function parseSelector(text: string): Step[][] | undefined {
  const tokens: string[] = [];
  let length = 0;
  for (const [whole, token = ""] of text.matchAll(TOKEN)) {
    if (tokens.push(token) > MAX_TOKENS) return undefined;
    length += whole.length;
  }
  if (!/^[ \t\r\n]*$/.test(text.slice(length))) return undefined;

  try {
    return new Parser(tokens).selector();
  } catch (error) {
    if (error instanceof Unsupported) return undefined;
    throw error;
  }
}

/**
 * Parses the simple form that agents and patch sets use: one path of names and attribute values, as in
 * `//node_state[@crmd='online']//nvpair`. Undefined for anything else.
 */
export function parseSimplePath(text: string): Step[] | undefined {
  const [steps, ...others] = text.trim() === "/" ? [] : (parseSelector(text) ?? []);
  if (steps === undefined || others.length > 0) return undefined;

  const conditions = steps.flatMap((step) => step.conditions);
  const isSimple = conditions.every((one) => one.test === "=" && "attribute" in one.operand);
  return isSimple && steps.length + conditions.length <= MAX_SIMPLE_PARTS ? steps : undefined;
}
