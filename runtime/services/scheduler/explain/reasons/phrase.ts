// Phrases: texts that know where they name a node or an element. merge-reasons.ts words them for several nodes.

import type { Reason } from "../../result.ts";

interface Named {
  readonly name: string;
}

/** A node's name with the words that depend on it. */
export interface Mention {
  readonly node: string;
  /** "n1 is" */
  readonly text: string;
  /** "n1 and n2 are" */
  readonly plural: (names: string) => string;
  /** "they are" */
  readonly pronoun: string;
}

/** The id of the responsible element, in parentheses. */
interface Citation {
  readonly element: string;
  readonly text: string;
}

type Part = { readonly text: string } | Mention | Citation;
export type Phrase = readonly Part[];

/** The phrase of each reason. It is no member of the reason, because those are the released output of `--json`. */
const phrases = new WeakMap<Reason, Phrase>();

/** The tag of a template whose values may be phrases. */
export function phrase(texts: TemplateStringsArray, ...values: readonly (Phrase | string | number)[]): Phrase {
  const parts: Part[] = [];
  texts.forEach((text, at) => {
    const value = values[at] ?? [];
    if (text !== "") parts.push({ text });
    parts.push(...(typeof value === "object" ? value : [{ text: `${value}` }]));
  });
  return parts;
}

export function named({ name }: Named): Phrase {
  return [{ node: name, text: name, plural: (names) => names, pronoun: "them" }];
}

export function on({ name }: Named): Phrase {
  return [{ node: name, text: `on ${name}`, plural: (names) => `on ${names}`, pronoun: "there" }];
}

/** The node as the subject of a verb: `asSubject(node, "is", "are")`. */
export function asSubject({ name }: Named, singular: string, plural: string): Phrase {
  const text = `${name} ${singular}`;
  return [{ node: name, text, plural: (names) => `${names} ${plural}`, pronoun: `they ${plural}` }];
}

export function phraseOf(reason: Reason): Phrase {
  return phrases.get(reason) ?? [{ text: reason.text }];
}

/** A copy of the reason with this phrase as its text. A copy that is made in another way has only the text. */
export function worded(reason: Reason, parts: Phrase): Reason {
  const copy = { ...reason, text: parts.map(({ text }) => text).join("") };
  phrases.set(copy, parts);
  return copy;
}
