// A rolling restart of a clone. Each step is one change, which the cluster completes by itself: a caller that dies
// between two leaves nothing stopped.

import { problemLine } from "../../advice/problem.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { given } from "../../kernel/objects.ts";
import { findResource } from "../../model/edits/plan.ts";
import { restartEdits, restartRequests } from "../../model/edits/restart.ts";
import { endHandoverEdits } from "../../model/records/handover.ts";
import { errorText, orThrow, refused, SystoleError } from "../../os/errors.ts";
import type { PlannedAction, ReleasedAction } from "../../services/scheduler/mod.ts";
import { checkApplyOptions } from "../binding/check-arguments.ts";
import { Change } from "../change/change.ts";
import { estimateDowntime } from "../change/downtime.ts";
import { aclRefusal } from "../change/permission.ts";
import { planChange, settledCib } from "../change/plan.ts";
import { asPlannedWork } from "../change/planned-work.ts";
import type { ApplyOptions, Draft, PreviewOptions } from "../change/types.ts";
import { previewVeto } from "../change/veto.ts";
import { requireWholeCib } from "../cib/whole.ts";
import { queryCib, type Session } from "../session.ts";
import { WAIT_TIMEOUT_MS } from "../wait/await-goal.ts";
import type { Goal } from "../wait/goal.ts";
import { type Snapshot, snapshotOf } from "../wait/snapshot.ts";
import { watch } from "../watch.ts";
import { checkRestart } from "./restart-check.ts";
import {
  nextStep,
  obstacleOf,
  prepareStep,
  type RollingStep,
  type Subject,
  stepOn,
  subjectOf,
} from "./rolling-steps.ts";

/** How long an instance must look healthy. A node delays the report of a failed monitor by up to a second. */
const HEALTHY_MS = 1_500;
const THROTTLE_MS = 250;

export interface RollingPreview {
  /** In order, each with the actions that it causes. */
  readonly steps: readonly (RollingStep & { readonly actions: readonly ReleasedAction[] })[];
  /** The first veto of a step, if that step began now. */
  readonly veto?: SystoleError;
  /** Why ACLs would refuse a step. */
  readonly denial?: string;
}

export interface RollingResult {
  /** The nodes, in the order of their restarts. */
  readonly restarted: readonly string[];
  readonly summary: string;
}

export interface RollingRestart {
  /** Changes nothing. */
  preview(options?: PreviewOptions): Promise<RollingPreview>;
  /**
   * Resolves when every instance is restarted and healthy. `timeoutMs` limits each wait.
   * @throws SystoleError at the first step that fails; once one has begun, with the nodes `restarted` and `remaining`
   * in its `data`
   */
  apply(options?: ApplyOptions): Promise<RollingResult>;
}

export function createRollingRestart(session: Session, id: string, ignoreFailedReload: boolean): RollingRestart {
  const restart: RollingRestart = {
    async preview(options = {}) {
      const { steps } = await planSteps(session, id, ignoreFailedReload);
      let veto: SystoleError | undefined;
      let denial: string | undefined;
      for (const { before, after, edits } of steps.filter(({ isPredicted }) => !isPredicted)) {
        veto ??= await previewVeto(session, before, after, options);
        denial ??= await aclRefusal(session, { before, edits });
      }
      return { steps: steps.map(({ step, actions }) => ({ ...step, actions })), ...given({ veto, denial }) };
    },

    async apply(options = {}) {
      const { cib, subject, steps } = await planSteps(session, id, ignoreFailedReload);
      if (options.confirm !== undefined) {
        const actions = steps.flatMap((step) => step.actions);
        // Only a switchover interrupts the service.
        const switchover = steps.find(({ step }) => step.kind === "switchover");
        const interruptions = switchover ? await estimateDowntime(session, switchover, switchover.actions) : [];
        if (!(await options.confirm({ actions, interruptions })))
          throw refused("not-confirmed", "Nothing was changed.");
      }

      const run = new Run(session, subject, cib, options, ignoreFailedReload);
      return await asPlannedWork(session, [subject.clone], () => run.perform());
    },
  };
  checkApplyOptions(restart);
  return restart;
}

interface PlannedStep extends Pick<Draft, "before" | "after" | "edits"> {
  readonly step: RollingStep;
  readonly actions: readonly PlannedAction[];
  /** The step follows a switchover, so `before` is a predicted state. */
  readonly isPredicted: boolean;
}

