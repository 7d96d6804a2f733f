// Matches JavaScript regular expressions (flag `u`) in a bounded number of steps.
//
// V8 backtracks, which can take exponential time. This engine computes, for each part of the pattern, the set of end
// positions from the set of start positions. It counts steps, not time, so the result is deterministic.

import { type AST, RegExpParser } from "@eslint-community/regexpp";
import { memoize } from "../../kernel/objects.ts";

/** A position in the text, with the captures that back references need. */
interface Position {
  readonly at: number;
  readonly captured: Readonly<Record<string, string>>;
}

/**
 * The limit is MAX_STEPS, plus a share for each character of the text. Each step examines one position. Only long
 * counted repetitions and back references need this many.
 */
const MAX_STEPS = 1_000_000;
const STEPS_PER_CHARACTER = 50;

const NOTHING_CAPTURED: Position["captured"] = {};

/** The step limit was exceeded. */
export class StepLimitExceeded extends Error {
  override readonly name = "EndlessPattern";
}

/** One match against one text. `step`: 1 from left to right, -1 within a look-behind. */
class Matcher {
  readonly #characters: readonly string[];
  readonly #keepsCaptures: boolean;
  #steps = 0;

  constructor(text: string, keepsCaptures: boolean) {
    this.#characters = [...text];
    this.#keepsCaptures = keepsCaptures;
  }

