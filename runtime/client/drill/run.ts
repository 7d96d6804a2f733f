// Carries a drill out: moves the service from its node (its home) to each standby in turn, checks it there, and moves
// it back. Each step is one move with an expiring constraint, which the cluster completes by itself, so a caller that
// dies leaves nothing stopped.
//
// A standby is proven if the service has run there, and has answered its checks as it did before the drill (checks.ts).
// The gap is the longest time without such an answer. The error code `held` means that the cluster has not carried a
// move out. See docs/internals/drill.md.

import { checkText } from "../../advice/forecast/readiness-evidence.ts";
import { isBannedByFailure } from "../../advice/standbys/evidence.ts";
import { statusOfReport } from "../../advice/status/status-of-report.ts";
import { childNamed, type Element, sameElement } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { configSection } from "../../model/cib/sections.ts";
import { deleteConstraint, plan as editPlan } from "../../model/edits/plan.ts";
import { listed } from "../../model/values/wording.ts";
import { hasCode, refused, SystoleError } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { Applied, Progress } from "../change/types.ts";
import { renewChecks } from "../diagnostics/renewal.ts";
import { queryReport, type Session } from "../session.ts";
import { Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { watch } from "../watch.ts";
import { type Baseline, type Deviation, deviation, measureGap } from "./checks.ts";
import { recordDrill } from "./results.ts";
import {
  absenceFrom,
  failuresSince,
  goalOn,
  moveTo,
  nodeOf,
  placementObstacle,
  requireCalm,
  requireUnmoved,
  type Service,
  standbyObstacle,
  unrest,
} from "./service.ts";
import type { DrillPlan, DrillResult, DrillRunOptions, DrillStep } from "./types.ts";

/**
 * The wait for a node to become fit. A former primary needs some monitor intervals to count as a replica. Attempts are
 * throttled, because each asks the agents.
 */
const CATCH_UP = { timeoutMs: 60_000, throttleMs: 1_000 };

interface PreparedDrill {
  readonly session: Session;
  readonly before: Snapshot;
  readonly service: Service;
  readonly baseline: Baseline;
  readonly plan: DrillPlan;
  readonly checkTimeoutMs: number;
}

export function stepText({ node, outcome, cause, ...check }: DrillStep): string {
  if (outcome !== "proven") return `${node}: ${outcome}. ${cause ?? ""}`.trim();
  return `${node}: proven, ${check.gapMs === undefined ? "" : "gap "}${checkText(check)}.`;
}

/** The text of a SystoleError. Any other error is a bug, and is rethrown. */
function causeOf(error: unknown): string {
  if (!(error instanceof SystoleError)) throw error;

  // Prefer the bare problem: the details of a failed wait advise how to enforce the move, which does not suit a drill.
  const { problem } = error.data;
  return typeof problem === "string" ? problem : [error.message, ...error.details].join("\n").trim();
}

export class Run {
  readonly #drill: PreparedDrill;
  readonly #options: DrillRunOptions;
  readonly #steps = new Map<string, DrillStep>();
  readonly #problems: string[] = [];
  /** The constraint of the last move. While it is unchanged, nobody else has moved the service. */
  #constraint: Element | undefined;
  /** Where the drill is to leave the service. */
  #destination: string;
  #waitingText = "";

  constructor(drill: PreparedDrill, options: DrillRunOptions) {
    this.#drill = drill;
    this.#options = options;
    this.#destination = drill.service.home;
  }

  async perform(): Promise<DrillResult> {
    const { service, plan } = this.#drill;
    await this.#attempt("The drill has ended early", () => this.#visitStandbys());

    if (this.#constraint !== undefined) {
      await this.#attempt(`The return to ${service.home} is not complete`, () => this.#return());
      await this.#attempt(`The service may be down on ${service.home}`, () => this.#leaveFailedHome());
      await this.#attempt("The move stays until it expires", () => this.#release());
      await this.#attempt("The service has not settled", () => this.#awaitRest());
      await this.#attempt("The result was not recorded", () => this.#record());
    }

    const node = nodeOf(await this.#observe(), service.id);
    const proven = this.#nodesWith("proven").filter((name) => name !== service.home);
    const hasFailed = this.#nodesWith("failed").length + this.#problems.length > 0;
    const isConclusive = this.#nodesWith("inconclusive").length === 0;
    const proof = proven.length === 0 ? "No standby was proven." : `Failover is proven on ${listed(proven)}.`;
    const verdict = isConclusive ? proof : "The drill is inconclusive.";
    const place = node === undefined ? 'is not active on one node: see "systole status"' : `is on ${node}`;
    return {
      isProven: proven.length > 0 && !hasFailed && isConclusive,
      steps: [...plan.skipped.filter((step) => !this.#steps.has(step.node)), ...this.#steps.values()],
      problems: this.#problems,
      summary: `${hasFailed ? "The drill has failed." : verdict} "${service.id}" ${place}.`,
    };
  }

  /** Runs a phase. After the first move, an error is recorded as a problem, so that the later phases still run. */
  async #attempt(label: string, work: () => Promise<unknown>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (this.#constraint === undefined || hasCode(error, "connection-lost", "ssh-failed")) throw error;
      this.#problems.push(`${label}: ${causeOf(error)}`);
    }
  }

  async #visitStandbys(): Promise<void> {
    for (const { node } of this.#drill.plan.standbys) {
      const [last] = this.#nodesWith("failed", "inconclusive");
      const cause = `The drill ends with the result of ${last}.`;
      this.#report(last === undefined ? await this.#visit(node) : { node, outcome: "skipped", cause });
    }
  }

  async #return(): Promise<void> {
    const { id, home } = this.#drill.service;
    const hasLeft = nodeOf(await this.#observe(), id) !== home;

    const step = await this.#visit(home);
    if (step.outcome === "skipped") throw refused("held", step.cause ?? "");

    // The return proves the home node only if the service really came from elsewhere, and no step has gone wrong.
    const isTakeover = hasLeft && this.#nodesWith("failed", "inconclusive").length === 0;
    this.#report(step.outcome === "proven" && !isTakeover ? { node: home, outcome: "returned" } : step);
  }

  /**
   * If the service has failed at home, moves it to the last proven standby. The cluster would keep restarting it at
   * home, and never demotes a healthy primary for that reason.
   */
  async #leaveFailedHome(): Promise<void> {
    const { id, home } = this.#drill.service;
    const now = await this.#observe();
    const refuge = this.#nodesWith("proven").at(-1);
    if (!this.#hasFailed(home) || refuge === undefined || (nodeOf(now, id) ?? home) !== home) return;

    this.#destination = refuge;
    const step = await this.#visit(refuge);
    if (step.outcome !== "proven") throw refused("held", step.cause ?? "");
  }

  /**
   * Moves the service to a node, and checks it there. The outcome is:
   * - `skipped` if an obstacle or a veto has prevented the move;
   * - `failed` if the cluster has failed the move, or the service does not answer as before;
   * - `inconclusive` if the check could not run, or the move was disturbed from elsewhere;
   * - `proven` otherwise.
   */
  async #visit(node: string): Promise<DrillStep> {
    const { session, service, baseline, checkTimeoutMs } = this.#drill;
    const checker = this.#checkerOf(node, await this.#observe());
    const check = async (): Promise<Deviation | undefined> =>
      checker === undefined
        ? { outcome: "inconclusive", cause: "No other node gets the service's answers." }
        : deviation(session, checker, baseline.expected);
    const isChecked = baseline.expected.length > 0;

    const problem = isChecked && node !== this.#destination ? await check() : undefined;
    if (problem?.outcome === "inconclusive") return { node, ...problem };
    if (problem) throw refused("check-failed", `The check fails before the move to ${node}. ${problem.cause}`);

    const applied = await this.#move(node);
    if (typeof applied === "string") return { node, outcome: "skipped", cause: applied };

    try {
      const arrive = () => this.#awaitArrival(applied, node);
      const result = isChecked ? await measureGap(check, arrive, checkTimeoutMs) : await arrive().then(() => undefined);

      // Verify that the service is on this node: the answers may have come from another node.
      const absence = absenceFrom(await this.#observe(), service, node);
      if (absence !== undefined) throw refused("held", absence);

      const isConnectOnly =
        result?.outcome === "proven" && baseline.expected.every(({ check }) => check.protocol === "tcp");
      return { node, outcome: "proven", ...result, ...(isConnectOnly && { isConnectOnly }) };
    } catch (error) {
      if (hasCode(error, "connection-lost", "ssh-failed")) throw error;

      const { cib } = await this.#observe();

      // Blame the node only if the cluster has failed the move, nobody else has moved the service, and no other node
      // has failed.
      const isAtFault = hasCode(error, "held") && this.#hasOwnConstraint(cib) && this.#nodesWith("failed").length === 0;
      return { node, outcome: isAtFault ? "failed" : "inconclusive", cause: causeOf(error) };
    }
  }

  /**
   * The member that runs the checks: if possible neither source nor target, so that it sees the move as a client does.
   */
  #checkerOf(target: string, now: Snapshot) {
    const { service, baseline } = this.#drill;
    const online = now.status.nodes.filter(({ state }) => state === "online").map(({ name }) => name);
    const checkers = baseline.checkers.filter(({ name }) => name !== target && online.includes(name));
    return checkers.find(({ name }) => name !== nodeOf(now, service.id)) ?? checkers[0];
  }

  /** Commits the move to a node. Resolves with the text of an obstacle or veto instead, if that outlasts the wait. */
  async #move(node: string): Promise<Applied | string> {
    const { session, service } = this.#drill;
    const { reason, onProgress } = this.#options;
    const change = new Change(session, {
      edit: (cib) => this.#edit(snapshotOf(cib), node),
      goal: () => ({ ...goalOn(service, node), otherwise: "" }),
    });

    let obstacle = "";
    for await (const _ of watch(session, CATCH_UP)) {
      try {
        const applied = await change.apply(given({ reason, onProgress }));
        this.#constraint = this.#constraintIn(applied.after);
        onProgress?.({ kind: "step", text: `Moving "${service.id}" to ${node}.` });
        return applied;
      } catch (error) {
        if (!hasCode(error, "still-working", "vetoed", "veto-unknown")) throw error;
        obstacle = error.message;
        this.#reportWait(`Waiting until ${node} can take over: ${obstacle}`);
      }
    }
    return obstacle;
  }

  /**
   * The edit of a move, after its checks. An abort, a patch, an unclean node or an unfit standby prevents a move to a
   * standby, but not the return: only the scheduler's placement can prevent that. `still-working` makes `#move` try
   * again.
   *
   * The coordinator refuses a change after another operator's change, so of two concurrent drills only one passes these
   * checks.
   */
  #edit(now: Snapshot, node: string) {
    const { service } = this.#drill;
    const isFirst = this.#constraint === undefined;
    if (isFirst) requireUnmoved(now, service);
    if (isFirst ? nodeOf(now, service.id) !== service.home : !this.#hasOwnConstraint(now.cib))
      throw refused("stale", `"${service.id}" was moved or cleared meanwhile, so the drill leaves it alone.`);

    const isReturn = node === this.#destination;
    if (!isReturn && this.#options.signal?.aborted) throw new SystoleError("interrupted", "It was interrupted.");
    if (!isReturn) requireCalm(now);

    const obstacle = (isReturn ? placementObstacle : standbyObstacle)(now, service, node);
    const isFinal = isBannedByFailure(now.status, service.primitives, node);
    if (obstacle !== undefined) throw refused(isFinal ? "held" : "still-working", obstacle);
    return moveTo(service, node);
  }

  /**
   * Waits for a move to complete. A failure ends the wait at once, except on the return and in a switchover: in the
   * middle of a switchover, there is no primary that could veto the return.
   */
  async #awaitArrival(applied: Applied, node: string): Promise<void> {
    const { service } = this.#drill;
    const isReturn = node === this.#destination;
    const failure = new AbortController();
    const onProgress = (progress: Progress): void => {
      this.#options.onProgress?.(progress);
      if (progress.kind === "incident" && !isReturn && !service.moving.some(({ promoted }) => promoted))
        failure.abort(refused("held", progress.text));
    };

    try {
      await applied.settled({ onProgress, signal: failure.signal });
    } catch (error) {
      failure.signal.throwIfAborted();
      if (!isReturn || !hasCode(error, "held")) throw error;
    }

    // The return needs a second wait: `settled` ends at another node's failure, and ignores the resources that were on
    // their way home already.
    if (!isReturn) return;
    await this.#awaitNone((now) => (this.#hasFailed(node) ? undefined : absenceFrom(now, service, node)));
  }

  /** Deletes the drill's constraint, unless the service has to stay away from its home. */
  async #release(): Promise<void> {
    const { id, home } = this.#drill.service;
    if (this.#destination !== home)
      throw refused("held", `It keeps the service off ${home}. After the repair: systole resource clear ${id}`);

    const edit = (cib: Element) => {
      const edits = this.#constraint && this.#hasOwnConstraint(cib) ? [deleteConstraint(this.#constraint)] : [];
      return editPlan(edits, `The drill of "${id}" has ended.`);
    };
    await new Change(this.#drill.session, { edit }).apply();
  }

  async #record(): Promise<void> {
    const { session, before, service } = this.#drill;
    await this.#attempt("The files were not listed again", () => renewChecks(session));
    await this.#observe();
    await recordDrill(session, service, before, [...this.#steps.values()]).apply();
  }

  /** Waits until the service has settled, and its former primaries are healthy replicas again. */
  #awaitRest(): Promise<void> {
    return this.#awaitNone((now) => unrest(now, this.#drill.service, this.#nodesWith("proven")));
  }

  async #awaitNone(obstacleIn: (now: Snapshot) => string | undefined): Promise<void> {
    let text: string | undefined;
    for await (const _ of watch(this.#drill.session, CATCH_UP)) {
      text = obstacleIn(await this.#observe());
      if (text === undefined) return;
      this.#reportWait(`Waiting: ${text}`);
    }
    throw refused("held", text ?? "");
  }

  /** Takes a snapshot, and blames each failure in it on its node, even if that was proven before. */
  async #observe(): Promise<Snapshot> {
    const { session, before, service } = this.#drill;
    const report = await queryReport(session);
    const now = new Snapshot(report.cib, statusOfReport(report));
    for (const failure of failuresSince(before, now, service)) this.#report({ ...failure, outcome: "failed" });
    return now;
  }

  #constraintIn(cib: Element): Element | undefined {
    return childNamed(configSection(cib, "constraints"), "rsc_location", `cli-prefer-${this.#drill.service.id}`);
  }

  /** Whether the drill's last constraint is still in place, unchanged. */
  #hasOwnConstraint(cib: Element): boolean {
    const present = this.#constraintIn(cib);
    return present !== undefined && this.#constraint !== undefined && sameElement(present, this.#constraint);
  }

  #reportWait(text: string): void {
    if (text !== this.#waitingText) this.#options.onProgress?.({ kind: "waiting", text });
    this.#waitingText = text;
  }

  /** Records the result of a node. A failure is final: no later result replaces it. */
  #report(step: DrillStep): void {
    if (this.#hasFailed(step.node)) return;

    this.#steps.set(step.node, step);
    this.#options.onProgress?.({ kind: "step", text: stepText(step) });
  }

  #hasFailed(node: string): boolean {
    return this.#steps.get(node)?.outcome === "failed";
  }

  #nodesWith(...wanted: DrillStep["outcome"][]): string[] {
    return [...this.#steps.values()].filter(({ outcome }) => wanted.includes(outcome)).map(({ node }) => node);
  }
}
