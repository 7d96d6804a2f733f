// The coordinator's queue of operation reports that wait for the commit of attributes.
//
// An agent's write of an attribute returns at once, so that no operation depends on a coordinator. The controller must
// still see the attribute before the operation's result. So a node's report waits for the undampened updates that the
// node has sent before it. The wait is rare: attributes are committed at once, unless a configuration change is ahead.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { Report } from "../controller/planning/background-plan.ts";

export class HeldReports {
  /** The reports that wait for the write in progress. Each node with an update in that write has an entry. */
  #afterPending = new Map<NodeId, Report[]>();
  /** The same for the next write. A report never waits for a later write, so a busy agent cannot starve it. */
  #afterNext = new Map<NodeId, Report[]>();

  updateReceived(from: NodeId): void {
    if (!this.#afterNext.has(from)) this.#afterNext.set(from, []);
  }

  /** Returns false if the report need not wait. */
  hold(from: NodeId, report: Report): boolean {
    const queue = this.#afterNext.get(from) ?? this.#afterPending.get(from);
    queue?.push(report);
    return queue !== undefined;
  }

  writeBegan(): void {
    this.#afterPending = this.#afterNext;
    this.#afterNext = new Map();
  }

  /** Returns the reports that have waited for this write. */
  writeEnded(): Report[] {
    const reports = [...this.#afterPending.values()].flat();
    this.#afterPending.clear();
    return reports;
  }

  clear(): void {
    this.#afterPending.clear();
    this.#afterNext.clear();
  }
}