/** Plans all steps, so that what the last one would refuse is refused before the first. */
async function planSteps(session: Session, id: string, ignoreFailedReload: boolean) {
  const { cib } = await queryCib(session);
  requireWholeCib(cib);
  let now = snapshotOf(cib);
  const subject = subjectOf(now, id);

  const whole = new Change(session, {
    edit: (present) => restartEdits(present, subject.id, new Date().toISOString()),
    check: checkRestart(session, [subject.id], ignoreFailedReload),
  });
  await whole.draft();
  requireNoObstacle(now, subject, []);

  const steps: PlannedStep[] = [];
  const restarted: string[] = [];
  for (let next = nextStep(now, subject, restarted); next !== undefined; next = nextStep(now, subject, restarted)) {
    requireNewStep(
      steps.map(({ step }) => step),
      next,
    );
    const { step, edit, after } = prepareStep(now, subject, next);
    const { actions } = planChange(now.cib, after.cib);
    steps.push({ step, actions, edits: edit.edits, before: now.cib, after: after.cib, isPredicted: now.cib !== cib });

    if (step.kind === "restart") restarted.push(step.node);
    else now = snapshotOf(settledCib(after.cib));
  }
  return { cib, subject, steps };
}

function requireNoObstacle(now: Snapshot, subject: Subject, restarted: readonly string[]): void {
  const obstacle = obstacleOf(now, subject, restarted);
  if (obstacle === undefined) return;

  const text = problemLine(obstacle.problem);
  throw obstacle.isFinal
    ? refused("held", text)
    : refused("still-working", `${text} Try again when "systole status" shows it healthy.`);
}

/** Refuses to repeat a step on a node, which bounds the number of steps. */
function requireNewStep(earlier: readonly RollingStep[], { kind, node }: RollingStep): void {
  if (earlier.some((step) => step.kind === kind && step.node === node))
    throw refused("held", `${node} is promoted again after its switchover.`);
}

/** One execution. It chooses each step from the present state, because a failover may have changed the roles. */
class Run {
  readonly #session: Session;
  readonly #subject: Subject;
  readonly #options: ApplyOptions;
  readonly #ignoreFailedReload: boolean;
  readonly #begun: RollingStep[] = [];
  readonly #restarted: string[] = [];
  /** The CIB after the last change of this run. A comparison with it reveals the restart requests of others. */
  #lastWritten: Element;
  /** The node whose restart has begun, until its instance is healthy. */
  #restarting: string | undefined;

  constructor(session: Session, subject: Subject, cib: Element, options: ApplyOptions, ignoreFailedReload: boolean) {
    this.#session = session;
    this.#subject = subject;
    this.#lastWritten = cib;
    this.#options = options;
    this.#ignoreFailedReload = ignoreFailedReload;
  }

