// Monitors the arbiter and, on the coordinator of a primary view, grants or revokes its vote.
//
// The arbiter keeps a register: a small text that is replaced by compare-and-swap, and that names the half which has
// won a tie. The arbiter's vote is a committed log entry that names the register, so both sides of a partition agree
// on it. Only a majority of the nodes themselves changes that entry.
//
// The vote is granted, with a freshly initialised register, when the voter list is settled and its total is even. It
// is revoked before that list or the quorum mode changes, and when the register has lost its state or would refuse
// everybody.

import type { Element } from "../../kernel/cib/element.ts";
import { versionOf } from "../../kernel/cib/version.ts";
import type { EventCode } from "../../kernel/event-codes.ts";
import type { Machine, Tick } from "../../kernel/machine.ts";
import type { NodeId } from "../../kernel/membership/view.ts";
import type { ArbiterCall, ArbiterOutcome, ChangeOutcome, ChangeRequest, QuorumState } from "../../kernel/messages.ts";
import { formatLineage, type Lineage, parseLineage } from "../../kernel/quorum/lineage.ts";
import { recordedRules } from "../../model/records/quorum.ts";
import { nodeName } from "../../model/values/wording.ts";
import type { PluginCall, PluginOutcome } from "../calls.ts";
import type { WantedVoters } from "../controller/effects.ts";
import {
  arbiterEdit,
  committedArbiter,
  committedVoters,
  formatVoters,
  hasMajority,
  nextStep,
  totalVotes,
} from "../controller/voters.ts";
import type { UntimedEvent } from "../node-events.ts";

/** Health check interval, normally and after a failure. */
const CHECK_INTERVAL_MS = 30_000;
const RETRY_MS = 5_000;
/** Delay after a new view or configuration. */
const SETTLE_MS = 500;
/**
 * The timeout of this monitor's calls, whose failure only warns. The call in a tie has its own
 * (kernel/quorum/claim.ts).
 */
const CALL_TIMEOUT_MS = 5_000;

export interface ArbiterMonitorConfig {
  readonly self: NodeId;
  readonly nodes: readonly { readonly id: NodeId; readonly name: string }[];
  readonly runId: string;
  readonly wanted: WantedVoters | undefined;
}

export interface ArbiterStatus {
  /** The arbiter has a vote. */
  readonly votes: boolean;
  /** Undefined if this node has not checked the arbiter yet, or its configuration names none. */
  readonly reachable?: boolean;
  /** The half that last got the vote. */
  readonly given?: { readonly members: readonly NodeId[]; readonly primaryNumber: number };
  readonly text: string;
  /** A requested check has no result yet. */
  readonly isChecking?: true;
  /** When `reachable` was last found. */
  readonly checkedMs?: number;
}

export type ArbiterMonitorInput =
  | Tick
  | { readonly type: "check-arbiter" }
  | { readonly type: "standing"; readonly standing: QuorumState }
  | { readonly type: "cib"; readonly cib: Element }
  | { readonly type: "wall-clock"; readonly epochMs: number }
  | PluginOutcome<"arbiter">
  | { readonly type: "answer"; readonly requestId: string; readonly outcome: ChangeOutcome };

export type ArbiterMonitorEffect =
  | PluginCall<"arbiter">
  | { readonly type: "change"; readonly request: ChangeRequest }
  | { readonly type: "event"; readonly event: UntimedEvent };

/**
 * The step in progress. `look` reads the register, `set-up` initialises it, `prove` tests that it rejects a stale
 * write, and `write` commits the grant or revocation of the vote.
 */
type Pending =
  | { readonly kind: "look"; readonly id: string }
  | { readonly kind: "set-up" | "prove"; readonly id: string; readonly setUp: SetUp }
  | { readonly kind: "write"; readonly id: string; readonly event: UntimedEvent };

interface SetUp {
  readonly register: string;
  readonly replacement: Extract<ArbiterCall, { verb: "replace" }>;
}

/** Inactive if no voters are configured. */
export class ArbiterMonitor implements Machine<ArbiterMonitorInput, ArbiterMonitorEffect> {
  readonly #config: ArbiterMonitorConfig;
  #cib: Element;
  #quorumState: QuorumState | undefined;
  #pending: Pending | undefined;
  #nextMs: number | undefined;
  #count = 0;
  #reachable: { readonly yes: boolean; readonly text: string; readonly checkedMs: number } | undefined;
  /** The content of the register, as last read. */
  #registerContent: Lineage | undefined;
  /** The state of a requested check. A check that began before the request does not satisfy it. */
  #request: "due" | "running" | undefined;
  #lastReported = "";
  #wanted: string;
  #effects: ArbiterMonitorEffect[] = [];

