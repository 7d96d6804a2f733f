// Schedules the runs of the kits, and stores each outcome, so that an interrupted campaign resumes.

import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { Value } from "typebox/value";
import { runKit } from "./launch.ts";
import type { Mutation } from "./mutations.ts";
import { type Kit, Outcome } from "./outcome.ts";
import { copyRelease } from "./release.ts";
import type { Mutant } from "./sample.ts";
import { realServiceOf, type Subject } from "./subjects.ts";

/** A kit that has not run is absent. */
export type Outcomes = Partial<Record<Kit, Outcome>>;

interface TrialOptions {
  /** The unmutated release. Its copies are made beside it. */
  readonly release: string;
  /** The directory for the outcomes with this release. */
  readonly store: string;
  /** Ignores the stored outcomes of mutants. */
  readonly repeats: boolean;
  /** The number of concurrent real services. */
  readonly together: number;
  onOutcome(id: string, kit: Kit, outcome: Outcome): void;
}

class Semaphore {
  readonly #waiting: (() => void)[] = [];
  #free: number;

  constructor(slots: number) {
    this.#free = slots;
  }

  async run<Result>(work: () => Promise<Result>): Promise<Result> {
    this.#free -= 1;
    if (this.#free < 0) await new Promise<void>((resolve) => this.#waiting.push(resolve));

    try {
      return await work();
    } finally {
      this.#free += 1;
      this.#waiting.shift()?.();
    }
  }
}

export function kitsOf(subject: Subject): Kit[] {
  return realServiceOf(subject) === undefined ? ["quick"] : ["quick", "real"];
}

export class Trials {
  readonly #options: TrialOptions;
  readonly #slots: Readonly<Record<Kit, Semaphore>>;
  readonly #baselines = new Map<string, Promise<Outcome>>();

  constructor(options: TrialOptions) {
    this.#options = options;
    this.#slots = { quick: new Semaphore(availableParallelism()), real: new Semaphore(options.together) };
    mkdirSync(options.store, { recursive: true });
  }

  /** Runs the kits until one catches the mutant. Undefined if its plugin does not pass them unmutated. */
  async judge({ id, subject, mutation }: Mutant): Promise<Outcomes | undefined> {
    const baselines = new Map(kitsOf(subject).map((kit) => [kit, this.#baseline(kit, subject)]));
    const outcomes: Outcomes = {};

    for (const [kit, baseline] of baselines) {
      if ((await baseline).is !== "passed") break;
      const stored = this.#options.repeats ? undefined : this.#stored(id, kit);
      outcomes[kit] = stored ?? (await this.#run(id, kit, subject, mutation));
      if (outcomes[kit].is === "caught") break;
    }

    return (await Promise.all(baselines.values())).every(({ is }) => is === "passed") ? outcomes : undefined;
  }

  async #baseline(kit: Kit, subject: Subject): Promise<Outcome> {
    const id = `${subject.name}-unmutated`;
    const stored = this.#stored(id, kit);
    if (stored?.is === "passed") return stored;

    const baseline = this.#baselines.get(`${id} ${kit}`) ?? this.#run(id, kit, subject);
    this.#baselines.set(`${id} ${kit}`, baseline);
    return await baseline;
  }

  #fileOf(id: string, kit: Kit): string {
    return join(this.#options.store, `${id}.${kit}.json`);
  }

  #stored(id: string, kit: Kit): Outcome | undefined {
    const file = this.#fileOf(id, kit);
    return existsSync(file) ? Value.Parse(Outcome, JSON.parse(readFileSync(file, "utf8"))) : undefined;
  }

  #run(id: string, kit: Kit, subject: Subject, mutation?: Mutation): Promise<Outcome> {
    return this.#slots[kit].run(async () => {
      const copy = `${this.#options.release}-${id}-${kit}`;
      await copyRelease(this.#options.release, copy, mutation);
      const outcome = await runKit(kit, copy, subject);
      rmSync(copy, { recursive: true });

      const file = this.#fileOf(id, kit);
      writeFileSync(`${file}.new`, `${JSON.stringify(outcome)}\n`);
      renameSync(`${file}.new`, file);

      this.#options.onOutcome(id, kit, outcome);
      return outcome;
    });
  }
}