  async perform(): Promise<RollingResult> {
    const subject = this.#subject;
    try {
      let next = nextStep(snapshotOf(this.#lastWritten), subject, []);
      while (next !== undefined) next = nextStep(await this.#take(next), subject, this.#restarted);
      await this.#endHandover();
    } catch (error) {
      if (!(error instanceof SystoleError) || this.#begun.length === 0) throw error;
      throw this.#withProgress(error, await this.#abandonHandover());
    }

    const summary = `"${subject.id}" is restarted and healthy on ${this.#restarted.join(", ")}.`;
    return { restarted: this.#restarted, summary };
  }

  /** Resolves with the healthy state after the step. */
  async #take(step: RollingStep): Promise<Snapshot> {
    const { id, clone } = this.#subject;
    const { kind, node } = step;
    const { reason, forceSwitchover, onProgress, signal, timeoutMs } = this.#options;
    requireNewStep(this.#begun, step);
    if (signal?.aborted) throw new SystoleError("interrupted", "It was interrupted.");

    const isRestart = kind === "restart";
    const goal: Goal = isRestart
      ? { kind: "restarted", resources: [id] }
      : { kind: "moved", resource: clone, node, place: "absent", promoted: true };
    const change = new Change(this.#session, {
      edit: (cib) => this.#edit(cib, step),
      check: isRestart ? checkRestart(this.#session, [id], this.#ignoreFailedReload, node) : undefined,
      goal: () => ({ ...goal, otherwise: "No further instance is restarted." }),
    });

    const applied = await change.apply(given({ reason, forceSwitchover, onProgress }));
    this.#lastWritten = applied.after;
    this.#begun.push(step);
    this.#restarting = isRestart ? node : undefined;
    onProgress?.({ kind: "step", text: isRestart ? `Restarting "${id}" on ${node}.` : `Switching over from ${node}.` });

    const result = await applied.settled(given({ onProgress, signal, timeoutMs }));
    const now = await this.#untilHealthy(isRestart ? [...this.#restarted, node] : this.#restarted);
    if (isRestart) this.#restarted.push(node);
    this.#restarting = undefined;
    onProgress?.({ kind: "step", text: isRestart ? `"${id}" is healthy on ${node}.` : result });
    return now;
  }

  /**
   * The edit of a step, after its checks. The coordinator refuses a change after another operator's change, so of two
   * concurrent commands only one passes these checks.
   */
  #edit(cib: Element, step: RollingStep) {
    const subject = this.#subject;
    const requestsIn = (document: Element) =>
      restartRequests(orThrow(findResource(document, subject.clone)).element).join();
    if (requestsIn(cib) !== requestsIn(this.#lastWritten))
      throw refused("stale", `Another restart of "${subject.clone}" was requested meanwhile.`);

    const now = snapshotOf(cib);
    requireNoObstacle(now, subject, this.#restarted);
    if (stepOn(now, subject, step.node).kind !== step.kind)
      throw refused("stale", `The roles of "${subject.clone}" have just changed.`);
    return prepareStep(now, subject, step).edit;
  }

  async #untilHealthy(restarted: readonly string[]): Promise<Snapshot> {
    const { signal, onProgress, timeoutMs = WAIT_TIMEOUT_MS } = this.#options;
    let dueAtMs: number | undefined;
    let reported = "";

    for await (const _ of watch(this.#session, {
      timeoutMs,
      signal,
      throttleMs: THROTTLE_MS,
      dueAtMs: () => dueAtMs,
    })) {
      const now = snapshotOf((await queryCib(this.#session)).cib);
      const obstacle = obstacleOf(now, this.#subject, restarted);
      if (obstacle === undefined) {
        dueAtMs ??= performance.now() + HEALTHY_MS;
        if (performance.now() >= dueAtMs) return now;
        continue;
      }

      const text = problemLine(obstacle.problem);
      if (obstacle.isFinal) throw refused("held", text);
      if (text !== reported) onProgress?.({ kind: "waiting", text });
      dueAtMs = undefined;
      reported = text;
    }
    throw new SystoleError("still-starting", `This command has stopped waiting. ${reported}`.trim());
  }

  /**
   * Removes the constraint that has moved the primary away (the handover). If the configuration prefers the primary on
   * its former node, it returns there now, which its agent may veto.
   */
  async #endHandover(): Promise<void> {
    if (!this.#begun.some(({ kind }) => kind === "switchover")) return;

    const { reason, forceSwitchover, onProgress, signal, timeoutMs } = this.#options;
    const applied = await this.#handoverEnd().apply(given({ reason, forceSwitchover, onProgress }));
    const { actions } = planChange(applied.before, applied.after);
    if (actions.length === 0) return;

    const text = await applied.settled(given({ onProgress, signal, timeoutMs }));
    onProgress?.({ kind: "step", text });
  }

  /**
   * Removes the handover's constraint after a failure. Resolves with a line for the operator if the constraint stays.
   */
  async #abandonHandover(): Promise<string[]> {
    if (!this.#begun.some(({ kind }) => kind === "switchover")) return [];

    try {
      await this.#handoverEnd().apply();
      return [];
    } catch (error) {
      const clear = `systole resource clear ${this.#subject.clone}`;
      return [
        `The other nodes stay preferred as the primary for some minutes, or until "${clear}": ${errorText(error)}`,
      ];
    }
  }

  #handoverEnd(): Change {
    return new Change(this.#session, { edit: (cib) => endHandoverEdits(cib, this.#subject.clone) });
  }

  /** Adds to an error how far the restart has got. */
  #withProgress(error: SystoleError, notes: readonly string[]): SystoleError {
    const restarted = this.#restarted;
    const restarting = this.#restarting;
    const remaining = this.#subject.nodes.filter((node) => !restarted.includes(node) && node !== restarting);
    const standing = [
      `Restarted: ${restarted.join(", ") || "none"}.`,
      ...(restarting === undefined ? [] : [`Begun, but not seen healthy: ${restarting}.`]),
      `Not restarted: ${remaining.join(", ") || "none"}.`,
    ];

    return new SystoleError(error.code, `The rolling restart of "${this.#subject.id}" has stopped. ${error.message}`, {
      category: error.category,
      details: [...error.details, standing.join(" "), ...notes],
      data: { ...error.data, restarted, remaining, ...given({ restarting }) },
    });
  }
}
