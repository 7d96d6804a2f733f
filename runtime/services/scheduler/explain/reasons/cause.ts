// The constructor of reasons.

import type { Node } from "../../observe/state.ts";
import type { Reason } from "../../result.ts";

/** What a reason refers to. Undefined members are omitted. */
type About = { readonly [Key in keyof Reason]?: (Key extends "node" ? Node : Reason[Key]) | undefined };

/** The codes are released, and listed in test/golden/explain/codes.ts. */
export function cause(code: string, text: string, about: Omit<About, "code" | "text"> = {}): Reason {
  // A plain loop, because there is a reason for each instance, node and term.
  const reason: Reason & Record<string, unknown> = { code, text };
  for (const key in about) {
    const value: unknown = key === "node" ? about.node?.name : Reflect.get(about, key);
    if (value !== undefined) reason[key] = value;
  }
  return reason;
}
