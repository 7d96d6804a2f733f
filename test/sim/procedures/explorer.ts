// Plays sequences with each of their endings, and counts what has happened.

import { found } from "./origins.ts";
import { canLoseMachines, type Ending, repair } from "./repair.ts";
import { formatKinds, formatSequence, hasUpgrade, type Sequence } from "./sequence.ts";
import { Site, type SiteOptions, Violation } from "./site.ts";
import { isPossible, takeStep } from "./steps.ts";
import { checkSurvival, fingerprintOf, settleMode } from "./survival.ts";

export interface Finding {
  readonly check: string;
  readonly text: string;
  /** Up to the step that has failed. */
  readonly sequence: Sequence;
  readonly ending: Ending | undefined;
}

export interface Results {
  readonly findings: Finding[];
  /** For steps, the key is the kind and the outcome: "add refused". */
  readonly counts: Record<string, number>;
}

export interface ExplorerOptions extends SiteOptions {
  /** Checks the next loss after every repair, even if a cluster with the same fingerprint has passed. */
  readonly isThorough?: boolean | undefined;
  /** Of sequences that differ only in their targets, plays only the first in which each step has an effect. */
  readonly hasOneTarget?: boolean | undefined;
}

/** The fingerprints of repaired clusters that have survived their next losses. */
const survivors = new Set<string>();

/** The enumeration has all sequences up to this length, so one with an ineffective step repeats a shorter one. */
const ENUMERATED_STEPS = 2;

export function explore(sequences: readonly Sequence[], options: ExplorerOptions): Results {
  const explorer = new Explorer(options);
  for (const sequence of sequences) explorer.explore(sequence);
  return explorer.results;
}

function prefixOf(sequence: Sequence, length: number): Sequence {
  return { ...sequence, steps: sequence.steps.slice(0, length) };
}

class Explorer {
  readonly results: Results = { findings: [], counts: {} };
  readonly #options: ExplorerOptions;
  /** First steps that were impossible, or refused without any effect. */
  readonly #ineffective = new Set<string>();
  readonly #playedKinds = new Set<string>();
  /** A site whose second step was ineffective. The next sequence with that prefix continues on it. */
  #unused: { readonly key: string; readonly site: Site } | undefined;

  constructor(options: ExplorerOptions) {
    this.#options = options;
  }

  explore(sequence: Sequence): void {
    if (this.#options.hasOneTarget && this.#playedKinds.has(formatKinds(sequence))) return;

    this.#count("sequences");
    if (this.#ineffective.has(this.#keyOf(sequence))) this.#count("redundant");
    else if (this.#play(sequence, "return")) this.#play(sequence, "gone");
  }

  /** Equal for sequences that are the same up to their second step. */
  #keyOf(sequence: Sequence): string {
    return `${formatSequence(prefixOf(sequence, 1))} ${hasUpgrade(sequence)}`;
  }

  #count(key: string, amount = 1): void {
    this.results.counts[key] = (this.results.counts[key] ?? 0) + amount;
  }

  /** Returns whether the sequence has another ending. */
  #play(sequence: Sequence, ending: Ending): boolean {
    const reused = this.#unused?.key === this.#keyOf(sequence) ? this.#unused.site : undefined;
    const site = reused ?? new Site(sequence, this.#options);
    this.#unused = undefined;
    let taken = reused === undefined ? 0 : 1;
    let hasOtherEnding: boolean | undefined;

    try {
      if (reused === undefined) found(site, sequence);
      while (taken < sequence.steps.length) {
        taken += 1;
        if (!this.#step(site, sequence, taken - 1, ending === "return")) return false;
      }

      hasOtherEnding = canLoseMachines(site);
      this.#end(site, ending);
      if (site.stalePrimary !== undefined) throw site.stalePrimary;
    } catch (error) {
      const { check, message } = error instanceof Violation ? error : { check: "exception", message: stackOf(error) };
      const isOfRelease = check !== "exception" && site.installed.every((node) => node.settings.isLastRelease);
      const shown = hasUpgrade(sequence) ? sequence : prefixOf(sequence, taken);
      const reached = hasOtherEnding === undefined ? undefined : ending;

      site.log(`FINDING ${check}: ${message}`);
      if (isOfRelease) this.#count("failed before the upgrade");
      else this.results.findings.push({ check, text: message, sequence: shown, ending: reached });
    }

    this.#playedKinds.add(formatKinds(sequence));
    return hasOtherEnding === true;
  }

  /** Returns whether the sequence goes on. */
  #step(site: Site, sequence: Sequence, index: number, isCounted: boolean): boolean {
    const step = sequence.steps[index];
    if (step === undefined) return false;

    const beganMs = site.nowMs;
    const outcome = !isPossible(site, step) ? "impossible" : takeStep(site, step) === undefined ? "done" : "refused";
    if (isCounted) this.#count(`${step.kind} ${outcome}`);
    if (outcome === "done" || site.activeMs > beganMs || sequence.steps.length > ENUMERATED_STEPS) {
      site.write();
      return true;
    }

    this.#count("redundant");
    if (index === 0) this.#ineffective.add(this.#keyOf(sequence));
    else this.#unused = { key: this.#keyOf(sequence), site };
    return false;
  }

  #end(site: Site, ending: Ending): void {
    this.#count("repairs");
    repair(site, ending);
    settleMode(site);
    this.#count("acknowledged changes", site.acknowledged);

    const fingerprint = fingerprintOf(site);
    if (survivors.has(fingerprint) && !this.#options.isThorough) return;
    this.#count("checks of the next loss");
    checkSurvival(site);
    survivors.add(fingerprint);
  }
}

function stackOf(error: unknown): string {
  return (error instanceof Error && error.stack) || `${error}`;
}
