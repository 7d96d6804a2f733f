// A filter for successive versions of a long list of elements, which share all but a few.

import type { Element } from "../../kernel/cib/element.ts";

/**
 * Like `filter`, but tests only the elements that the previous list did not have at the same position. `matches` must
 * depend on nothing but its element.
 */
export function incrementalFilter(
  matches: (one: Element) => boolean,
): (list: readonly Element[]) => readonly Element[] {
  let previous: readonly Element[] = [];
  let result: readonly Element[] = [];
  const verdicts: boolean[] = [];

  return (list) => {
    if (list === previous) return result;

    const before = previous;
    // Forget the previous list first: if `matches` throws, `verdicts` is only partly updated, and must not be reused.
    previous = [];

    const found: Element[] = [];
    for (let at = 0; at < list.length; at += 1) {
      const one = list[at];
      if (one === undefined) break;
      if (one !== before[at]) verdicts[at] = matches(one);
      if (verdicts[at] === true) found.push(one);
    }

    previous = list;
    result = found;
    return found;
  };
}
