// Compiles POSIX extended regular expressions, as the C library does for Pacemaker.
//
// JavaScript's syntax differs: here [[:digit:]] is a class, \d is the letter d, and (?:…) is an error. The results were
// checked against the C library; only backreferences (\1) are unsupported.

import { type Anchor, isWordCharacter, runProgram, type Step } from "./pattern/program.ts";

/** Maximum program size, with counted repetitions expanded. */
export const MAX_STEPS = 10_000;
const MAX_DEPTH = 100;

export interface Pattern {
  /** The whole match, then each group; undefined if there is no match. */
  match(text: string): readonly (string | undefined)[] | undefined;
  /** Escapes that are special in other regex dialects, but literal letters here. */
  readonly strayEscapes: readonly string[];
}

export function readPattern(text: string): Pattern | { readonly fault: string } {
  const compiler = new Compiler(text);
  try {
    const steps = compiler.read();
    return { match: (subject) => runProgram(steps, subject), strayEscapes: compiler.strayEscapes };
  } catch (error) {
    if (error instanceof PatternError) return { fault: error.message };
    throw error;
  }
}

/** Parses an rsc-pattern, in which a leading "!" inverts the match. */
export function readResourcePattern(
  text: string,
): { readonly pattern: Pattern; readonly inverted: boolean } | { readonly fault: string } {
  const inverted = text.startsWith("!");
  const pattern = readPattern(inverted ? text.slice(1) : text);
  return "fault" in pattern ? pattern : { pattern, inverted };
}

class PatternError extends Error {}

const CLASSES: Readonly<Record<string, RegExp>> = {
  alnum: /^[\p{L}\p{Nd}]$/u,
  alpha: /^\p{L}$/u,
  blank: /^[ \t]$/,
  cntrl: /^\p{Cc}$/u,
  digit: /^[0-9]$/,
  graph: /^[^\s\p{C}]$/u,
  lower: /^\p{Ll}$/u,
  print: /^(?:[^\s\p{C}]| )$/u,
  punct: /^[^\s\p{C}\p{L}\p{Nd}]$/u,
  space: /^\s$/,
  upper: /^\p{Lu}$/u,
  xdigit: /^[0-9A-Fa-f]$/,
};

const ANCHORS: Readonly<Record<string, Anchor>> = {
  b: "word",
  B: "no-word",
  "<": "word-begin",
  ">": "word-end",
  "`": "start",
  "'": "end",
};

const isSpace = (character: string): boolean => /^\s$/.test(character);
const SETS: Readonly<Record<string, (character: string) => boolean>> = {
  w: isWordCharacter,
  W: (character) => !isWordCharacter(character),
  s: isSpace,
  S: (character) => !isSpace(character),
};

/** Repetition bounds; unbounded without `most`. */
interface Count {
  readonly least: number;
  readonly most?: number;
}

/** Recursive descent compiler. */
class Compiler {
  readonly strayEscapes: string[] = [];
  readonly #characters: readonly string[];
  #at = 0;
  #depth = 0;
  #groups = 0;

  constructor(text: string) {
    this.#characters = [...text];
  }

  read(): readonly Step[] {
    return this.#choice();
  }

