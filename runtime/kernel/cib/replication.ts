// Log replication in an established view. The coordinator orders changes, and commits each once every member has
// persisted it.
//
// The head tree includes all appended entries, so that changes can be pipelined; only the committed tree is published.
// Status entries are not persisted, and commit as soon as the durable entries before them do.
//
// A request is answered when its sequence commits. That includes no-ops and duplicates, because the state they observed
// may be uncommitted.

import { assert } from "../assert.ts";
import type { EventCode } from "../event-codes.ts";
import { MESSAGE_LIMITS } from "../limits.ts";
import { earliest } from "../machine.ts";
import type { NodeId, View } from "../membership/view.ts";
import type {
  ArbiterCall,
  ChangeOutcome,
  ChangeRequest,
  CibChange,
  CibVersion,
  ConfigurationProblem,
  KernelEffect,
  KernelMessage,
  LogEntry,
} from "../messages.ts";
import { given } from "../objects.ts";
import { type QuorumReason, withoutRecoveryAtStart } from "../quorum/recovery.ts";
import type { QuorumVerdict } from "../quorum/verdict.ts";
import { type Append, AppendBatcher } from "./batcher.ts";
import { sanitizeMessage } from "./content.ts";
import { diffElements } from "./diff.ts";
import { isStatusEdit } from "./edits.ts";
import { childNamed, type Element, withAttributes } from "./element.ts";
import type { DurableLog, LogWrite } from "./log.ts";
import {
  applyPatchset,
  durablePart,
  fitsDurableDocument,
  isDurableChange,
  isStatusOnly,
  stampPatchset,
} from "./patchset.ts";
import { applyRequest, isSameConfiguration } from "./precondition.ts";
import { recordCompleted } from "./recent-requests.ts";
import { bytesOf, bytesOfChanges, fitsOneMessage, MAX_CIB_BYTES, MEASURED_EVERY_BYTES } from "./size.ts";
import { mayAppendTentatively } from "./tentative.ts";
import { durableDocument, formatLastWritten, versionOf, withVersion } from "./version.ts";

/** The limit of uncommitted entries. Further requests are refused with the code "busy". */
const MAX_PENDING_ENTRIES = 4096;
/** Members compare the digest of their configuration once in this many entries. */
const DIGEST_EVERY_ENTRIES = 64;
/** Size of the in-memory deduplication table for status-only requests. */
const RECENT_STATUS_REQUESTS = 2048;
const MAX_PROBLEMS_REPORTED = 5;

/** Sink for messages and effects. A message to this node is delivered within the same step. */
export interface Outlet {
  send(to: NodeId, message: KernelMessage): void;
  emit(effect: KernelEffect): void;
  /** The outcome returns as an input with the same id. */
  callArbiter(id: string, call: ArbiterCall, timeoutMs: number): void;
  /** Terminates the node because its disk or state is faulty. */
  selfTerminate(code: EventCode, text: string): void;
  /** Leaves cleanly. The node has run nothing in this incarnation, so it need not be fenced. */
  refuse(code: EventCode, text: string): void;
  /** Reports that this node missed or could not apply an entry of the view. */
  fallBehind(text: string): void;
  /** Counts and reports a message that contradicts the protocol, and so is ignored. */
  drop(from: NodeId, type: KernelMessage["type"]): void;
}

export interface ProposedChange {
  readonly request: ChangeRequest;
  readonly from: NodeId;
  readonly previous: Element;
  /** `previous` with the request's edits applied. */
  readonly next: Element;
  readonly epochMs: number;
}

