// The committed configurations of a run, as operators have saved them or would see them in the change history.

import { childNamed, type Element } from "../../runtime/kernel/cib/element.ts";

/** One change of the configuration. */
export interface ArchivedChange {
  readonly before: Element;
  readonly after: Element;
}

export class Archive {
  /** Oldest first, one for each epoch. */
  readonly #documents: Element[] = [];

  /** Adds a committed CIB; false if it is not new, or has no resources yet. */
  add(cib: Element): boolean {
    const last = this.#documents.at(-1);
    if (last !== undefined && epochOf(cib) <= epochOf(last)) return false;
    if (childNamed(childNamed(cib, "configuration"), "resources")?.children.length === 0) return false;
    this.#documents.push(cib);
    return true;
  }

  /** A backup was restored: later epochs will be reused. */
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
