// The steps of one node's turn to be patched: queue, drain, run the command, and return to service. Each step verifies
// first that this run still has the turn.
//
// Only one node has the turn at a time. The record, a cluster property, names that node and the waiting ones
// (record.ts). To drain a node is to put it in standby. A failure halts the patching: the node keeps the turn, so no
// other node begins. See docs/internals/patching.md.

import assert from "node:assert/strict";
import { problem } from "../../advice/table.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { onlineEdits, standbyEdits } from "../../model/edits/cluster.ts";
import { oneLine } from "../../model/one-line.ts";
import { haltText, type PatchRecord, type PatchTurn, patchFailure } from "../../model/records/patch-turn.ts";
import { sentence } from "../../model/status/format.ts";
import { containerBootId } from "../../os/boot-id.ts";
import { errorText, hasCode, orThrow, refused, SystoleError } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { Applied } from "../change/types.ts";
import { isVeto } from "../change/veto.ts";
import { renewChecks } from "../diagnostics/renewal.ts";
import { drainNode } from "../nodes/nodes.ts";
import { cleanupResources } from "../resources/control.ts";
import { temporary } from "../resources/rolling-steps.ts";
import { queryCib, type Session } from "../session.ts";
import { failureText } from "../wait/failures.ts";
import { snapshotOf } from "../wait/snapshot.ts";
import type { Attempt, Link } from "./link.ts";
import {
  configurationObstacle,
  drainedObstacle,
  drainFailures,
  drainObstacle,
  loadsOf,
  preflightObstacle,
  promotableOn,
  quorumObstacle,
  RETRY,
  returnObstacle,
  type State,
  workObstacle,
} from "./obstacles.ts";
import { activeTurn, predecessorOf, withoutRun, withTurn, withUpdate, withWaiter } from "./queue.ts";
import { readRecord, writeRecord } from "./record.ts";

/**
 * The limit for each phase: longer than the stop of a node may take (shutdown-escalation), or a usual upgrade or boot.
 */
export const PHASE_MS = 30 * 60_000;
/** For the writes that end a run: enough for a restart of the node, or a new coordinator. */
export const WRITE_TIMEOUT_MS = 30_000;
/** How long a final obstacle is tolerated. After a boot or the stop of a service, a check can fail for some seconds. */
const GRACE_MS = 12_000;
const RECHECK_MS = 5_000;
/** How long the returned node must look healthy. A node delays the report of a failed monitor by up to a second. */
const HEALTHY_MS = 2_000;
/** How long moved services are watched. A service that an update has broken often starts, and exits moments later. */
const PROBATION_MS = 5_000;
const MAX_HALT_CHARACTERS = 600;

/** What a run has asked for in the record. */
type Claim = "queue" | "turn";

export class Turn {
  readonly id: string;
  readonly node: string;
  readonly #link: Link;
  #claim: Claim | undefined;

  constructor(link: Link, { id, node }: Pick<PatchTurn, "id" | "node">) {
    this.id = id;
    this.node = node;
    this.#link = link;
  }

  /** Undefined if this run has written nothing. A write with an unknown outcome counts. */
  get claim(): Claim | undefined {
    return this.#claim;
  }

