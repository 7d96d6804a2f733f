// A configuration change that can be previewed and applied. It is computed from the current CIB each time.
//
// A draft is the edits of a change with the results of their checks. A preview adds the scheduler's plan, and a review
// adds the risks (types.ts). A commit is refused as `stale` if the configuration has changed since the draft was
// computed.

import { setTimeout as sleep } from "node:timers/promises";
import type { Format } from "../../advice/checks/configuration/list.ts";
import { distinct, newIn, type Problem, problemLine } from "../../advice/problem.ts";
import { cautions, problem } from "../../advice/table.ts";
import { applyEdits } from "../../kernel/cib/edits.ts";
import type { Element } from "../../kernel/cib/element.ts";
import type { CibVersion } from "../../kernel/messages.ts";
import { given } from "../../kernel/objects.ts";
import { aboveMeasuredSize } from "../../model/capacity.ts";
import { configSection } from "../../model/cib/sections.ts";
import type { EditResult } from "../../model/edits/plan.ts";
import { changedFiles } from "../../model/files/configured.ts";
import { newCycle } from "../../model/order-cycles.ts";
import { withActivations } from "../../model/records/activation.ts";
import { abridged } from "../../model/values/wording.ts";
import { watchdogUse } from "../../model/watchdog.ts";
import { orThrow, refused, SystoleError } from "../../os/errors.ts";
import { queryCib, type Session, type VersionedCib } from "../session.ts";
import type { Goal } from "../wait/goal.ts";
import { commit, commitError, confirmUnchanged } from "./commit.ts";
import { commandWarnings, fileWarnings } from "./configuration-warnings.ts";
import { dangersOf } from "./dangers.ts";
import { deferredRestarts } from "./deferred-restarts.ts";
import { estimateDowntime } from "./downtime.ts";
import { aclRefusal, aclWarnings, denialWarnings } from "./permission.ts";
import { checkRemoteNodes } from "./remote-nodes.ts";
import { checkRemovals } from "./removals.ts";
import { askThrough, findingsOf } from "./resumption.ts";
import type {
  Applied,
  ApplyOptions,
  Approval,
  Check,
  CibPair,
  Draft,
  Preview,
  PreviewOptions,
  ReviewedPreview,
} from "./types.ts";
import { recheckTargets, unreadyTargets } from "./unready-targets.ts";
import { checkVetoes, previewVeto } from "./veto.ts";

/** How often a change is recomputed because the configuration changed under it. */
const STALE_ATTEMPTS = 20;
/**
 * After this many attempts that were refused as stale, a change requires only that the elements which it writes are
 * unchanged. Otherwise a writer in a tight loop could starve it.
 */
const SERIAL_ATTEMPTS = 3;
const MAX_BACKOFF_MS = 500;
const MAX_GAPS = 3;

export interface ChangeSpec {
  /** Computes the edits from a CIB. It is called again for each preview and each attempt to commit. */
  readonly edit: (cib: Element) => EditResult | Promise<EditResult>;
  readonly check?: Check | undefined;
  /** What `settled` requires besides the completion of the planned actions. Gets the CIB before the change. */
  readonly goal?: (cib: Element) => Goal | undefined;
  /** A step that `apply` runs first. It applies its own change with `applyStep`. */
  readonly prepare?: (options: ApplyOptions, applyStep: (step: Change) => Promise<Applied>) => Promise<void>;
  /** Makes the nodes repeat their preflight checks before a preview, and before `onDanger` is called. */
  readonly rechecksTargets?: boolean;
  /** The change that `prepare` applies, so that `preview` and `review` can show what it interrupts. */
  readonly step?: Change;
  /** Ties the change to this CIB: after another operator's change it fails with `stale` instead of being recomputed. */
  readonly base?: VersionedCib;
  /**
   * Formats the problems of a whole file. If set, the change warns of all problems of the file, not only of new ones.
   */
  readonly format?: Format;
  /** Problems that are known before the change is computed. */
  readonly problems?: readonly Problem[];
  readonly secrets?: readonly string[];
  /** The contents of the files that the change sets, by digest. */
  readonly contents?: ReadonlyMap<string, Uint8Array>;
  /** Overrides the node's check of agents and parameters. */
  readonly force?: boolean | undefined;
  /** Overrides `checkRemovals`. */
  readonly forceRemoval?: boolean;
}

function warningsOf(found: readonly Problem[]): Pick<Draft, "problems" | "warnings"> {
  const problems = distinct(found);
  return { problems, warnings: [...new Set(problems.map(problemLine))] };
}