  matches(pattern: AST.Pattern): boolean {
    const everywhere = Array.from({ length: this.#characters.length + 1 }, (_, at) => place(at, NOTHING_CAPTURED));
    return this.#oneOf(pattern.alternatives, everywhere, 1).length > 0;
  }

  /** The places where a match of one of the alternatives can end. */
  #oneOf(alternatives: readonly AST.Alternative[], from: readonly Position[], step: 1 | -1): readonly Position[] {
    const found = alternatives.map(({ elements }) => {
      let places = from;
      for (const element of step === 1 ? elements : elements.toReversed()) {
        if (places.length === 0) break;
        places = this.#element(element, places, step);
      }
      return places;
    });
    return found.length === 1 ? (found[0] ?? []) : distinct(found.flat());
  }

  #element(element: AST.Element, from: readonly Position[], step: 1 | -1): readonly Position[] {
    this.#steps += from.length;
    if (this.#steps > MAX_STEPS + STEPS_PER_CHARACTER * this.#characters.length) throw new StepLimitExceeded();

    switch (element.type) {
      case "Character":
      case "CharacterSet":
      case "CharacterClass": {
        const fits = testOf(element);
        const next = step === 1 ? 0 : -1;
        return from
          .filter(({ at }) => fits(this.#characters[at + next] ?? ""))
          .map(({ at, captured }) => place(at + step, captured));
      }
      case "Group":
        return this.#oneOf(element.alternatives, from, step);
      case "CapturingGroup":
        return this.#capture(element, from, step);
      case "Quantifier":
        return this.#repeat(element, from, step);
      case "Assertion":
        return distinct(from.flatMap((one) => this.#assertion(element, one)));
      case "Backreference":
        return from.flatMap((one) => this.#refer(element, one, step));
      case "ExpressionCharacterClass":
        throw new Error("no part of a pattern with the flag u");
    }
  }

  #capture(group: AST.CapturingGroup, from: readonly Position[], step: 1 | -1): readonly Position[] {
    if (!this.#keepsCaptures) return this.#oneOf(group.alternatives, from, step);
    const all = from.flatMap((begin) =>
      this.#oneOf(group.alternatives, [begin], step).map(({ at, captured }) => {
        const text = this.#characters.slice(Math.min(begin.at, at), Math.max(begin.at, at)).join("");
        return place(at, { ...captured, [group.start]: text });
      }),
    );
    return distinct(all);
  }

  #refer({ resolved }: AST.Backreference, { at, captured }: Position, step: 1 | -1): readonly Position[] {
    // Of groups of one name only one can have captured something.
    const groups = Array.isArray(resolved) ? resolved : [resolved];
    const text = [...(groups.map(({ start }) => captured[start]).find((one) => one !== undefined) ?? "")];
    const first = step === 1 ? at : at - text.length;
    this.#steps += text.length;
    return text.every((character, index) => this.#characters[first + index] === character)
      ? [place(at + step * text.length, captured)]
      : [];
  }

  /**
   * Matches a quantifier. Beyond the minimum, only positions that were not reached before go into the next round: a
   * position that was reached in fewer rounds already leads to all that it would lead to now.
   */
  #repeat({ element, min, max }: AST.Quantifier, from: readonly Position[], step: 1 | -1): readonly Position[] {
    let places = from;
    for (let round = 0; round < min && places.length > 0; round += 1) places = this.#round(element, places, step);
    const reached = new Map(places.map((one) => [keyOf(one), one]));
    for (let round = min; round < max && places.length > 0; round += 1) {
      const next = this.#keepsCaptures
        ? places.flatMap((one) => this.#round(element, [one], step).filter(({ at }) => at !== one.at))
        : this.#round(element, places, step);
      places = distinct(next).filter((one) => !reached.has(keyOf(one)));
      for (const one of places) reached.set(keyOf(one), one);
    }
    return [...reached.values()];
  }

  /** Matches one repetition, which forgets what the previous one has captured. */
  #round(element: AST.QuantifiableElement, from: readonly Position[], step: 1 | -1): readonly Position[] {
    if (!this.#keepsCaptures) return this.#element(element, from, step);
    const isOutside = ([start]: [string, string]): boolean => +start < element.start || +start >= element.end;
    const fresh = from.map(({ at, captured }) =>
      place(at, Object.fromEntries(Object.entries(captured).filter(isOutside))),
    );
    return this.#element(element, distinct(fresh), step);
  }

  /** Returns the position itself if the assertion holds there, and nothing otherwise. */
  #assertion(assertion: AST.Assertion, one: Position): readonly Position[] {
    const characters = this.#characters;
    const { at } = one;
    switch (assertion.kind) {
      case "start":
        return at === 0 ? [one] : [];
      case "end":
        return at === characters.length ? [one] : [];
      case "word": {
        const isEdge = isWord(characters[at - 1]) !== isWord(characters[at]);
        return isEdge !== assertion.negate ? [one] : [];
      }
      default: {
        const seen = this.#oneOf(assertion.alternatives, [one], assertion.kind === "lookahead" ? 1 : -1);
        if (assertion.negate) return seen.length === 0 ? [one] : [];
        return seen.map(({ captured }) => place(at, captured));
      }
    }
  }
}

type Single = AST.Character | AST.CharacterSet | AST.CharacterClass;

function place(at: number, captured: Position["captured"]): Position {
  return { at, captured };
}

function keyOf({ at, captured }: Position): number | string {
  return captured === NOTHING_CAPTURED ? at : `${at} ${JSON.stringify(Object.entries(captured))}`;
}

function distinct(places: readonly Position[]): readonly Position[] {
  return [...new Map(places.map((one) => [keyOf(one), one])).values()];
}

function isWord(character: string | undefined): boolean {
  return character !== undefined && /^\w$/.test(character);
}

/** The test for one character. It is left to V8, which needs constant time for that. */
const testOf = memoize((element: Single): ((character: string) => boolean) => {
  if (element.type === "Character") {
    const wanted = String.fromCodePoint(element.value);
    return (character) => character === wanted;
  }
  const expression = new RegExp(`^${element.raw}$`, "u");
  return (character) => expression.test(character);
});

/**
 * Compiles a pattern, or throws SyntaxError. The result searches a whole text, and throws `StepLimitExceeded` at the
 * limit.
 */
export function boundedPattern(source: string): (text: string) => boolean {
  const parser = new RegExpParser({ ecmaVersion: 2024 });
  const pattern = parser.parsePattern(source, 0, source.length, { unicode: true });
  const keepsCaptures = /\\[1-9k]/.test(source);
  return (text) => new Matcher(text, keepsCaptures).matches(pattern);
}
