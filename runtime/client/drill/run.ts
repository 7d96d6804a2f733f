// Carries a drill out. Each step is one expiring move, which the cluster completes by itself: a caller that dies leaves
// nothing stopped.

import { childNamed, type Element, sameElement } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { configSection } from "../../model/cib/sections.ts";
import { deleteConstraint, plan as editPlan } from "../../model/edits/plan.ts";
import { basisOf, proofEdits } from "../../model/records/proofs.ts";
import { listed } from "../../model/values/wording.ts";
import { hasCode, refused, SystoleError } from "../../os/errors.ts";
import { Change } from "../change/change.ts";
import type { Applied, Progress } from "../change/types.ts";
import { queryCib, type Session } from "../session.ts";
import { type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { watch } from "../watch.ts";
import { type Baseline, deviation, measureGap } from "./checks.ts";
import {
  absenceFrom,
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

/** A former primary needs some monitor intervals to count as a replica. Each attempt asks the agents. */
const CATCH_UP = { timeoutMs: 60_000, throttleMs: 1_000 };

interface PreparedDrill {
  readonly session: Session;
  readonly before: Snapshot;
  readonly service: Service;
  readonly baseline: Baseline;
  readonly plan: DrillPlan;
  readonly checkTimeoutMs: number;
}

export function stepText({ node, outcome, gapMs, cause }: DrillStep): string {
  if (outcome !== "proven") return `${node}: ${outcome}. ${cause ?? ""}`.trim();
  return `${node}: proven, ${gapMs === undefined ? "without a check" : `gap ${(gapMs / 1000).toFixed(1)} s`}.`;
}

/** Rethrows a bug. */
function causeOf(error: unknown): string {
  if (!(error instanceof SystoleError)) throw error;

  // The details of a failed wait advise how to enforce the move.
  const { problem } = error.data;
  return typeof problem === "string" ? problem : [error.message, ...error.details].join("\n").trim();
}

export class Run {
  readonly #drill: PreparedDrill;
  readonly #options: DrillRunOptions;
  readonly #steps: DrillStep[] = [];
  readonly #problems: string[] = [];
  /** The constraint of the last move. While it is unchanged, nobody else has moved the service. */
  #constraint: Element | undefined;

  constructor(drill: PreparedDrill, options: DrillRunOptions) {
    this.#drill = drill;
    this.#options = options;
  }

  async perform(): Promise<DrillResult> {
    const { service, plan } = this.#drill;
    await this.#attempt("The drill has ended early", () => this.#visitStandbys());

    if (this.#constraint !== undefined) {
      await this.#attempt(`The return to ${service.home} was refused`, () => this.#return());
      await this.#attempt("The move stays until it expires", () => this.#release());
      await this.#attempt("The result was not recorded", () => this.#record());
      await this.#attempt("The service has not settled", () => this.#awaitRest());
    }

    const node = nodeOf(await this.#snapshot(), service.id);
    const proven = this.#nodesWith("proven").filter((name) => name !== service.home);
    const hasFailed = this.#nodesWith("failed").length + this.#problems.length > 0;
    const verdict = proven.length === 0 ? "No standby was proven." : `Failover is proven on ${listed(proven)}.`;
    const place = node === undefined ? 'is not active on one node: see "systole status"' : `is on ${node}`;
    return {
      isProven: proven.length > 0 && !hasFailed,
      steps: [...plan.skipped, ...this.#steps],
      problems: this.#problems,
      summary: `${hasFailed ? "The drill has failed." : verdict} "${service.id}" ${place}.`,
    };
  }

  /** After the first move, an error must not prevent the steps that follow. */
  async #attempt(label: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
    } catch (error) {
      if (this.#constraint === undefined || hasCode(error, "connection-lost")) throw error;
      this.#problems.push(`${label}: ${causeOf(error)}`);
    }
  }

  async #visitStandbys(): Promise<void> {
    for (const { node } of this.#drill.plan.standbys) {
      const hasFailed = this.#nodesWith("failed").length > 0;
      const cause = "The drill ends at its first failure.";
      this.#report(hasFailed ? { node, outcome: "skipped", cause } : await this.#visit(node));
    }
  }

  async #return(): Promise<void> {
    const { id, home } = this.#drill.service;
    const isTakeover = this.#nodesWith("failed").length === 0 && nodeOf(await this.#snapshot(), id) !== home;

    const step = await this.#visit(home);
    if (step.outcome === "skipped") throw refused("held", step.cause ?? "");
    this.#report(step.outcome === "proven" && !isTakeover ? { node: home, outcome: "returned" } : step);
  }

  async #visit(node: string): Promise<DrillStep> {
    const { session, service, baseline, checkTimeoutMs } = this.#drill;
    const checker = this.#checkerOf(node, await this.#snapshot());
    const check = async () =>
      checker === undefined
        ? "No other node gets the service's answers."
        : deviation(session, checker, baseline.expected);
    const isChecked = baseline.expected.length > 0;

    const problem = isChecked && node !== service.home ? await check() : undefined;
    if (problem !== undefined) throw refused("check-failed", `The check fails before the move to ${node}. ${problem}`);

    const applied = await this.#move(node);
    if (typeof applied === "string") return { node, outcome: "skipped", cause: applied };

    try {
      const arrive = () => this.#awaitArrival(applied, node);
      const result = isChecked ? await measureGap(check, arrive, checkTimeoutMs) : await arrive().then(() => undefined);
      if (result !== undefined && "problem" in result) return { node, outcome: "failed", cause: result.problem };

      // The answers may have come from another node.
      const cause = absenceFrom(await this.#snapshot(), service, node);
      return cause === undefined ? { node, outcome: "proven", ...result } : { node, outcome: "failed", cause };
    } catch (error) {
      if (hasCode(error, "connection-lost")) throw error;
      return { node, outcome: "failed", cause: causeOf(error) };
    }
  }

  /** A third node sees the move as a client does. */
  #checkerOf(target: string, now: Snapshot) {
    const { service, baseline } = this.#drill;
    const online = now.status.nodes.filter(({ state }) => state === "online").map(({ name }) => name);
    const checkers = baseline.checkers.filter(({ name }) => name !== target && online.includes(name));
    return checkers.find(({ name }) => name !== nodeOf(now, service.id)) ?? checkers[0];
  }

  /** Resolves with the obstacle or veto if that lasts. */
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
        if (obstacle === "") onProgress?.({ kind: "waiting", text: `Waiting until ${node} can take over.` });
        obstacle = error.message;
      }
    }
    return obstacle;
  }

  /** The coordinator refuses a change after another operator's, so of two drills only one passes these checks. */
  #edit(now: Snapshot, node: string) {
    const { service } = this.#drill;
    const isFirst = this.#constraint === undefined;
    if (isFirst) requireUnmoved(now, service);
    if (isFirst ? nodeOf(now, service.id) !== service.home : !this.#holds(now.cib))
      throw refused("stale", `"${service.id}" was moved or cleared meanwhile, so the drill leaves it alone.`);

    const isReturn = node === service.home;
    if (!isReturn && this.#options.signal?.aborted) throw new SystoleError("interrupted", "It was interrupted.");
    if (!isReturn) requireCalm(now);

    const obstacle = (isReturn ? placementObstacle : standbyObstacle)(now, service, node);
    if (obstacle !== undefined) throw refused("still-working", obstacle);
    return moveTo(service, node);
  }

  /** Not interruptible: in the middle of a switchover, there is no primary that could veto the return. */
  async #awaitArrival(applied: Applied, node: string): Promise<void> {
    const incidents: string[] = [];
    const onProgress = ({ kind, text }: Progress): void => {
      if (kind === "incident") incidents.push(text);
    };

    await applied.settled({ onProgress });
    if (incidents.length > 0 && this.#nodesWith("failed").length === 0)
      throw refused("held", `The cluster had to recover during the move to ${node}.`, incidents);
  }

  async #release(): Promise<void> {
    const edit = (cib: Element) => {
      const edits = this.#constraint && this.#holds(cib) ? [deleteConstraint(this.#constraint)] : [];
      return editPlan(edits, `The drill of "${this.#drill.service.id}" has ended.`);
    };
    await new Change(this.#drill.session, { edit }).apply();
  }

  /** The proofs rest on the state before the drill, so a change during it ends them too. */
  async #record(): Promise<void> {
    const { session, before, service } = this.#drill;
    const proofs = this.#steps
      .filter(({ outcome }) => outcome === "proven")
      .map(({ node, gapMs }) => {
        const basis = basisOf(before.cib, service.primitives, node, before.moment);
        return { node, epochMs: Date.now(), basis, ...given({ gapMs }) };
      });

    const outcome = { ...service, proofs, failedNodes: this.#nodesWith("failed") };
    const summary = `The result of the drill of "${service.id}" is recorded.`;
    await new Change(session, { edit: (cib) => editPlan(proofEdits(cib, outcome, before.moment), summary) }).apply();
  }

  /** The former primaries must be replicas again. */
  async #awaitRest(): Promise<void> {
    const { session, service } = this.#drill;
    let text: string | undefined;
    for await (const _ of watch(session, CATCH_UP)) {
      text = unrest(await this.#snapshot(), service, this.#nodesWith("proven"));
      if (text === undefined) return;
    }
    throw refused("still-working", text ?? "");
  }

  #constraintIn(cib: Element): Element | undefined {
    return childNamed(configSection(cib, "constraints"), "rsc_location", `cli-prefer-${this.#drill.service.id}`);
  }

  #holds(cib: Element): boolean {
    const present = this.#constraintIn(cib);
    return present !== undefined && this.#constraint !== undefined && sameElement(present, this.#constraint);
  }

  #report(step: DrillStep): void {
    this.#steps.push(step);
    this.#options.onProgress?.({ kind: "step", text: stepText(step) });
  }

  #nodesWith(wanted: DrillStep["outcome"]): string[] {
    return this.#steps.filter(({ outcome }) => outcome === wanted).map(({ node }) => node);
  }

  async #snapshot(): Promise<Snapshot> {
    return snapshotOf((await queryCib(this.#drill.session)).cib);
  }
}
