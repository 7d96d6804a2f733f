// Updates another thread's copy of the CIB in small steps, so that the main thread can do other work in between. A
// patchset would have to be computed in one piece.

import { assert } from "../../kernel/assert.ts";
import { indexOfChild } from "../../kernel/cib/child-index.ts";
import type { Element } from "../../kernel/cib/element.ts";

/**
 * One step of a walk through the new tree, in document order. An index refers to the children that the open element had
 * in the previous version.
 */
export type CopyStep =
  /** Reuse the child at this index. */
  | number
  /** Open an element; the index is -1 for a new one. */
  | readonly [name: string, attributes: Element["attributes"], place: number]
  /** Close the element. */
  | null;

/** The steps from one version to the next. Shared subtrees are referenced, not sent. */
export function* copySteps(before: Element | undefined, after: Element, index = 0): Generator<CopyStep> {
  yield [after.name, after.attributes, index];
  const old = before?.children ?? [];
  let at = -1;
  for (const child of after.children) {
    at = old[at + 1] === child ? at + 1 : indexOfChild(old, child.name, child.attributes["id"]);
    const known = at < 0 ? undefined : old[at];
    if (known === child) yield at;
    else yield* copySteps(known, child, at);
  }
  yield null;
}

/** A few milliseconds of work. */
const STEPS_AT_ONCE = 4_000;

/** The same steps as JSON, in pieces. */
export function* copyPieces(before: Element | undefined, after: Element): Generator<string> {
  const steps: CopyStep[] = [];
  for (const step of copySteps(before, after)) {
    if (steps.length === STEPS_AT_ONCE) yield JSON.stringify(steps.splice(0));
    steps.push(step);
  }
  yield JSON.stringify(steps);
}

/** The receiving side. */
export class Copy {
  /** The last complete version. */
  root: Element | undefined;
  readonly #open: { readonly made: Element & { readonly children: Element[] }; readonly old: Element | undefined }[] =
    [];

  apply(step: CopyStep): void {
    const parent = this.#open.at(-1);
    if (step === null) {
      this.#open.pop();
      if (this.#open.length === 0) this.root = parent?.made;
    } else if (typeof step === "number") {
      const kept = parent?.old?.children[step];
      assert(kept !== undefined, "the copy of the CIB lacks an element");
      parent?.made.children.push(kept);
    } else {
      const [name, attributes, index] = step;
      const made = { name, attributes, children: [] };
      parent?.made.children.push(made);
      this.#open.push({ made, old: parent === undefined ? this.root : parent.old?.children[index] });
    }
  }
}
