// Write-behind buffer for the coordinator's status edits.
//
// The controller works on `working`, the committed CIB plus its own edits, and never waits for a commit. Edits are
// idempotent, and go to the kernel one batch at a time. A refused batch is retried item by item, so that one impossible
// edit loses nothing else.
//
// At a view change, uncommitted edits are sent again, except those of `writeForView`. Operation results are among
// these, because the members resend them. A replay could overwrite newer results, or credit a new incarnation with
// those of an earlier one.

import { applyEdits, isStatusEdit, sanitizeEdits } from "../../../kernel/cib/edits.ts";
import { childNamed, type Element } from "../../../kernel/cib/element.ts";
import type { ChangeOutcome, ChangeRequest, CibEdit, CibPath } from "../../../kernel/messages.ts";
import { unexpectedChange } from "../planning/unexpected-changes.ts";

export const MAX_EDITS_PER_CHANGE = 2000;
/** After this many failed attempts, the edits are dropped with a warning. */
export const MAX_WRITE_ATTEMPTS = 5;
/**
 * While this many results are outstanding, the edits of `writeForView` are gathered for `GATHER_MS`, because each
 * change costs every member time.
 */
export const MANY_RESULTS = 24;
export const GATHER_MS = 100;
/** The pause before further attempts at edits that must not be dropped. Each round logs an error. */
export const INSIST_MS = 5_000;

/** The edits of one call. They are committed together. */
interface Item {
  readonly edits: readonly CibEdit[];
  readonly onCommit: (() => void) | undefined;
  readonly isForView: boolean;
  readonly isNeeded?: (() => boolean) | undefined;
  readonly why?: string | undefined;
}

interface Batch {
  readonly id: string;
  readonly items: readonly Item[];
  readonly attempts: number;
}

export class StatusWriter {
  readonly #idPrefix: string;
  readonly #who: string;
  #committedTree: Element;
  #workingTree: Element;
  #waiting: Item[] = [];
  #batch: Batch | undefined;
  #attempts = 0;
  /** This many waiting items are sent singly, because their batch was refused. */
  #sendSingly = 0;
  #count = 0;
  #isPaused = false;
  #gathersUntilMs: number | undefined;
  /** Edits that this configuration refuses. Reconciliation would otherwise repeat them forever. */
  readonly #refused = new Set<string>();

  constructor(idPrefix: string, who: string, committed: Element) {
    this.#idPrefix = idPrefix;
    this.#who = who;
    this.#committedTree = committed;
    this.#workingTree = committed;
  }

  get working(): Element {
    return this.#workingTree;
  }

  get lastCommitted(): Element {
    return this.#committedTree;
  }

  get isSettled(): boolean {
    return this.#batch === undefined && this.#waiting.length === 0;
  }

  /** Applies the edits to the working tree at once. `onCommit` is called on commit. */
  write(edits: readonly CibEdit[], onCommit?: () => void): void {
    this.#add({ edits, onCommit, isForView: false });
  }

  /** Like `write`, for edits of what an operator has configured. The history shows `why`. */
  change(edits: readonly CibEdit[], why: string): void {
    this.#add({ edits, onCommit: undefined, isForView: false, why });
  }

  /**
   * Like `write`, for edits that hold only in the present view. They are dropped if the view changes before their
   * commit.
   */
  writeForView(edits: readonly CibEdit[], onCommit: (() => void) | undefined): void {
    this.#add({ edits, onCommit, isForView: true });
  }

  /**
   * Like `write`, for edits that must not be lost. After the last attempt they are retried for as long as `isNeeded`
   * returns true, and all later edits wait behind them.
   */
  insist(edits: readonly CibEdit[], isNeeded: () => boolean): void {
    this.#add({ edits, onCommit: undefined, isForView: false, isNeeded });
  }

