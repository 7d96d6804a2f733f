// Commits the changes that agents make through Pacemaker's tools. The coordinator validates the whole configuration for
// each change, so hundreds at once would time out. Those that arrive while one is pending are therefore committed as
// one.

import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { recordedWho } from "../client/caller.ts";
import { AGENTS } from "../kernel/cib/authors.ts";
import { applyEdits, isStatusEdit } from "../kernel/cib/edits.ts";
import type { Element } from "../kernel/cib/element.ts";
import { versionOf } from "../kernel/cib/version.ts";
import type { ChangeOutcome, CibEdit } from "../kernel/messages.ts";
import type { EditPlan, EditResult } from "../model/edits/plan.ts";
import type { NodeHost } from "../node/node-host.ts";
import { nowMs } from "../os/clock.ts";
import { orThrow, refused } from "../os/errors.ts";
import { takeTurn } from "./turns.ts";

/**
 * How long a change is retried that conflicts with another. This is long, because the other change may not commit until
 * a lost member has been dropped from the view.
 */
const CONFLICT_TIMEOUT_MS = 30_000;
const MAX_BACKOFF_MS = 100;
/** A batch is small enough that its changes can be committed singly, if it is refused. */
const MAX_BATCH = 64;
/** The history and the event of a batch quote this many of its changes. */
const QUOTED_CHANGES = 3;

type Edit = (cib: Element) => EditResult;

interface Waiting {
  readonly agent: string;
  readonly edit: Edit;
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class AgentChanges {
  readonly #host: Pick<NodeHost, "cib" | "change">;
  readonly #waiting: Waiting[] = [];
  #isCommitting = false;

  constructor(host: Pick<NodeHost, "cib" | "change">) {
    this.#host = host;
  }

  /** `edit` may be called several times. Rejects with its error, or with SystoleError `refused`. */
  commit(agent: string, edit: Edit): Promise<void> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ agent, edit, resolve, reject });
      if (!this.#isCommitting) void this.#commitAll();
    });
  }

  async #commitAll(): Promise<void> {
    this.#isCommitting = true;
    while (this.#waiting.length > 0) {
      const batch = this.#waiting.splice(0, MAX_BATCH);
      const left = batch.length > 1 ? await this.#commitTogether(batch) : batch;
      await Promise.all(left.map((change) => this.#commitAlone(change).then(change.resolve, change.reject)));
    }
    this.#isCommitting = false;
  }

  /**
   * Computes each change on top of those before it. Returns those that must be committed singly, so that each gets its
   * own refusal.
   */
  async #commitTogether(batch: readonly Waiting[]): Promise<readonly Waiting[]> {
    const base = this.#host.cib;
    const plans = new Map<Waiting, EditPlan>();
    let working = base;
    for (const change of batch) {
      await takeTurn("agents");
      const tried = tryEdit(change.edit, working);
      if (tried === undefined) continue;
      plans.set(change, tried.plan);
      working = tried.cib;
    }

    const edits = [...plans.values()].flatMap((plan) => plan.edits);
    const outcome = edits.length === 0 ? undefined : await this.#change(base, edits, AGENTS, summaryOf(plans));
    if (outcome?.outcome === "refused") return batch;

    for (const { resolve, reject } of plans.keys()) {
      if (outcome?.outcome === "unknown") reject(refused("refused", outcome.reason));
      else resolve();
    }
    return batch.filter((change) => !plans.has(change));
  }

  /** Computes the change again while other writers change the same elements, so that none overwrites another. */
  async #commitAlone({ agent, edit }: Waiting): Promise<void> {
    const deadlineMs = nowMs() + CONFLICT_TIMEOUT_MS;
    for (let attempt = 1; ; attempt += 1) {
      const { cib } = this.#host;
      const { edits, summary } = orThrow(edit(cib));
      if (edits.length === 0) return;

      const outcome = await this.#change(cib, edits, recordedWho(agent), summary);
      if (outcome.outcome === "done") return;
      const isStale = outcome.outcome === "refused" && outcome.code === "stale";
      if (!isStale || nowMs() >= deadlineMs) throw refused("refused", outcome.reason);

      // Random, so that the losers of a race do not collide again.
      await sleep(Math.random() * Math.min(2 ** attempt, MAX_BACKOFF_MS));
    }
  }

  /**
   * `tolerates: "all"`: another writer's change since `base` makes this one stale only if both write the same element.
   */
  #change(base: Element, edits: readonly CibEdit[], who: string, why: string): Promise<ChangeOutcome> {
    return this.#host.change({ id: randomUUID(), edits, base: versionOf(base), who, why, tolerates: "all" });
  }
}

/**
 * Applies an edit for a batch. Undefined if it fails, or if it changes the status, as a ticket does. Such a change is
 * committed singly.
 */
function tryEdit(edit: Edit, cib: Element): { readonly plan: EditPlan; readonly cib: Element } | undefined {
  try {
    const plan = orThrow(edit(cib));
    const edited = plan.edits.some(isStatusEdit) ? undefined : applyEdits(cib, plan.edits);
    return edited?.ok ? { plan, cib: edited.cib } : undefined;
  } catch {
    return undefined;
  }
}

function summaryOf(plans: ReadonlyMap<Waiting, EditPlan>): string {
  const all = [...plans].flatMap(([{ agent }, { edits, summary }]) =>
    edits.length > 0 ? `${summary} (${agent})` : [],
  );
  const more = all.length > QUOTED_CHANGES ? [`and ${all.length - QUOTED_CHANGES} more`] : [];
  return [...all.slice(0, QUOTED_CHANGES), ...more].join("; ");
}
