// Compare-and-swap on a resource's shared record: the value that an agent keeps in the CIB with `ctx.record`.
//
// The comparison uses the local CIB, and the change names that CIB's version as its base. If the change is refused as
// stale, the comparison is repeated with the newer CIB. A mismatch is confirmed in the same way, by a change that
// writes the present value again.

import type { Element } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import type { RefusalCode } from "../kernel/error-codes.ts";
import { earliest } from "../kernel/machine.ts";
import type { ChangeOutcome, ChangeRequest, CibVersion, QuorumState } from "../kernel/messages.ts";
import { baseId } from "../model/cib/resources.ts";
import { sharedRecord, sharedRecordEdit } from "../model/records/shared-record.ts";
import type { RecordReplacement, RequestOutcome } from "./messages.ts";

/** The SDK promises an answer within 5 s. */
export const REPLACE_TIMEOUT_MS = 4500;
/** The refusal code for a mismatch. */
export const RECORD_DIFFERS = "record-differs";

export interface SharedRecordsDeps {
  /** For the history. */
  readonly nodeName: string;
  readonly kernel: { readonly cib: Element; readonly standing: QuorumState | undefined };
  readonly change: (request: ChangeRequest) => void;
  readonly respond: (requestId: string, outcome: RequestOutcome) => void;
}

interface Attempt {
  readonly request: ChangeRequest & { readonly base: CibVersion };
  readonly matches: boolean;
  /** Undefined while pending. */
  outcome: ChangeOutcome | undefined;
}

interface Pending {
  readonly wanted: RecordReplacement;
  readonly deadlineMs: number;
  attempts: number;
  attempt: Attempt | undefined;
}

export class SharedRecords {
  readonly #deps: SharedRecordsDeps;
  readonly #pending = new Set<Pending>();

  constructor(deps: SharedRecordsDeps) {
    this.#deps = deps;
  }

  deadlineMs(): number | undefined {
    return earliest(...[...this.#pending].map(({ deadlineMs }) => deadlineMs));
  }

  replace(wanted: RecordReplacement, nowMs: number): void {
    const pending: Pending = { wanted, deadlineMs: nowMs + REPLACE_TIMEOUT_MS, attempts: 0, attempt: undefined };
    this.#pending.add(pending);
    this.#proceed(pending);
  }

  /** Handles the outcome of a CIB change. Returns false if this class is not waiting for that change. */
  onResponse(requestId: string, outcome: ChangeOutcome): boolean {
    const pending = [...this.#pending].find(({ attempt }) => attempt?.request.id === requestId);
    if (pending?.attempt === undefined) return false;
    pending.attempt.outcome = outcome;
    // An unknown outcome is retried when the cluster changes, not in a loop.
    if (outcome.outcome !== "unknown") this.#proceed(pending);
    return true;
  }

  /** Call when the CIB or the quorum state has changed. */
  clusterChanged(): void {
    for (const pending of this.#pending) this.#proceed(pending);
  }

  tick(nowMs: number): void {
    for (const pending of this.#pending) {
      if (pending.deadlineMs > nowMs) continue;
      this.#fail(pending, "timeout", `The cluster has not answered within ${REPLACE_TIMEOUT_MS} ms.`);
    }
  }

  #proceed(pending: Pending): void {
    const { cib, standing } = this.#deps.kernel;
    const { attempt } = pending;
    const outcome = attempt?.outcome;
    if (attempt !== undefined && outcome?.outcome === "done") {
      // Answer only when the local CIB has caught up with the change.
      if (!isNewer(outcome.version, versionOf(cib))) this.#succeed(pending, attempt);
    } else if (outcome?.outcome === "refused" && outcome.code !== "stale") {
      this.#fail(pending, outcome.code, outcome.reason);
    } else if (standing === undefined || (standing.established && !standing.primary)) {
      this.#fail(pending, "no-quorum", `${this.#deps.nodeName} has no quorum.`);
    } else if (!standing.established) {
      return;
    } else if (attempt !== undefined && outcome?.outcome === "unknown") {
      // The change may have been committed, so repeat it under the same id.
      attempt.outcome = undefined;
      this.#deps.change(attempt.request);
    } else if (attempt === undefined || (outcome !== undefined && isNewer(versionOf(cib), attempt.request.base))) {
      // The first attempt, or the last was stale and a newer CIB has arrived.
      this.#attempt(pending, cib);
    }
  }

  #attempt(pending: Pending, cib: Element): void {
    const { id, resource, expected, value, remote } = pending.wanted;
    const present = sharedRecord(cib, resource);
    const matches = present === expected;
    pending.attempts += 1;
    const request = {
      id: `${id}:${pending.attempts}`,
      edits: [sharedRecordEdit(cib, resource, matches ? value : present)],
      base: versionOf(cib),
      tolerates: "all" as const,
      who: `agent on ${remote ?? this.#deps.nodeName}`,
      why: `${baseId(resource)} updates its shared record`,
    };
    pending.attempt = { request, matches, outcome: undefined };
    this.#deps.change(request);
  }

  #succeed(pending: Pending, { matches }: Attempt): void {
    const record = `The shared record of ${baseId(pending.wanted.resource)}`;
    this.#end(
      pending,
      matches
        ? { outcome: "done", text: `${record} is written.` }
        : { outcome: "refused", code: RECORD_DIFFERS, reason: `${record} is not as expected.` },
    );
  }

  #fail(pending: Pending, code: RefusalCode, why: string): void {
    const result = pending.attempt?.matches === true ? "may not have been written" : "was not written";
    const reason = `The shared record of ${baseId(pending.wanted.resource)} ${result}. ${why}`;
    this.#end(pending, { outcome: "refused", code, reason });
  }

  #end(pending: Pending, outcome: RequestOutcome): void {
    this.#pending.delete(pending);
    this.#deps.respond(pending.wanted.id, outcome);
  }
}

/** Ignores status changes. */
function isNewer(one: CibVersion, other: CibVersion): boolean {
  return one.adminEpoch === other.adminEpoch ? one.epoch > other.epoch : one.adminEpoch > other.adminEpoch;
}
