// Draws the mutants. They are ranked by a hash, so an edit of a plugin leaves the rest of the sample as it is.

import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../runner/suites.ts";
import { compilePlugin } from "./compile.ts";
import { type Mutation, mutationsOf } from "./mutations.ts";
import { allSubjects, MUTABLE_FILES, type Subject } from "./subjects.ts";

const ID_DIGITS = 8;

/** One plugin with one mistake. */
export interface Mutant {
  readonly id: string;
  readonly subject: Subject;
  readonly mutation: Mutation;
}

function ranked<Item>(items: readonly Item[], keyOf: (item: Item) => string): Item[] {
  return items
    .map((item) => ({ item, rank: hash("sha256", keyOf(item)) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ item }) => item);
}

/** `population`: the number of mutations that were drawn from. */
export async function drawSample(seed: string, size: number): Promise<{ mutants: Mutant[]; population: number }> {
  const originals = await Promise.all(
    allSubjects().map(async (subject) => ({ subject, ...(await compilePlugin(subject.file)) })),
  );
  const mutations = [...new Set(originals.flatMap(({ files }) => files))]
    .filter((file) => MUTABLE_FILES.test(file))
    .flatMap((file) => mutationsOf(file, readFileSync(join(ROOT, file), "utf8")));

  /** Shared code is mutated in one of the plugins that contain it. Undefined if none does. */
  async function mutantOf(mutation: Mutation): Promise<Mutant | undefined> {
    const idIn = ({ name }: Subject) => `${name}-${hash("sha256", mutation.key).slice(0, ID_DIGITS)}`;
    const users = originals.filter(({ files }) => files.includes(mutation.file));

    for (const { subject, code } of ranked(users, (user) => idIn(user.subject)))
      if ((await compilePlugin(subject.file, mutation)).code !== code) return { id: idIn(subject), subject, mutation };
    return undefined;
  }

  const mutants: Mutant[] = [];
  for (const mutation of ranked(mutations, ({ key }) => `${seed} ${key}`)) {
    if (mutants.length >= size) break;
    const mutant = await mutantOf(mutation);
    if (mutant !== undefined) mutants.push(mutant);
  }

  mutants.sort(({ mutation: a }, { mutation: b }) => a.file.localeCompare(b.file) || a.start - b.start);
  return { mutants, population: mutations.length };
}
