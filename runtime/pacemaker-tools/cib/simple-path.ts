// Evaluates the XPath expressions that agents and patch sets use: names and attribute values, as in `//node_state[@crmd='online']//nvpair`.
// One pass over the tree answers them, so the node can afford it. xpath.ts evaluates all others.

import type { Element } from "../../kernel/cib/element.ts";
import { isComment, type Position } from "./tree.ts";

export interface Step {
  /** Written with `//`. */
  readonly atAnyDepth: boolean;
  /** Or `*`. */
  readonly name: string;
  readonly attributes: readonly (readonly [name: string, value: string])[];
}

/** Bounds the work for each element. A CIB is about ten levels deep. */
const MAX_PARTS = 64;

const STEP = /(\/\/?)([A-Za-z_][\w.-]*|\*)/y;
const CONDITION = /\[@([A-Za-z_][\w.-]*)=(?:'([^']*)'|"([^"]*)")\]/y;

/** Undefined for any other syntax. */
export function parseSimplePath(path: string): Step[] | undefined {
  const steps: Step[] = [];
  let [at, parts] = [0, 0];
  const take = (pattern: RegExp): RegExpExecArray | null => {
    pattern.lastIndex = at;
    const found = parts < MAX_PARTS ? pattern.exec(path) : null;
    if (found !== null) [at, parts] = [pattern.lastIndex, parts + 1];
    return found;
  };
  for (let step = take(STEP); step !== null; step = take(STEP)) {
    const attributes: [string, string][] = [];
    for (let one = take(CONDITION); one !== null; one = take(CONDITION))
      attributes.push([one[1] ?? "", one[2] ?? one[3] ?? ""]);
    steps.push({ atAnyDepth: step[1] === "//", name: step[2] ?? "", attributes });
  }
  return at === path.length && steps.length > 0 ? steps : undefined;
}

export function matchesStep(one: Element, { name, attributes }: Step): boolean {
  if (name === "*" ? isComment(one) : one.name !== name) return false;
  return attributes.every(([key, value]) => one.attributes[key] === value);
}

/** In document order. */
export function selectBySteps(root: Element, steps: readonly Step[]): Position[] {
  const found: Position[] = [];
  const position: number[] = [];
  // `open` has the numbers of the steps that this element may match.
  const visit = (one: Element, open: ReadonlySet<number>): void => {
    const next = new Set<number>();
    for (const number of open) {
      const step = steps[number];
      if (step?.atAnyDepth) next.add(number);
      if (step !== undefined && matchesStep(one, step)) next.add(number + 1);
    }
    if (next.delete(steps.length)) found.push([...position]);
    if (next.size === 0) return;
    one.children.forEach((child, index) => {
      position.push(index);
      visit(child, next);
      position.pop();
    });
  };
  visit(root, new Set([0]));
  return found;
}
