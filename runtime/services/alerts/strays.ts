// Detects stray copies (services that run where the cluster has them stopped) as they appear and disappear on a
// member, and on the remote nodes that it owns.

import type { Element } from "../../kernel/cib/element.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import { nodeState } from "../../model/cib/status-section.ts";
import { reportedCopiesIn } from "../../model/records/preflight/sightings.ts";
import type { Stray } from "../../model/records/preflight.ts";
import { OWNER, remoteStates } from "../remote/node-state.ts";

export interface StrayChange extends Stray {
  readonly node: string;
  readonly hasEnded: boolean;
}

export class StrayAlerts {
  readonly #self: NodeId;
  /** By node and instance. */
  #announced: ReadonlyMap<string, Stray & { readonly node: string }> = new Map();

  constructor(self: NodeId) {
    this.#self = self;
  }

  changes(cib: Element): StrayChange[] {
    const owned = remoteStates(cib).filter(({ attributes }) => attributes[OWNER]?.startsWith(`${this.#self}.`));
    const copies = [nodeState(cib, `${this.#self}`), ...owned].flatMap((state) =>
      reportedCopiesIn(cib, state).map((stray) => ({ ...stray, node: state?.attributes["uname"] ?? "" })),
    );

    const before = this.#announced;
    const now = new Map(copies.map((copy) => [`${copy.node} ${copy.instance}`, copy]));
    this.#announced = now;
    return [
      ...[...before].flatMap(([key, copy]) => (now.has(key) ? [] : { ...copy, hasEnded: true })),
      ...[...now].flatMap(([key, copy]) => (before.has(key) ? [] : { ...copy, hasEnded: false })),
    ];
  }
}
