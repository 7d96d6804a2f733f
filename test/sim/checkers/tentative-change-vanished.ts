// Violation in the unfenced mode: a lone node has logged a change with --accept-loss, and in the end it was neither
// adopted nor reported as discarded.

import { elementAt } from "../../../runtime/kernel/cib/version.ts";
import { REGISTER_PATH } from "../configuration.ts";
import type { Checker, Facts, Observation } from "../observations.ts";

export class TentativeChangeVanished implements Checker {
  readonly name = "tentative-change-vanished";
  readonly sees = ["persisted", "committed", "event", "store-lost", "end"] as const;
  /** By request: the node that has made it. */
  readonly #open = new Map<string, string>();
  readonly #known = new Set<string>();

  see(seen: Observation, facts: Facts): string | undefined {
    if (seen.seen === "persisted") this.#logged(seen);
    else if (seen.seen === "committed" && this.#open.size > 0) {
      for (const { attributes } of elementAt(seen.cib, REGISTER_PATH)?.children ?? [])
        this.#open.delete(attributes["id"] ?? "");
    } else if (seen.seen === "store-lost" || (seen.seen === "event" && seen.event.code === "changes-discarded")) {
      for (const [id, node] of this.#open) if (node === seen.node.name) this.#open.delete(id);
    } else if (seen.seen === "end") {
      const [lost] = [...this.#open].filter(([, node]) => facts.members.some(({ name }) => name === node));
      return lost && `${lost[0]} of ${lost[1]} is gone, and was never reported as discarded`;
    }
    return undefined;
  }

  #logged({ records, node }: Extract<Observation, { seen: "persisted" }>): void {
    for (const record of records) {
      if (record.record !== "entry" || record.entry.primaryNumber > 0) continue;
      const { requestId } = record.entry;
      if (!this.#known.has(requestId)) this.#open.set(requestId, node.name);
      this.#known.add(requestId);
    }
  }
}
