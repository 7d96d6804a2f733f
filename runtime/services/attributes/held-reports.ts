// The coordinator's queue of operation reports that wait for the commit of attributes.
//
// An agent's write returns at once, so that no operation depends on a coordinator. Instead, a node's report does not
// overtake the undampened updates that the node has sent before it. Attributes are committed at once, unless a
// configuration change is ahead of them. So a report rarely waits.

import type { NodeId } from "../../kernel/membership/view.ts";
import type { Report } from "../controller/planning/background-plan.ts";

export class HeldReports {
  /** By the nodes that have an update in the pending write. */
  #afterPending = new Map<NodeId, Report[]>();
  /**
   * By the nodes that have an update in the next write. A report waits for no later one, so a busy agent cannot starve
   * it.
   */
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
