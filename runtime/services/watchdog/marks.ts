// Maintains the mark, a node attribute, which says that nothing can fence a node (model/records/unfenceable.ts). The
// scheduler avoids a marked node.

import type { Element } from "../../kernel/cib/element.ts";
import { lastWritten, type Moment } from "../../model/cib/moment.ts";
import { memberEntries } from "../../model/cib/remote-nodes.ts";
import { type FencingLoss, UNFENCEABLE_ATTRIBUTE } from "../../model/records/unfenceable.ts";
import { WATCHDOG } from "../../model/watchdog.ts";
import { transientAttribute } from "../attributes/edits.ts";
import { usableLevels } from "../fence-coverage.ts";

/** Sets the mark of this node, or of the node `remote`. An undefined `loss` removes the mark. */
export interface MarkEffect {
  readonly type: "mark";
  readonly loss: FencingLoss | undefined;
  readonly remote?: string;
}

export function committedMark(cib: Element, nodeId: string): string | undefined {
  return transientAttribute(cib, nodeId, UNFENCEABLE_ATTRIBUTE);
}

/** True if the other members have a fencing level for the node that needs no watchdog. */
export function hasOtherFencing(cib: Element, node: string, moment: Moment = lastWritten(cib)): boolean {
  const members = memberEntries(cib).flatMap(({ attributes }) => attributes["uname"] ?? []);
  const callers = members.filter((name) => name !== node);
  return usableLevels(cib, moment, node, callers).levels.some((level) => level.every(({ type }) => type !== WATCHDOG));
}

/** Keeps this node's mark as wanted, also if the coordinator clears or restores the node's attributes. */
export class OwnMark {
  readonly #nodeId: string;
  #committed: string | undefined;
  /** The mark that the CIB has, or is about to get. */
  #expected: string | undefined;

  constructor(nodeId: string) {
    this.#nodeId = nodeId;
  }

  setCib(cib: Element): void {
    const committed = committedMark(cib, this.#nodeId);
    if (committed !== this.#committed) this.#expected = committed;
    this.#committed = committed;
  }

  publish(loss: FencingLoss | undefined): MarkEffect[] {
    if (loss === this.#expected) return [];

    this.#expected = loss;
    return [{ type: "mark", loss }];
  }
}
