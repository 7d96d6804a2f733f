// The constructor of reasons.

import type { Node } from "../../observe/state.ts";
import type { Reason } from "../../result.ts";
import { type Phrase, worded } from "./phrase.ts";

/** What a reason refers to. Undefined members are omitted. */
type About = { readonly [Key in keyof Reason]?: (Key extends "node" ? Node : Reason[Key]) | undefined };

/**
 * Makes a reason. The codes are released, and listed in test/golden/explain/codes.ts. A reason can be merged with those
 * of other nodes only if its text is a phrase (phrase.ts).
 */
export function cause(code: string, text: string | Phrase, about: Omit<About, "code" | "text"> = {}): Reason {
  if (typeof text !== "string") return worded(cause(code, "", about), text);

  // A plain loop, because there is a reason for each instance, node and term.
  const reason: Reason & Record<string, unknown> = { code, text };
  for (const key in about) {
    const value: unknown = key === "node" ? about.node?.name : Reflect.get(about, key);
    if (value !== undefined) reason[key] = value;
  }
  return reason;
}