  get #next(): string | undefined {
    return this.#characters[this.#at];
  }

  #take(wanted: string): boolean {
    // `wanted` is always ASCII, so code units are characters.
    for (let at = 0; at < wanted.length; at++) if (this.#characters[this.#at + at] !== wanted[at]) return false;
    this.#at += wanted.length;
    return true;
  }

  #choice(): Step[] {
    const alternatives = [this.#sequence()];
    let length = alternatives[0]?.length ?? 0;
    while (this.#take("|")) {
      const alternative = this.#sequence();
      length = checked(length + alternative.length + 2);
      alternatives.push(alternative);
    }
    const last = alternatives.pop() ?? [];
    const steps: Step[] = [];
    for (const alternative of alternatives) {
      steps.push({ step: "go", first: 1, second: alternative.length + 2 }, ...alternative);
      steps.push({ step: "go", first: length - steps.length });
    }
    return [...steps, ...last];
  }

  #sequence(): Step[] {
    const steps: Step[] = [];
    for (let next = this.#next; next !== undefined && next !== "|"; next = this.#next) {
      // Outside a group, ")" is literal.
      if (next === ")" && this.#depth > 0) break;
      const anchor = this.#anchor();
      if (anchor !== undefined) {
        steps.push({ step: "spot", anchor });
        continue;
      }
      let part = this.#part();
      for (let count = this.#count(); count !== undefined; count = this.#count()) part = repeated(part, count);
      checked(steps.length + part.length);
      steps.push(...part);
    }
    return steps;
  }

  /** An anchor. It cannot be repeated: a quantifier after it has no operand. */
  #anchor(): Anchor | undefined {
    if (this.#take("^")) return "start";
    if (this.#take("$")) return "end";
    const name = this.#next === "\\" ? (this.#characters[this.#at + 1] ?? "") : "";
    const anchor = Object.hasOwn(ANCHORS, name) ? ANCHORS[name] : undefined;
    if (anchor !== undefined) this.#at += 2;
    return anchor;
  }

  #part(): Step[] {
    const character = this.#next ?? "";
    this.#at += 1;
    if (character === "(") return this.#group();
    if (character === "[") return [{ step: "character", accepts: this.#bracket() }];
    if (character === ".") return [{ step: "character", accepts: () => true }];
    if (character === "\\") return [{ step: "character", accepts: this.#escape() }];
    if ("*+?{".includes(character)) {
      const hint =
        character === "?" && this.#characters[this.#at - 2] === "(" ? ' Write a group as (…), without "?:".' : "";
      throw new PatternError(`"${character}" has nothing before it to repeat.${hint}`);
    }
    return [{ step: "character", accepts: (one) => one === character }];
  }

  #group(): Step[] {
    this.#groups += 1;
    const slot = this.#groups * 2;
    this.#depth += 1;
    if (this.#depth > MAX_DEPTH) throw new PatternError(`Groups are nested more than ${MAX_DEPTH} deep.`);
    const inner = this.#choice();
    this.#depth -= 1;
    if (!this.#take(")")) throw new PatternError('A "(" is not closed.');
    return [{ step: "note", slot }, ...inner, { step: "note", slot: slot + 1 }];
  }

  #escape(): (character: string) => boolean {
    const character = this.#next;
    if (character === undefined) throw new PatternError('It ends with a trailing "\\".');
    this.#at += 1;
    if (/^[1-9]$/.test(character))
      throw new PatternError(`"\\${character}" is a backreference, which is not supported.`);
    const set = Object.hasOwn(SETS, character) ? SETS[character] : undefined;
    if (set !== undefined) return set;
    if (/^[a-z0-9]$/i.test(character)) this.strayEscapes.push(`\\${character}`);
    return (one) => one === character;
  }

  #count(): Count | undefined {
    if (this.#take("*")) return { least: 0 };
    if (this.#take("+")) return { least: 1 };
    if (this.#take("?")) return { least: 0, most: 1 };
    if (!this.#take("{")) return undefined;
    const end = this.#characters.indexOf("}", this.#at);
    const text = end < 0 ? "" : this.#characters.slice(this.#at, end).join("");
    const match = /^(\d{0,5})(,?)(\d{0,5})$/.exec(text);
    const [, least = "", comma = "", most = ""] = match ?? [];
    const count = { least: Number(least), ...(comma === "" || most !== "" ? { most: Number(most || least) } : {}) };
    if (match === null || text === "" || (count.most ?? count.least) < count.least) {
      throw new PatternError(`"{" must begin a repetition count, such as {2} or {1,3}. Write \\{ for a literal brace.`);
    }
    this.#at = end + 1;
    return count;
  }

  /** [a-z], [^[:digit:]_], []x]; a backslash is literal in brackets. */
  #bracket(): (character: string) => boolean {
    const isNegated = this.#take("^");
    const accepted: ((character: string) => boolean)[] = [];
    for (let isFirst = true; isFirst || this.#next !== "]"; isFirst = false) {
      const set = this.#classInBracket();
      if (set !== undefined) {
        accepted.push((character) => set.test(character));
        continue;
      }
      const from = this.#elementOfBracket();
      let to = from;
      if (this.#next === "-" && this.#characters[this.#at + 1] !== "]") {
        this.#at += 1;
        to = this.#elementOfBracket();
        if (pointOf(to) < pointOf(from)) throw new PatternError(`The range ${from}-${to} is reversed.`);
      }
      accepted.push((character) => pointOf(character) >= pointOf(from) && pointOf(character) <= pointOf(to));
    }
    this.#at += 1;
    return (character) => accepted.some((accepts) => accepts(character)) !== isNegated;
  }

  #classInBracket(): RegExp | undefined {
    if (!this.#take("[:")) return undefined;
    const name = this.#upTo(":]");
    const set = Object.hasOwn(CLASSES, name) ? CLASSES[name] : undefined;
    if (set === undefined)
      throw new PatternError(`There is no class [:${name}:]. Use one of ${Object.keys(CLASSES).join(", ")}.`);
    return set;
  }

  #elementOfBracket(): string {
    for (const sign of [".", "="]) {
      if (!this.#take(`[${sign}`)) continue;
      const name = this.#upTo(`${sign}]`);
      if ([...name].length !== 1) throw new PatternError(`[${sign}${name}${sign}] is not a single character.`);
      return name;
    }
    const character = this.#next;
    if (character === undefined) throw new PatternError('A "[" is not closed.');
    this.#at += 1;
    return character;
  }

  #upTo(end: string): string {
    const from = this.#at;
    while (!this.#take(end)) {
      if (this.#next === undefined) throw new PatternError('A "[" is not closed.');
      this.#at += 1;
    }
    return this.#characters.slice(from, this.#at - end.length).join("");
  }
}

function pointOf(character: string): number {
  return character.codePointAt(0) ?? 0;
}

/** Returns the length of a program, or throws if that exceeds MAX_STEPS. */
function checked(length: number): number {
  if (length > MAX_STEPS)
    throw new PatternError("It is too long, or repeats too much. Make the numbers in {} smaller.");
  return length;
}

function repeated(part: readonly Step[], { least, most }: Count): Step[] {
  checked(part.length * Math.max(least, most ?? 0, 1));
  const steps: Step[] = [];
  for (let count = 0; count < least; count++) steps.push(...part);
  if (most === undefined) {
    const again: Step = { step: "go", first: -part.length - 1 };
    return [...steps, { step: "go", first: 1, second: part.length + 2 }, ...part, again];
  }
  // Each optional repetition may skip all the remaining ones.
  for (let left = most - least; left > 0; left--) {
    steps.push({ step: "go", first: 1, second: left * (part.length + 1) }, ...part);
  }
  return steps;
}