  constructor(config: ArbiterMonitorConfig, cib: Element) {
    this.#config = config;
    this.#cib = cib;
    this.#wanted = wantedText(config);
  }

  /** True if this call belongs to the monitor rather than the kernel. */
  owns(callId: string): boolean {
    return this.#pending?.id === callId;
  }

  /** The arbiter has a vote, and is not known to be unreachable. */
  get couldVote(): boolean {
    return committedArbiter(this.#cib) !== undefined && this.#reachable?.yes !== false;
  }

  get status(): ArbiterStatus | undefined {
    const register = committedArbiter(this.#cib);
    const isNamed = this.#config.wanted?.arbiter !== undefined;
    if (register === undefined && !isNamed) return undefined;
    const votes = register !== undefined;
    const reachable = this.#reachable;
    const held = this.#registerContent;
    const isOurs = votes && held?.register === register && held.claim !== SET_UP;
    const texts = [
      votes ? "the arbiter has a vote" : "the arbiter has no vote now",
      isNamed
        ? (reachable?.text ?? "this node has not contacted it yet")
        : "this node's configuration does not name it",
    ];
    return {
      votes,
      ...(reachable === undefined ? {} : { reachable: reachable.yes, checkedMs: reachable.checkedMs }),
      ...(isOurs ? { given: { members: held.members, primaryNumber: held.number } } : {}),
      ...(this.#request === undefined ? {} : { isChecking: true }),
      text: texts.join("; "),
    };
  }

  deadlineMs(): number | undefined {
    return this.#pending === undefined ? this.#nextMs : undefined;
  }

  step(input: ArbiterMonitorInput, nowMs: number): ArbiterMonitorEffect[] {
    this.#effects = [];

    switch (input.type) {
      case "tick":
        if (this.#pending === undefined && this.#nextMs !== undefined && this.#nextMs <= nowMs) this.#check(nowMs);
        break;
      case "check-arbiter":
        if (this.#config.wanted?.arbiter !== undefined) this.#request = "due";
        break;
      case "standing":
        this.#setQuorumState(input.standing, nowMs);
        break;
      case "cib":
        this.#setCib(input.cib, nowMs);
        break;
      case "wall-clock":
        this.#compareWanted(nowMs);
        break;
      case "plugin-outcome":
        this.#outcome(input.id, input.outcome, nowMs);
        break;
      case "answer":
        this.#onResponse(input.requestId, input.outcome, nowMs);
        break;
    }

    if (this.#request === "due" && this.#pending === undefined) this.#check(nowMs);
    return this.#effects;
  }

  /** The node list can change at run time, and the arbiter's vote must be revoked first. */
  #compareWanted(nowMs: number): void {
    const wanted = wantedText(this.#config);
    if (wanted !== this.#wanted) this.#soon(SETTLE_MS, nowMs);
    this.#wanted = wanted;
  }

  #setQuorumState(quorumState: QuorumState, nowMs: number): void {
    this.#quorumState = quorumState;
    if (quorumState.established) this.#soon(SETTLE_MS, nowMs);
  }

  #setCib(cib: Element, nowMs: number): void {
    const before = this.#cib;
    this.#cib = cib;
    const same = committedArbiter(before) === committedArbiter(cib) && committedVoters(before) === committedVoters(cib);
    if (!same) this.#soon(SETTLE_MS, nowMs);
    // After a change of the mode, a pair has no failover until the vote is granted.
    if (recordedRules(before)?.mode === "changing") this.#soon(0, nowMs);
  }

  #soon(delayMs: number, nowMs: number): void {
    if (this.#config.wanted === undefined) return;
    this.#nextMs = Math.min(this.#nextMs ?? Number.POSITIVE_INFINITY, nowMs + delayMs);
  }

  #check(nowMs: number): void {
    this.#nextMs = nowMs + CHECK_INTERVAL_MS;
    // Revoke the vote before calling the arbiter, so that an arbiter which is gone can be given up.
    const obstacle = this.#obstacle;
    if (obstacle !== undefined) this.#revokeVote(obstacle);
    if (this.#pending !== undefined) return;

    if (this.#config.wanted?.arbiter === undefined) {
      this.#nextMs = undefined;
      this.#request = undefined;
      this.#reachable = undefined;
      return;
    }
    if (this.#request === "due") this.#request = "running";
    this.#pending = { kind: "look", id: this.#call({ verb: "read" }) };
  }

  #call(call: ArbiterCall): string {
    this.#count += 1;
    const id = `watch.${this.#count}`;
    this.#effects.push({ type: "plugin-call", kind: "arbiter", call: { ...call, id, timeoutMs: CALL_TIMEOUT_MS } });
    return id;
  }

  #outcome(id: string, outcome: ArbiterOutcome, nowMs: number): void {
    const pending = this.#pending;
    if (pending?.id !== id || pending.kind === "write") return;
    this.#pending = undefined;
    if (this.#request === "running") this.#request = undefined;

    if (outcome.outcome === "error" || outcome.outcome === "timeout") {
      this.#setReachable(false, outcome.reason, nowMs);
      this.#nextMs = nowMs + RETRY_MS;
    } else if (pending.kind === "set-up") {
      if (outcome.outcome === "replaced") this.#testPrecondition(pending.setUp);
      else this.#nextMs = nowMs + RETRY_MS;
    } else if (pending.kind === "prove") {
      if (outcome.outcome === "conflict") this.#grantVote(pending.setUp.register);
      else this.#reportUnsafe(nowMs);
    } else if (outcome.outcome === "read" || outcome.outcome === "absent") {
      this.#setReachable(true, "", nowMs);
      this.#evaluate(outcome.outcome === "read" ? outcome : undefined, nowMs);
    }
  }

  #setReachable(yes: boolean, reason: string, checkedMs: number): void {
    const before = this.#reachable;
    this.#reachable = {
      yes,
      checkedMs,
      text: yes ? "it is reachable from this node" : `it is unavailable from this node: ${reason}`,
    };
    if (before?.yes === yes || (before === undefined && yes)) return;
    const text = yes
      ? "The arbiter is reachable from this node again."
      : `The arbiter is unavailable from this node: ${reason} Meanwhile, this node has no quorum in an even split. Check the arbiter and the network path to it.`;
    this.#emit(yes ? "arbiter-reachable" : "arbiter-unreachable", text, yes ? "info" : "warning");
  }

  // --- coordinator: granting and revoking the vote ---

  /** True on the coordinator of a primary view that has a majority without the arbiter. */
  get #mayDecide(): boolean {
    const quorumState = this.#quorumState;
    const cib = this.#cib;
    const { self, wanted } = this.#config;
    if (quorumState?.established !== true || !quorumState.primary || quorumState.coordinator !== self) return false;
    const votes = committedVoters(cib);
    const members = quorumState.view.members.map(({ id }) => id);
    return votes !== undefined && hasMajority(votes, members, wanted?.expectedVotes(cib));
  }

  /** Why the arbiter cannot have a vote now, if so. */
  get #obstacle(): string | undefined {
    const { wanted } = this.#config;
    const votes = committedVoters(this.#cib);
    const members = this.#quorumState?.view.members.map(({ id }) => id) ?? [];
    if (wanted === undefined || votes === undefined || nextStep(this.#cib, wanted, members) !== undefined)
      return "the votes or the quorum mode are about to change";

    const { mode } = recordedRules(this.#cib) ?? wanted;
    if (mode !== "arbiter") return `the quorum mode is ${mode}`;

    const all = Math.max(totalVotes(votes), wanted.expectedVotes(this.#cib) ?? 0);
    return all % 2 === 0 ? undefined : `the number of votes (${all}) is odd, so there can be no tie`;
  }

  /**
   * Acts on a reading of the register, if this node may decide. An arbiter with a vote loses it if there is an
   * obstacle, if the register is not the committed one, or if it names a later primary view than the present one. An
   * arbiter without a vote gets a fresh register, unless there is an obstacle.
   */
  #evaluate(read: { readonly text: string; readonly tag: string } | undefined, nowMs: number): void {
    this.#registerContent = read === undefined ? undefined : parseLineage(read.text);
    if (!this.#mayDecide) return;
    const register = committedArbiter(this.#cib);
    const obstacle = this.#obstacle;
    if (register !== undefined) {
      if (obstacle !== undefined) this.#revokeVote(obstacle);
      else if (this.#registerContent?.register !== register)
        this.#revokeVote("its register has lost its state, or was replaced");
      else if (this.#registerContent.number > (this.#quorumState?.primaryNumber ?? 0))
        this.#revokeVote(
          "its register is ahead of the cluster: a vote was granted but not used, or this cluster was restored from a backup",
        );
    } else if (obstacle === undefined) this.#setUp(read, nowMs);
    else this.#emitOnce("arbiter-idle", `The arbiter that is configured has no vote: ${obstacle}.`, "info");
  }

  #setUp(read: { readonly text: string; readonly tag: string } | undefined, nowMs: number): void {
    const { runId, wanted } = this.#config;
    const quorumState = this.#quorumState;
    if (wanted?.arbiter === undefined || quorumState === undefined) return;

    const { cluster } = wanted.arbiter;
    if (read !== undefined && this.#registerContent?.cluster !== cluster) {
      this.#nextMs = nowMs + CHECK_INTERVAL_MS;
      const whose =
        this.#registerContent === undefined ? "something else" : `the cluster ${this.#registerContent.cluster}`;
      const text = `The arbiter's register belongs to ${whose}, so it is left alone and the arbiter gets no vote. Give this cluster a register of its own.`;
      this.#emitOnce("arbiter-foreign", text, "error");
      return;
    }

    this.#count += 1;
    const register = `${cluster}-${quorumState.primaryNumber}-${runId.slice(0, 8)}-${this.#count}`;
    const members = quorumState.view.members.map(({ id }) => id);
    const { primaryNumber: number } = quorumState;
    const text = formatLineage({ cluster, register, number, members, base: number, claim: SET_UP });

    const expected = read === undefined ? {} : { expectedTag: read.tag };
    const setUp = { register, replacement: { verb: "replace", ...expected, text } } as const;
    this.#pending = { kind: "set-up", id: this.#call(setUp.replacement), setUp };
  }

  /** Repeats the replacement, which must now conflict: some servers ignore preconditions. */
  #testPrecondition(setUp: SetUp): void {
    this.#pending = { kind: "prove", id: this.#call(setUp.replacement), setUp };
  }

  #reportUnsafe(nowMs: number): void {
    this.#nextMs = nowMs + CHECK_INTERVAL_MS;
    const text =
      'The arbiter\'s register ignores the precondition of a write, so both sides of a network partition could get its vote (split brain). It gets none. Use a server that obeys If-Match and If-None-Match for PUT, such as "systole arbiter".';
    this.#emitOnce("arbiter-unfit", text, "error");
  }

  #grantVote(register: string): void {
    // The conditions may have changed during the calls.
    if (!this.#mayDecide || this.#obstacle !== undefined || committedArbiter(this.#cib) !== undefined) return;
    const text = "the arbiter has a vote from now on: it breaks the tie in an even split";
    this.#write(register, "give the arbiter a vote", event("arbiter-votes", text, "info"));
  }

  #revokeVote(why: string): void {
    if (!this.#mayDecide || committedArbiter(this.#cib) === undefined) return;
    const text = `the arbiter has no vote from now on, because ${why}: it does not break the tie in an even split`;
    this.#write(undefined, "take the arbiter's vote", event("arbiter-votes-no-more", text, "warning"));
  }

  #write(register: string | undefined, why: string, onCommit: UntimedEvent): void {
    const edit = arbiterEdit(this.#cib, register);
    if (edit === undefined) return;
    this.#count += 1;
    const { runId, self, nodes } = this.#config;
    const id = `${runId}:arbiter:${this.#count}`;
    const who = `coordinator ${nodeName(nodes, self)}`;
    this.#pending = { kind: "write", id, event: onCommit };
    this.#effects.push({ type: "change", request: { id, edits: [edit], base: versionOf(this.#cib), who, why } });
  }

  #onResponse(requestId: string, outcome: ChangeOutcome, nowMs: number): void {
    const pending = this.#pending;
    if (pending?.kind !== "write" || pending.id !== requestId) return;
    this.#pending = undefined;
    if (outcome.outcome === "done") this.#effects.push({ type: "event", event: pending.event });
    this.#soon(RETRY_MS, nowMs);
  }

  #emitOnce(code: EventCode, text: string, severity: UntimedEvent["severity"]): void {
    if (text !== this.#lastReported) this.#emit(code, text, severity);
    this.#lastReported = text;
  }

  #emit(code: EventCode, text: string, severity: UntimedEvent["severity"]): void {
    this.#effects.push({ type: "event", event: event(code, text, severity) });
  }
}

/** The `claim` of a register that has not granted its vote yet. */
const SET_UP = "set-up";

function event(code: EventCode, text: string, severity: UntimedEvent["severity"]): UntimedEvent {
  return { kind: "standing", code, text, severity };
}

function wantedText({ wanted }: ArbiterMonitorConfig): string {
  return wanted === undefined ? "" : `${wanted.mode} ${formatVoters(wanted.votes)}`;
}