export interface ReplicationDeps {
  readonly self: NodeId;
  readonly view: View;
  readonly coordinator: NodeId;
  readonly log: DurableLog;
  readonly digestOf: (element: Element) => string;
  readonly validate: (next: Element, previous: Element) => readonly ConfigurationProblem[];
  /** Admission hook before validation: returns the CIB to use, or a refusal. */
  readonly guard?: ((change: ProposedChange) => Element | ConfigurationProblem) | undefined;
  readonly nameOf: (id: NodeId) => string;
  readonly outlet: Outlet;
  /** The deduplication table of status-only requests. It outlives the view. */
  readonly recentStatus: Map<string, CibVersion>;
  /**
   * Time for a member to persist a change. By then a node with a slow disk has exited, and a hung one has stopped its
   * heartbeats.
   */
  readonly stallTimeoutMs: number;
}

interface PendingEntry {
  readonly sequence: number;
  readonly entry: LogEntry;
  readonly tree: Element;
}

interface PendingResponse {
  readonly sequence: number;
  readonly to: NodeId;
  readonly requestId: string;
  readonly outcome: ChangeOutcome;
}

export class Replication {
  committed: Element;
  committedSequence = 0;
  #deps: ReplicationDeps;
  #primaryNumber = 0;
  /** Why the view is not primary, for refusals. */
  #obstacle: QuorumReason = { reason: "", advisesRecovery: false };
  /** This node may log tentative changes (tentative.ts). */
  #takesTentative = false;
  #head: Element;
  #index: number;
  #sequence = 0;
  #pending: PendingEntry[] = [];
  #storedSent = 0;
  /** An entry is missing, so later ones are ignored until the next view catches this node up. */
  #behind = false;
  /** Writes of an incomplete batch. */
  readonly #unwritten: LogWrite[] = [];
  // Coordinator state, from here on.
  readonly #batcher = new AppendBatcher();
  readonly #storedBy = new Map<NodeId, number>();
  readonly #openIds = new Map<string, PendingEntry>();
  #waiting: PendingResponse[] = [];
  #commitSent = 0;
  #unmeasuredBytes = 0;
  #stallReported = 0;

  /** Starts from the view's agreed CIB, `tree`. `published` is the one from before the view. */
  constructor(
    deps: ReplicationDeps,
    start: { readonly tree: Element; readonly index: number; readonly published: Element },
  ) {
    this.#deps = deps;
    this.#head = start.tree;
    this.#index = start.index;
    this.committed = start.published;
    this.#publish(start.tree);
  }

  /** Called when the view is established or becomes primary. `tree` has the matching root attributes. */
  establish(primaryNumber: number, verdict: QuorumReason & Pick<QuorumVerdict, "unfenced">, tree: Element): void {
    const { view, log } = this.#deps;
    this.#primaryNumber = primaryNumber;
    this.#obstacle = verdict;
    // Only a lone node takes tentative changes: outside a primary view, several members may have different logs on
    // disk.
    this.#takesTentative = verdict.unfenced === true && view.members.length === 1 && mayAppendTentatively(log.position);
    this.#head = tree;
    this.#publish(tree);
  }

  stillNotPrimary(obstacle: QuorumReason): void {
    this.#obstacle = obstacle;
  }

  get head(): Element {
    return this.#head;
  }