/** Adds to the error of a refused change that its first step, which was already applied, stays in force. */
function withStepNote(error: unknown, step: Applied | undefined): unknown {
  if (!(error instanceof SystoleError) || !step?.changed) return error;
  const details = [...error.details, `Its first step stays in force: ${step.summary}`];
  return new SystoleError({ relayed: error.originalCode }, error.message, {
    details,
    category: error.category,
    data: error.data,
  });
}

// The scheduler is large, so the modules that need it are imported on demand.
export class Change {
  readonly #session: Session;
  readonly #spec: ChangeSpec;
  #draft: Promise<Draft> | undefined;
  /** Agents are asked only once, however often the change is computed. */
  #dataWarnings: readonly Problem[] | undefined;
  #parameterDangers: readonly Problem[] | undefined;

  constructor(session: Session, spec: ChangeSpec) {
    this.#session = session;
    this.#spec = spec;
  }

  /** The edits and their checks alone, without the scheduler's plan. Changes nothing. */
  draft(): Promise<Draft> {
    // Only a change that is tied to one CIB (`base`) can reuse its draft.
    if (this.#draft === undefined || this.#spec.base === undefined)
      this.#draft = this.#compute().then((draft) => this.#withFindings(draft));
    return this.#draft;
  }

  async #withFindings(draft: Draft): Promise<Draft> {
    const { format, check } = this.#spec;
    const depth = check ? "definitions" : "options";
    const findings = format ? fileWarnings(draft, format) : commandWarnings(draft, depth, this.#session.host);
    return { ...draft, ...warningsOf([...draft.problems, ...(await findings)]) };
  }

  async #compute(): Promise<Draft> {
    const { base, edit, check, forceRemoval, problems = [], secrets = [] } = this.#spec;
    const { version, cib } = base ?? (await queryCib(this.#session));
    const draft = { ...orThrow(await edit(cib)), version, before: cib, after: cib, ...warningsOf(problems), secrets };
    if (draft.edits.length === 0) return draft;

    const edited = applyEdits(cib, draft.edits);
    if (!edited.ok) throw refused(edited.code, edited.reason);
    // A whole file only gets a warning, so that existing files stay valid.
    const cycle = base === undefined ? newCycle(cib, edited.cib) : undefined;
    if (cycle)
      throw refused(
        "circle",
        `This change would create a cycle of order constraints: ${cycle.text} Nothing was changed.`,
      );

    const checked = await (check?.(cib, edited.cib) ?? this.#checkProperties({ before: cib, after: edited.cib }));
    const removals = [...cautions(checkRemovals(cib, edited.cib, forceRemoval)), ...checkRemoteNodes(cib, edited.cib)];
    const size = aboveMeasuredSize(edited.cib, cib);
    const activated = withActivations(cib, edited.cib);
    const findings = await findingsOf({ before: cib, after: activated }, askThrough(this.#session));
    const after = await this.#withUnitRestarts({ before: cib, after: findings?.cib ?? activated });
    if (configSection(cib, "resources") !== configSection(after, "resources"))
      this.#dataWarnings ??= await (await import("./data-warnings.ts")).dataWarnings(this.#session, {
        before: cib,
        after,
      });

    const added = [
      ...checked,
      ...(this.#dataWarnings ?? []),
      ...removals,
      ...cautions(findings?.gaps.length ? [`${abridged(findings.gaps, MAX_GAPS)}, so the plan may differ.`] : []),
      ...(size ? [problem("above-measured-size", size)] : []),
      ...aclWarnings(cib, after),
    ];
    return { ...draft, after, ...warningsOf([...problems, ...added]) };
  }

  /**
   * Checks the watchdog timeout, for a change without `check`. The module is slow to load, so it is loaded only with
   * watchdog fencing.
   */
  async #checkProperties(change: CibPair): Promise<readonly Problem[]> {
    if (watchdogUse(change.after) === undefined) return [];
    return await (await import("./agent-check.ts")).timeoutWarnings(this.#session, change);
  }

  /** What would change, and what the cluster would do then. Changes nothing. */
  async preview(options: PreviewOptions = {}): Promise<Preview> {
    const { step, edit } = this.#spec;
    const alone = await this.#previewAlone(options);
    if (step === undefined) return alone;

    const { previewAfterStep } = await import("./step-preview.ts");
    return await previewAfterStep(await step.preview(options), alone, edit);
  }

  async #previewAlone(options: PreviewOptions): Promise<Preview> {
    if (this.#spec.rechecksTargets) await recheckTargets(this.#session);
    const draft = await this.draft();
    const { before, after } = draft;
    const veto = await previewVeto(this.#session, before, after, options, this.#spec.goal?.(before));

    const { diffConfigurations, parameterNotes, planChange, reelectionWarnings, requireValid } = await import(
      "./plan.ts"
    );
    requireValid(after);
    const plan = planChange(before, after);
    const unready = await unreadyTargets(draft);
    const reelections = reelectionWarnings(plan.actions).map((text) => problem("primary-reelected", text));
    const warnings = [...draft.problems, ...reelections, ...unready];
    const dangers = newIn(warnings, await this.#dangers(draft));
    // The estimate assumes that each start succeeds.
    const mayFail = [...unready, ...(this.#parameterDangers ?? [])].length > 0;
    const interruptions = mayFail ? [] : await estimateDowntime(this.#session, draft, plan.actions);

    const denial = await aclRefusal(this.#session, draft);
    const notes = [...(draft.cautions ?? []), ...parameterNotes(before, after, plan.actions)];
    return {
      ...draft,
      ...plan,
      problems: [...warnings, ...denialWarnings(denial), ...dangers],
      warnings: [...warnings, ...denialWarnings(denial)].map(problemLine),
      dangers: dangers.map(problemLine),
      cautions: notes,
      diff: diffConfigurations(before, after),
      interruptions,
      ...given({ veto, denial, files: await this.#fileDifferences(draft) }),
    };
  }

  async #fileDifferences(change: CibPair): Promise<Preview["files"]> {
    if (changedFiles(change.before, change.after).length === 0) return undefined;
    return await (await import("../files/differences.ts")).fileDifferences(this.#session, change, this.#spec.contents);
  }

  async #withUnitRestarts(change: CibPair): Promise<Element> {
    if (changedFiles(change.before, change.after).length === 0) return change.after;
    return await (await import("../files/unit-restarts.ts")).withUnitRestarts(this.#session, change);
  }

  /** Sends the node the contents that the change needs. */
  async #storeContents({ before, after }: CibPair): Promise<void> {
    const { contents } = this.#spec;
    if (contents === undefined) return;

    const needed = new Set(changedFiles(before, after).map(({ digest }) => digest));
    const { storeContents } = await import("../files/contents.ts");
    await storeContents(this.#session, new Map([...contents].filter(([digest]) => needed.has(digest))));
  }

  /** The preview with the risks of the change, and the approval that ties `applyApproved` to it. Changes nothing. */
  async review(options: PreviewOptions = {}): Promise<ReviewedPreview> {
    const { step, goal, edit } = this.#spec;
    const preview = await this.#previewAlone(options);
    const first = await step?.review(options);
    const { reviewAfterStep, reviewOf } = await import("./approval.ts");
    const alone = reviewOf(preview, goal?.(preview.before));
    return first === undefined ? alone : reviewAfterStep(first, alone, edit);
  }

  /**
   * Commits the change. The cluster acts on it afterwards: see `settled`.
   * @throws SystoleError if it is refused; with the code `unknown` if it may or may not have been committed
   */
  async apply(options: ApplyOptions = {}): Promise<Applied> {
    await this.#requireAllowedBeforeStep();
    let step: Applied | undefined;
    await this.#spec.prepare?.(options, async (change) => {
      step = await change.apply(options);
      return step;
    });
    return this.#commit(options).catch((error: unknown) => {
      throw withStepNote(error, step);
    });
  }

  /** Asks the ACLs before the first step runs, so that no service is stopped for a change that would be refused. */
  async #requireAllowedBeforeStep(): Promise<void> {
    if (this.#spec.step === undefined) return;

    const refusal = await aclRefusal(this.#session, await this.draft());
    if (refusal !== undefined) throw new SystoleError("not-allowed", `Nothing was changed. ${refusal}`);
  }

  /**
   * Like `apply`, but only as it was reviewed.
   * @throws SystoleError `stale` after another operator's change of the configuration, or if it would now do more harm
   */
  async applyApproved(approval: Approval, options: ApplyOptions = {}): Promise<Applied> {
    const { requireApproved } = await import("./approval.ts");
    const { prepare, goal } = this.#spec;
    let step: Applied | undefined;
    const check = (draft: Draft) =>
      requireApproved(this.#session, { ...approval, ...given({ base: step?.version }) }, draft, goal?.(draft.before));
    if (prepare !== undefined) await check(await this.draft());
    await this.#requireAllowedBeforeStep();
    await prepare?.(options, async (change) => {
      step = await change.applyApproved(approval, options);
      return step;
    });
    return this.#commit(options, check).catch((error: unknown) => {
      throw withStepNote(error, step);
    });
  }

  /**
   * Commits the change, and recomputes it while it is refused as stale. `check` sees each draft. The coordinator
   * refuses a draft after another operator's change, so what `check` has seen still holds at the commit.
   */
  async #commit(options: ApplyOptions, check?: (draft: Draft) => Promise<void>): Promise<Applied> {
    const { base, goal, force } = this.#spec;
    if (this.#spec.rechecksTargets && options.onDanger !== undefined) await recheckTargets(this.#session);
    const confirm = this.#confirmer(options);
    let isWarned = false;

    const commitChecked: typeof commit = async (session, draft, commitOptions) => {
      isWarned ||= await this.#warnOfDangers(draft, options);
      await confirm?.(draft);

      // An operator may have taken minutes to confirm, and agents must be asked about the present state.
      const isFresh = confirm === undefined && base === undefined && !isWarned;
      const cib = isFresh ? draft.before : (await queryCib(session)).cib;
      const edited = cib === draft.before ? ({ ok: true, cib: draft.after } as const) : applyEdits(cib, draft.edits);
      if (!edited.ok) return { outcome: "refused", code: "stale", reason: edited.reason };

      await checkVetoes(session, cib, edited.cib, options, goal?.(draft.before));
      await this.#storeContents(draft);
      return await commit(session, draft, commitOptions);
    };

    for (let attempt = 1; ; attempt += 1) {
      const draft = await this.draft();
      await check?.(draft);
      // Whose concurrent changes to other elements do not make the draft stale. With `check`, an operator's change must
      // always do so, or the commit could differ from what was checked.
      const tolerates = attempt > SERIAL_ATTEMPTS && check === undefined ? "all" : "agents";
      const send = draft.edits.length === 0 ? confirmUnchanged : commitChecked;
      // Not a copy of all options: to read a command's `signal` is to take over Ctrl-C.
      const { reason, acceptLoss = false } = options;
      const outcome = await send(this.#session, draft, { reason, acceptLoss, force, tolerates });
      if (outcome.outcome === "done") return this.#applied(draft, outcome.version);

      const isStale = outcome.outcome === "refused" && outcome.code === "stale";
      if (!isStale || base !== undefined || attempt >= STALE_ATTEMPTS) throw commitError(outcome);
      // Random, so that the losers of a race do not collide again.
      await sleep(Math.random() * Math.min(10 * 2 ** attempt, MAX_BACKOFF_MS));
    }
  }

  async #dangers(draft: Draft): Promise<Problem[]> {
    if (configSection(draft.before, "resources") !== configSection(draft.after, "resources"))
      this.#parameterDangers ??= await (await import("./new-parameters.ts")).unusableParameters(this.#session, draft);

    return [...(this.#parameterDangers ?? []), ...(await dangersOf(draft, this.#spec.goal?.(draft.before)))];
  }

  /** Passes the dangers of a draft to `onDanger`. Returns whether it was called. */
  async #warnOfDangers(draft: Draft, { onDanger }: ApplyOptions): Promise<boolean> {
    if (onDanger === undefined) return false;

    const dangers = await this.#dangers(draft);
    if (dangers.length > 0) await onDanger(dangers.map(problemLine));
    return dangers.length > 0;
  }

  /** Wraps `confirm`, so that the operator is not asked again when a recomputed change has the same impact. */
  #confirmer({ confirm }: ApplyOptions): ((draft: Draft) => Promise<void>) | undefined {
    if (confirm === undefined) return undefined;
    let confirmed = "";
    return async ({ before, after }) => {
      const actions = (await import("./plan.ts")).disruptions(before, after);
      if (actions.length === 0 || JSON.stringify(actions) === confirmed) return;
      const interruptions = await estimateDowntime(this.#session, { before, after }, actions);
      if (!(await confirm({ actions, interruptions }))) throw refused("not-confirmed", "Nothing was changed.");
      confirmed = JSON.stringify(actions);
    };
  }

  #applied({ edits, summary, notes, warnings, before, after }: Draft, version: CibVersion): Applied {
    return {
      changed: edits.length > 0,
      summary,
      notes,
      version,
      warnings,
      before,
      after,
      deferred: deferredRestarts(before, after).map(({ text }) => text),
      settled: (options) => this.#settled({ before, after }, options),
    };
  }

  async #settled(change: CibPair, options: Parameters<Applied["settled"]>[0]): Promise<string> {
    const { awaitGoal } = await import("../wait/await-goal.ts");
    const goal = this.#spec.goal?.(change.before) ?? { kind: "settled" };
    const wanted = { ...goal, ...given({ doneText: options?.doneText }) };
    const wait = () => awaitGoal(this.#session, change, wanted, options);
    if (changedFiles(change.before, change.after).length === 0) return await wait();

    const { awaitKept } = await import("../files/taken-back.ts");
    return await awaitKept(this.#session, change, wait);
  }
}
