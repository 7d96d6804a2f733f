// The committed configurations of a run: what operators have saved, and what the history of changes would show them.

import { childNamed, type Element } from "../../runtime/kernel/cib/element.ts";

/** One change of the configuration. */
export interface ArchivedChange {
  readonly before: Element;
  readonly after: Element;
}

export class Archive {
  /** Oldest first, one for each epoch. */
  readonly #documents: Element[] = [];

  /** Takes a committed CIB; false when it is old news, or still without resources. */
  add(cib: Element): boolean {
    const last = this.#documents.at(-1);
    if (last !== undefined && epochOf(cib) <= epochOf(last)) return false;
    if (childNamed(childNamed(cib, "configuration"), "resources")?.children.length === 0) return false;
    this.#documents.push(cib);
    return true;
  }

  /** A backup was restored: epochs after it will be given again. */
  rewind(cib: Element): void {
    const later = this.#documents.findIndex((document) => epochOf(document) > epochOf(cib));
    if (later >= 0) this.#documents.length = later;
  }

  get documents(): readonly Element[] {
    return this.#documents;
  }

  get changes(): readonly ArchivedChange[] {
    return this.#documents.flatMap((after, index) => {
      const before = this.#documents[index - 1];
      return before === undefined ? [] : [{ before, after }];
    });
  }
}

function epochOf(cib: Element): number {
  return Number(cib.attributes["epoch"]);
}