  /**
   * Writes the record, and notes the claim first, so that a write with an unknown outcome is withdrawn later. A refusal
   * restores the earlier claim.
   */
  async #write(claim: Claim, ...write: Parameters<typeof writeRecord>): Promise<void> {
    const before = this.#claim;
    this.#claim = before === "turn" ? before : claim;
    try {
      await writeRecord(...write);
    } catch (error) {
      if (hasCode(error, "not-allowed") || hasCode(error, "stale")) this.#claim = before;
      throw error;
    }
  }

  /** Waits in the queue, takes the turn, and puts the node in standby. */
  async take(timeoutMs: number): Promise<Applied> {
    const { id, node } = this;
    const startedMs = performance.now();
    let readySinceMs: number | undefined;
    let drain: Applied | undefined;

    // Renew the nodes' checks, because a file may have been broken or repaired since the last ones.
    await this.#link.until({ timeoutMs, signal: this.#link.options.signal }, (_, session) =>
      renewChecks(session).then(() => undefined),
    );

    await this.#link.until({ timeoutMs, signal: this.#link.options.signal }, async (state, session) => {
      const { cib } = state.now;
      const record = readRecord(cib);
      if (record.turn?.halt !== undefined) throw refused("patch-halted", haltText(record.turn.node, record.turn.halt));

      // After a write with an unknown outcome, this run may have the turn already.
      if (record.turn?.id !== id) {
        if (record.turn !== undefined) readySinceMs = undefined;
        const obstacle = await queueObstacle(state, record, () =>
          this.#write("queue", session, cib, withWaiter(record, node), `${node} waits for its turn to be patched.`),
        );
        if (obstacle !== undefined) return obstacle;

        const nowMs = performance.now();
        readySinceMs ??= nowMs;
        const waiter = { node, waitedMs: nowMs - startedMs, readyMs: nowMs - readySinceMs };
        const predecessor = predecessorOf(record, waiter, loadsOf(state.now));
        if (predecessor !== undefined)
          return temporary(problem("turn-awaited", `${predecessor} runs less, so it may go first.`));

        const { veto } = await drainNode(session).preview();
        if (veto !== undefined) throw veto;
        await this.#write(
          "turn",
          session,
          cib,
          withTurn(record, this.#beginning(state)),
          `${node} has the turn to be patched.`,
        );
      }

      drain = await this.#enterStandby(session);
      return undefined;
    });

    assert(drain !== undefined);
    return drain;
  }

  #beginning(state: State): PatchTurn {
    const { id, node } = this;
    const wasStandby = orThrow(standbyEdits(state.now.cib, node)).edits.length === 0;
    const origin = { bootId: containerBootId(), wasStandby, promotable: promotableOn(state) };
    return { id, node, phase: "draining", dueEpochMs: Date.now() + PHASE_MS, ...origin };
  }

  /** Puts the node in standby. After a veto it gives up the turn, because another node may be able to go first. */
  async #enterStandby(session: Session): Promise<Applied> {
    try {
      return await drainNode(session).apply({ reason: "systole patch" });
    } catch (error) {
      if (error instanceof SystoleError && isVeto(error)) await this.leave();
      throw error;
    }
  }

  /** Waits until the services have moved, and then watches them for PROBATION_MS. Throws if one of them fails. */
  async drain(drain: Applied): Promise<void> {
    const { signal, onProgress } = this.#link.options;
    onProgress?.({ kind: "step", text: `${this.node} has the turn. Draining it.` });
    await drain.settled({ timeoutMs: PHASE_MS, ...given({ signal, onProgress }) });

    const before = snapshotOf(drain.before);
    const requireNoFailure = ({ now }: State): undefined => {
      const [failure] = drainFailures(before, now, this.node);
      if (failure !== undefined) throw refused("held", `Failed: ${failureText(failure)}`);
    };
    await this.#step(requireNoFailure, loadsOf(before).get(this.node) === 0 ? 0 : PROBATION_MS);
  }

  /** Begins a phase once the cluster is seen to do without the node. */
  async beginSpared(phase: "running" | "rebooting", drain: Applied): Promise<void> {
    const before = snapshotOf(drain.before);
    await this.#step((state, session) => drainedObstacle(state, before) ?? this.#begin(phase, state, session));
  }

  /** Returns the node to service, and passes the turn on. Resolves with whether the node stays in standby. */
  async finish(): Promise<boolean> {
    const { node } = this;
    this.#link.options.onProgress?.({ kind: "step", text: `Checking ${node}, and returning it to service.` });
    await this.#step((state, session) => this.#begin("returning", state, session));

    // Probe the node, because a package's scripts may have started a service. The cluster stops what the probes find.
    const probe = (session: Session) => cleanupResources(session, { node }).then(() => undefined);
    await this.#step((state, session) => workObstacle(state) ?? probe(session));

    // Some agents report such a service as a failed probe. Once it is stopped, a second cleanup clears that failure.
    const hasFailedProbe = ({ now }: State): boolean =>
      now.status.failedOperations.some((failure) => now.isOn(failure, node) && failure.operation === "probe");
    await this.#step((state, session) => workObstacle(state) ?? (hasFailedProbe(state) ? probe(session) : undefined));
    await this.#awaitPreflights();

    await this.#step((_, session) => this.#restoreStandby(session));
    let isStandby = false;
    await this.#step((state) => {
      const { promotable, wasStandby } = this.#requireTurn(state.now.cib);
      isStandby = wasStandby;
      return returnObstacle(state, promotable);
    }, HEALTHY_MS);

    await this.leave();
    return isStandby;
  }

  /**
   * Waits until the node passes its preflight checks. The results from before the command are outdated, so the first
   * attempt only renews them.
   */
  async #awaitPreflights(): Promise<void> {
    let renewedMs: number | undefined;
    await this.#step(async (state, session) => {
      const work = workObstacle(state);
      if (work !== undefined) return work;

      const obstacle = renewedMs === undefined ? RETRY : preflightObstacle(state);
      if (obstacle !== undefined && performance.now() >= (renewedMs ?? -Infinity) + RECHECK_MS) {
        await renewChecks(session);
        renewedMs = performance.now();
      }
      return obstacle;
    });
  }

  /** Undoes the drain, if this run has the turn. */
  async undrain(): Promise<void> {
    await this.#link.until({ timeoutMs: WRITE_TIMEOUT_MS }, ({ now }, session) =>
      activeTurn(readRecord(now.cib), this.id) === undefined ? undefined : this.#restoreStandby(session),
    );
  }

  async #restoreStandby(session: Session): Promise<undefined> {
    if (this.#requireTurn((await queryCib(session)).cib).wasStandby) return;
    const change = new Change(session, { edit: (cib) => onlineEdits(cib, this.#requireTurn(cib).node) });
    await change.apply({ reason: "systole patch" });
  }

  /** Leaves the queue, or passes the turn on. */
  leave(): Promise<void> {
    return this.#end((record) => withoutRun(record, this), `${this.node} has left the queue for patching.`);
  }

  /** Records the failure, which stops the other nodes and alerts. Returns the error for the caller. */
  async halt(cause: unknown): Promise<unknown> {
    if (hasCode(cause, "patch-halted")) return cause;

    const halt = sentence(oneLine(errorText(cause), MAX_HALT_CHARACTERS));
    const details = cause instanceof SystoleError ? [...cause.details] : [];
    try {
      await this.#end((record) => withUpdate(record, this.id, { halt }), `Patching has halted on ${this.node}.`);
    } catch (error) {
      details.push(`The halt could not be recorded, but ${this.node} keeps the turn: ${errorText(error)}`);
    }
    return new SystoleError("patch-failed", haltText(this.node, halt), { details, cause });
  }

  /** Writes the record at the end of a run. It ignores the abort signal, so that it also works after Ctrl-C. */
  #end(next: (record: PatchRecord) => PatchRecord, why: string): Promise<void> {
    return this.#link.until({ timeoutMs: WRITE_TIMEOUT_MS }, async ({ now: { cib } }, session) => {
      await writeRecord(session, cib, next(readRecord(cib)), why);
      return undefined;
    });
  }

  async #begin(phase: PatchTurn["phase"], { now: { cib } }: State, session: Session): Promise<undefined> {
    const record = withUpdate(readRecord(cib), this.id, { phase, dueEpochMs: Date.now() + PHASE_MS });
    await writeRecord(session, cib, record, `Patching ${this.node}: ${phase}.`);
  }

  /** Repeats the attempt until it has met no obstacle for `stableMs`. Throws if this run has lost the turn. */
  #step(attempt: Attempt, stableMs = 0): Promise<void> {
    const options = { timeoutMs: PHASE_MS, graceMs: GRACE_MS, stableMs, signal: this.#link.options.signal };
    return this.#link.until(options, (state, session) => {
      this.#requireTurn(state.now.cib);
      return attempt(state, session);
    });
  }

  #requireTurn(cib: Element): PatchTurn {
    const turn = activeTurn(readRecord(cib), this.id);
    if (turn !== undefined) return turn;

    const text = `The turn of ${this.node} was ended by another command. "systole status" shows whether it is in standby.`;
    throw refused("patch-halted", text);
  }
}

/** Joins the queue, unless waiting cannot help. Returns what the node waits for. */
async function queueObstacle(state: State, record: PatchRecord, joinQueue: () => Promise<void>) {
  const { node, now, report } = state;
  const { turn, waiting } = record;
  if (!report.standing.primary) return quorumObstacle(node);

  const obstacle = turn === undefined ? await drainObstacle(state) : configurationObstacle(state);
  if (obstacle?.isFinal) return obstacle;

  if (!waiting.includes(node)) {
    await joinQueue();
    return RETRY;
  }
  if (turn === undefined) return obstacle;

  const halt = patchFailure(now.cib, report.epochMs);
  return temporary(
    halt === undefined ? problem("turn-awaited", `${turn.node} has the turn.`) : problem("patch-halted", halt),
  );
}
