// Violation: two nodes install different views under one id, or a node installs a view without itself, or an older view
// after a newer one within one incarnation.

import { isDeepStrictEqual } from "node:util";
import { compareViewIds, type View } from "../../../runtime/kernel/membership/view.ts";
import type { Checker, Observation } from "../observations.ts";
import { formatView, viewName } from "../trace-lines.ts";

export class TwoViewsOfOneId implements Checker {
  readonly name = "two-views-of-one-id";
  readonly sees = ["view"] as const;
  readonly #views = new Map<string, { readonly text: string; readonly view: View }>();
  readonly #latest = new Map<string, View>();

  see(seen: Observation): string | undefined {
    if (seen.seen !== "view") return undefined;
    const { view, node, incarnation } = seen;
    const id = viewName(view);
    const text = JSON.stringify(view);
    const known = this.#views.get(id);
    if (known === undefined) this.#views.set(id, { text, view });
    else if (known.text !== text && !isDeepStrictEqual(known.view, view)) {
      return `${node.name} installs ${formatView(view)}; another node has it as ${formatView(known.view)}`;
    }
    if (!view.members.some((member) => member.id === node.id && member.incarnation === incarnation)) {
      return `${node.name}.${incarnation} installs a view that it is not in: ${formatView(view)}`;
    }
    const incarnationKey = `${node.id}.${incarnation}`;
    const before = this.#latest.get(incarnationKey);
    this.#latest.set(incarnationKey, view);
    if (before !== undefined && compareViewIds(view.id, before.id) <= 0) {
      return `${node.name} installs view ${formatView(view)} after ${formatView(before)}`;
    }
    return undefined;
  }
}