  #publish(tree: Element): void {
    if (tree === this.committed) return;
    this.committed = tree;
    this.#deps.outlet.emit({ type: "cib", cib: tree });
  }

  // --- coordinator: ordering ---

  /** Handles a request on the coordinator: answers a duplicate, a refusal or a no-op, or appends a log entry. */
  change(from: NodeId, request: ChangeRequest, epochMs: number): void {
    if (this.#deduplicate(from, request)) return;

    const previous = this.#head;
    const result = this.#evaluate(previous, request, from, epochMs);
    if ("code" in result) {
      this.#respond(from, request.id, { outcome: "refused", code: result.code, reason: result.text });
      return;
    }

    const { edited, changes, durable } = result;
    if (edited === previous) {
      this.#respondAt(this.#sequence, from, request.id, versionOf(previous));
      return;
    }

    const version = versionOf(edited);
    const next = durable
      ? this.#stamped(edited, from, request, epochMs)
      : withVersion(edited, { ...version, numUpdates: version.numUpdates + 1 });
    const entry: LogEntry = {
      primaryNumber: this.#primaryNumber,
      index: durable ? this.#index + 1 : this.#index,
      requestId: request.id,
      who: sanitizeMessage(request.who),
      why: sanitizeMessage(request.why),
      epochMs,
      patchset: stampPatchset(previous, next, changes),
      durable,
    };
    this.#order(from, entry);
  }

  /** True if the request may change the configuration: in a primary view, or tentatively. */
  #mayLog({ acceptLoss }: ChangeRequest): boolean {
    return this.#primaryNumber > 0 || (this.#takesTentative && acceptLoss === true);
  }

  /** Bumps the epoch and sets Pacemaker's update attributes. */
  #stamped(next: Element, from: NodeId, request: ChangeRequest, epochMs: number): Element {
    const version = versionOf(next);
    const node = childNamed(childNamed(childNamed(next, "configuration"), "nodes"), "node", String(from));
    const stamps = {
      "cib-last-written": formatLastWritten(epochMs),
      "update-origin": node?.attributes["uname"] ?? String(from),
      "update-client": sanitizeMessage(request.who),
    };
    return withAttributes(withVersion(next, { ...version, epoch: version.epoch + 1, numUpdates: 0 }), stamps);
  }

  /**
   * Handles a repeated request id, and returns true if it is one. A pending request waits for the same commit, and a
   * completed one is answered.
   */
  #deduplicate(from: NodeId, request: ChangeRequest): boolean {
    const open = this.#openIds.get(request.id);
    if (open !== undefined) {
      this.#respondAt(open.sequence, from, request.id, open.entry.patchset.target);
      return true;
    }
    const { log, recentStatus } = this.#deps;
    const done = log.recent.get(request.id);
    if (done !== undefined && !this.#mayLog(request)) {
      const reason = `The change is in this node's log, but only a primary view can commit it. ${this.#obstacle.reason}`;
      this.#respond(from, request.id, { outcome: "unknown", reason });
      return true;
    }
    const version = done ?? recentStatus.get(request.id);
    if (version === undefined) return false;
    // An entry that is in the log and not pending is committed.
    this.#respondAt(this.committedSequence, from, request.id, version);
    return true;
  }

  /** Applies and validates a request. `edited` is `previous` itself for a no-op. */
  #evaluate(
    previous: Element,
    request: ChangeRequest,
    from: NodeId,
    epochMs: number,
  ):
    | { readonly edited: Element; readonly changes: readonly CibChange[]; readonly durable: boolean }
    | ConfigurationProblem {
    // Refused even as a no-op, because the local configuration may be uncommitted.
    if (!this.#mayLog(request) && request.edits.some((edit) => !isStatusEdit(edit))) return this.#noQuorum();
    if (this.#pending.length >= MAX_PENDING_ENTRIES) {
      return { code: "busy", text: `${MAX_PENDING_ENTRIES} changes are already pending. Try again later.` };
    }

    const edited = applyRequest(previous, request, { log: this.#deps.log, uncommitted: this.#pending });
    if (!edited.ok) return { code: edited.code, text: edited.reason };
    const isCurrent = request.base === undefined || isSameConfiguration(request.base, versionOf(previous));
    assert(
      isCurrent || request.tolerates !== undefined,
      "a change must not pass over others that it does not tolerate",
    );

    const next = this.#deps.guard?.({ request, from, previous, next: edited.cib, epochMs }) ?? edited.cib;
    if ("code" in next) return next;

    const changes = diffElements(previous, next);
    if (changes.length === 0) return { edited: previous, changes, durable: false };
    if (this.#exceedsSizeLimit(previous, next, changes)) return { code: "too-large", text: TOO_LARGE };
    if (!fitsOneMessage(changes)) return { code: "too-large", text: TOO_MANY_CHANGES };

    const durable = changes.some(isDurableChange);
    if (durable && !this.#mayLog(request)) return this.#noQuorum();
    const problems = durable ? this.#deps.validate(next, previous) : [];
    const [first] = problems;
    if (first === undefined) return { edited: next, changes, durable };
    const reported = problems.slice(0, MAX_PROBLEMS_REPORTED).map((problem) => problem.text);
    const more = problems.length > reported.length ? ` And ${problems.length - reported.length} more.` : "";
    return { code: first.code, text: `${reported.join(" ")}${more}` };
  }

  #noQuorum(): ConfigurationProblem {
    const reason = withoutRecoveryAtStart(this.#obstacle, this.#deps.view);
    return { code: "no-quorum", text: `The configuration cannot be changed here. ${reason}` };
  }

  /** True if the CIB would become too large to send to a joining member. */
  #exceedsSizeLimit(previous: Element, next: Element, changes: readonly CibChange[]): boolean {
    this.#unmeasuredBytes += bytesOfChanges(changes);
    if (this.#unmeasuredBytes < MEASURED_EVERY_BYTES) return false;
    const bytes = bytesOf(next);
    if (bytes > MAX_CIB_BYTES && bytes > bytesOf(previous)) return true;
    this.#unmeasuredBytes = 0;
    return false;
  }

  /** Appends an entry on the coordinator, and queues it for the other members. */
  #order(from: NodeId, entry: LogEntry): void {
    const { view, digestOf, log, recentStatus } = this.#deps;
    const { requestId, who, why } = entry;
    const isRepeated = this.#openIds.has(requestId) || log.recent.has(requestId) || recentStatus.has(requestId);
    assert(!isRepeated, "a request must be applied only once");
    assert(Math.max(who.length, why.length) <= MESSAGE_LIMITS.textCharacters, "an entry's texts must fit a message");

    const pending = this.#accept(this.#sequence + 1, entry);
    if (pending === undefined) return;
    this.#openIds.set(requestId, pending);
    this.#respondAt(pending.sequence, from, requestId, entry.patchset.target);
    this.#commitWhatIsStored();
    const digest = pending.sequence % DIGEST_EVERY_ENTRIES === 0 ? digestOf(durableDocument(pending.tree)) : undefined;
    this.#batcher.add({ type: "append", view: view.id, sequence: pending.sequence, entry, ...given({ digest }) });
  }

  #respond(to: NodeId, requestId: string, reported: ChangeOutcome): void {
    const outcome = reported.outcome === "done" ? reported : { ...reported, reason: sanitizeMessage(reported.reason) };
    this.#deps.outlet.send(to, { type: "change-answer", view: this.#deps.view.id, requestId, outcome });
  }

  /** Answers "done" once the entry with this sequence is committed. */
  #respondAt(sequence: number, to: NodeId, requestId: string, version: CibVersion): void {
    assert(sequence <= this.#sequence, "a response waits for an entry that does not exist");
    this.#waiting.push({ sequence, to, requestId, outcome: { outcome: "done", version } });
  }

  // --- every member: append, persist, commit ---

  append(message: Append): void {
    const { digestOf } = this.#deps;
    if (this.#behind) return;
    if (message.sequence !== this.#sequence + 1) {
      this.#fallBehind(
        `Change ${message.sequence} of the view came after ${this.#sequence}: the changes in between could not be read.`,
      );
      return;
    }
    if (!this.#continuesLog(message.entry)) {
      this.#fallBehind(`Change ${message.sequence} of the view does not continue the log here.`);
      return;
    }
    const pending = this.#accept(message.sequence, message.entry);
    if (pending === undefined) return;
    if (message.digest !== undefined && message.digest !== digestOf(durableDocument(pending.tree))) {
      this.#fallBehind("The configuration here differs from the coordinator's.");
      return;
    }
    if (message.more !== true) this.#write();
    this.commit(message.committed);
  }

  /** True if a received entry keeps the log on disk in step with the head. */
  #continuesLog({ durable, primaryNumber, index, patchset }: LogEntry): boolean {
    if (!durable) return isStatusOnly(patchset);
    const isNext = primaryNumber > 0 && primaryNumber === this.#primaryNumber && index === this.#index + 1;
    return isNext && fitsDurableDocument(this.#head, patchset);
  }

  #write(): void {
    for (const work of this.#unwritten.splice(0)) this.#deps.log.enqueue(work);
  }

  #fallBehind(text: string): void {
    this.#behind = true;
    this.#deps.outlet.fallBehind(text);
  }

  /**
   * Applies an entry to the head, and prepares its write. Undefined if it does not fit, and the node has fallen behind.
   */
  #accept(sequence: number, entry: LogEntry): PendingEntry | undefined {
    const patched = applyPatchset(this.#head, entry.patchset);
    if (!patched.ok) {
      this.#fallBehind(`A change does not fit the configuration here. ${patched.reason}`);
      return undefined;
    }
    const pending = { sequence, entry, tree: patched.cib };
    this.#sequence = sequence;
    this.#head = patched.cib;
    this.#pending.push(pending);
    if (entry.durable) {
      assert(this.#primaryNumber > 0 || this.#takesTentative, "only a primary view may change the configuration");
      this.#index = entry.index;
      const stripped = { ...entry, patchset: durablePart(entry.patchset) };
      this.#unwritten.push({ record: { record: "entry", entry: stripped }, after: durableDocument(patched.cib) });
    }
    return pending;
  }

  /** Acknowledges persisted entries to the coordinator. */
  persisted(): void {
    const { log } = this.#deps;
    let stored = this.#storedSent;
    for (const { sequence, entry } of this.#pending) {
      if (entry.durable && entry.index > log.position.index) break;
      if (entry.durable) stored = sequence;
    }
    if (stored > this.#storedSent) this.#sendStored(stored);
  }

  #sendStored(sequence: number): void {
    const { outlet, coordinator, view, log } = this.#deps;
    assert(this.#storedSent < sequence && sequence <= this.#sequence, `entry ${sequence} acknowledged out of order`);
    const entry = this.#pending[sequence - this.committedSequence - 1]?.entry;
    assert(
      entry !== undefined && entry.index <= log.position.index,
      "an entry is acknowledged only once it is on disk",
    );
    this.#storedSent = sequence;
    outlet.send(coordinator, { type: "stored", view: view.id, sequence });
  }

  /** A member's acknowledgement, on the coordinator. */
  stored(from: NodeId, sequence: number): void {
    this.#storedBy.set(from, Math.max(sequence, this.#storedBy.get(from) ?? 0));
    this.#commitWhatIsStored();
  }

  #commitWhatIsStored(): void {
    let storedByAll = Number.MAX_SAFE_INTEGER;
    for (const member of this.#deps.view.members) {
      storedByAll = Math.min(storedByAll, this.#storedBy.get(member.id) ?? 0);
    }
    let upTo = this.committedSequence;
    for (const { sequence, entry } of this.#pending) {
      if (entry.durable && sequence > storedByAll) break;
      upTo = sequence;
    }
    this.#commit(upTo);
  }

  /** The coordinator's commit, on a member. It cannot include an entry that this member has not acknowledged. */
  commit(sequence: number): void {
    if (this.#behind) return;
    for (const pending of this.#pending) {
      if (pending.sequence > sequence) break;
      if (!pending.entry.durable || pending.sequence <= this.#storedSent) continue;
      this.#deps.outlet.drop(this.#deps.coordinator, "commit");
      return;
    }
    this.#commit(sequence);
  }

  /** True if the entry is on this node's disk and, as far as this node must check, on those of all members. */
  #isStored({ sequence, entry }: PendingEntry): boolean {
    const { self, coordinator, view, log } = this.#deps;
    if (entry.index > log.position.index) return false;
    return self !== coordinator || view.members.every(({ id }) => sequence <= (this.#storedBy.get(id) ?? 0));
  }

  /** Publishes all entries up to `sequence`. */
  #commit(sequence: number): void {
    if (this.#behind) return;
    let done = 0;
    for (const pending of this.#pending) {
      if (pending.sequence > sequence) break;
      done += 1;
      if (pending.entry.durable)
        assert(this.#isStored(pending), "a change commits only when all members have stored it");
      else this.#rememberStatus(pending.entry);
      this.#openIds.delete(pending.entry.requestId);
    }
    const last = this.#pending[done - 1];
    if (last === undefined) return;
    this.#pending = this.#pending.slice(done);
    assert(last.sequence === this.committedSequence + done, "a commit skips or repeats an entry");
    assert(last.sequence + this.#pending.length === this.#sequence, "an entry is neither committed nor pending");
    this.committedSequence = last.sequence;
    this.#publish(last.tree);
  }

  #rememberStatus({ requestId, patchset }: LogEntry): void {
    recordCompleted(this.#deps.recentStatus, requestId, patchset.target, RECENT_STATUS_REQUESTS);
  }

  // --- end of a step ---

  /** Sends entries and commits before responses, so that a client that receives "done" can read its write. */
  flush(nowMs: number): void {
    const { view, self, outlet, coordinator } = this.#deps;
    if (self !== coordinator) return;
    const sequence = this.committedSequence;
    const messages: KernelMessage[] = [...this.#batcher.next(sequence, nowMs)];
    if (messages.length > 0) this.#write();
    else if (this.#commitSent < sequence) messages.push({ type: "commit", view: view.id, sequence });
    this.#commitSent = sequence;
    for (const message of messages) for (const { id } of view.members) if (id !== self) outlet.send(id, message);

    if (this.#waiting.length === 0) return;
    const ready = this.#waiting.filter((waiting) => waiting.sequence <= this.committedSequence);
    if (ready.length === 0) return;
    this.#waiting = this.#waiting.filter((waiting) => waiting.sequence > this.committedSequence);
    for (const { to, requestId, outcome } of ready) this.#respond(to, requestId, outcome);
  }

  get deadlineMs(): number | undefined {
    return earliest(this.#batcher.deadlineMs, this.#stallMs);
  }

  /** When a member that has not acknowledged counts as stalled. */
  get #stallMs(): number | undefined {
    const [first] = this.#pending;
    const sinceMs = this.#batcher.oldestSinceMs;
    if (first === undefined || sinceMs === undefined || first.sequence <= this.#stallReported) return undefined;
    return sinceMs + this.#deps.stallTimeoutMs;
  }

  /** Evicts stalled members, which should have exited by themselves by now. The change continues in the next view. */
  tick(nowMs: number): void {
    const [first] = this.#pending;
    const deadlineMs = this.#stallMs;
    if (first === undefined || deadlineMs === undefined || deadlineMs > nowMs) return;
    this.#stallReported = first.sequence;
    const late = this.#deps.view.members.filter((member) => (this.#storedBy.get(member.id) ?? 0) < first.sequence);
    const text =
      `A change has waited ${Math.round(nowMs - deadlineMs + this.#deps.stallTimeoutMs)} ms for ${late.map(({ id }) => this.#deps.nameOf(id)).join(", ")} to store it. ` +
      `Changes are acknowledged when all members have stored them, so it is removed from the membership. Check its log and its disk.`;
    this.#deps.outlet.emit({ type: "note", code: "commit-stalled", text, ...(late[0] ? { node: late[0].id } : {}) });
    for (const { id } of late) if (id !== this.#deps.self) this.#deps.outlet.emit({ type: "exclude", node: id });
  }
}

const TOO_MANY_CHANGES = "This change is too large to replicate. Split it.";

const TOO_LARGE =
  `With this change the CIB would be larger than ${MAX_CIB_BYTES / 1024 / 1024} MiB, and a node that joins could not receive it. ` +
  `Keep long texts in files, and remove what is not needed.`;