  #add({ edits: given, onCommit, isForView, isNeeded, why }: Item): void {
    const valid = sanitizeEdits(given);
    if (!valid.ok) return;
    const { edits } = valid;
    if (edits.length > 0) {
      if (this.#refused.size > 0 && this.#refused.has(JSON.stringify(edits))) return;
      const edited = applyEdits(this.#workingTree, edits);
      // It would fail on the committed tree too.
      if (!edited.ok) return;
      this.#workingTree = edited.cib;
    } else if (onCommit === undefined) {
      return;
    } else if (this.isSettled) {
      onCommit();
      return;
    }
    this.#waiting.push({ edits, onCommit, isForView, isNeeded, why });
  }

  get deadlineMs(): number | undefined {
    return this.#batch === undefined && this.#waiting.length > 0 ? this.#gathersUntilMs : undefined;
  }

  /** The next batch, unless one is pending. `expected` is the number of outstanding results. */
  flush(nowMs: number, expected: number): ChangeRequest | undefined {
    if (this.#batch !== undefined || this.#waiting.length === 0) return undefined;
    this.#gathersUntilMs ??= nowMs + (this.#isPaused ? INSIST_MS : GATHER_MS);
    if (this.#isPaused && nowMs < this.#gathersUntilMs) return undefined;
    this.#isPaused = false;

    const gathers = expected >= MANY_RESULTS && nowMs < this.#gathersUntilMs && this.#sendSingly === 0;
    if (gathers && this.#waiting.every((item) => item.isForView)) return undefined;
    this.#gathersUntilMs = undefined;

    this.#count += 1;
    let size = this.#waiting[0]?.edits.length ?? 0;
    let taken = 1;
    for (; taken < this.#waiting.length && this.#sendSingly === 0; taken += 1) {
      size += this.#waiting[taken]?.edits.length ?? 0;
      if (size > MAX_EDITS_PER_CHANGE) break;
    }

    const items = this.#waiting.splice(0, taken);
    this.#batch = { id: `${this.#idPrefix}:${this.#count}`, items, attempts: this.#attempts + 1 };
    const edits = editsOf(items);
    const usual = edits.every(isStatusEdit) ? "operation results and node states" : "the cluster keeps its own records";
    const why = items.find((item) => item.why !== undefined)?.why ?? usual;
    return { id: this.#batch.id, edits, who: this.#who, why };
  }

  /** Rebases on a committed CIB. Returns the path of an unexpected change, if any. */
  committed(cib: Element): CibPath | undefined {
    const before = this.#committedTree;
    if (childNamed(before, "configuration") !== childNamed(cib, "configuration")) this.#refused.clear();
    this.#committedTree = cib;
    const inBatch = editsOf(this.#batch?.items ?? []);
    const expected = this.#batch === undefined ? before : withEdits(before, inBatch);
    const difference = unexpectedChange(before, cib, expected);
    this.#workingTree = withEdits(withEdits(cib, inBatch), editsOf(this.#waiting));
    return difference;
  }

  /** Rebases on the CIB of a new view, and drops the uncommitted edits of `writeForView`. */
  viewChanged(cib: Element): void {
    this.#waiting = [...(this.#batch?.items ?? []), ...this.#waiting].filter((item) => !item.isForView);
    this.#batch = undefined;
    this.#attempts = 0;
    this.#sendSingly = 0;
    this.#isPaused = false;
    this.#refused.clear();
    this.#committedTree = cib;
    this.#workingTree = withEdits(cib, editsOf(this.#waiting));
  }

  /**
   * Takes the kernel's answer to a batch. Returns a warning if all attempts have failed.
   *
   * A refused batch of several items is sent again item by item. Any other failed batch is repeated, up to
   * `MAX_WRITE_ATTEMPTS` times in all. Then its edits are dropped, unless `insist` still needs one: that batch is tried
   * again after a pause.
   */
  onResponse(id: string, outcome: ChangeOutcome): string | undefined {
    const batch = this.#batch;
    if (batch?.id !== id) return undefined;
    this.#batch = undefined;

    if (outcome.outcome === "refused" && batch.items.length > 1) {
      this.#attempts = 0;
      this.#sendSingly = batch.items.length;
      this.#waiting = [...batch.items, ...this.#waiting];
      return undefined;
    }

    if (outcome.outcome === "done") {
      this.#attempts = 0;
      this.#sendSingly = Math.max(0, this.#sendSingly - 1);
      for (const item of batch.items) item.onCommit?.();
      while (this.#waiting[0]?.edits.length === 0) this.#waiting.shift()?.onCommit?.();
      return undefined;
    }

    if (batch.attempts < MAX_WRITE_ATTEMPTS) {
      this.#attempts = batch.attempts;
      this.#waiting = [...batch.items, ...this.#waiting];
      return undefined;
    }

    this.#attempts = 0;
    if (batch.items.some(({ isNeeded }) => isNeeded?.())) {
      this.#isPaused = true;
      this.#waiting = [...batch.items, ...this.#waiting];
      return `No service is started or stopped until the status can be written: ${outcome.reason}`;
    }

    if (outcome.outcome === "refused")
      for (const { edits } of batch.items) if (edits.length > 0) this.#refused.add(JSON.stringify(edits));
    this.#sendSingly = Math.max(0, this.#sendSingly - 1);
    this.#workingTree = withEdits(this.#committedTree, editsOf(this.#waiting));
    return `The status could not be written: ${outcome.reason}`;
  }
}

function editsOf(items: readonly Item[]): CibEdit[] {
  return items.flatMap((item) => item.edits);
}

/** Skips edits that no longer apply. */
function withEdits(cib: Element, edits: readonly CibEdit[]): Element {
  const all = applyEdits(cib, edits);
  if (all.ok) return all.cib;
  let tree = cib;
  for (const edit of edits) {
    const one = applyEdits(tree, [edit]);
    if (one.ok) tree = one.cib;
  }
  return tree;
}
