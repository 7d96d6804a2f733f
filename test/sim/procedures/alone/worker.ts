// A process of the pool: plays the cases that it is sent.

import { type AloneCase, caseName, describeCase, parseCase } from "./cases.ts";
import { play, type Verdict } from "./play.ts";

export interface Task {
  readonly name: string;
  /** Leaves out every fault that the first finding does not need. */
  readonly shrinks: boolean;
  readonly isTraced: boolean;
}

export interface Outcome extends Verdict {
  readonly name: string;
  readonly description: string;
}

async function outcomeOf(aloneCase: AloneCase, isTraced = false): Promise<Outcome> {
  const verdict = await play(aloneCase, isTraced ? (line) => process.stdout.write(`${line}\n`) : undefined);
  return { ...verdict, name: caseName(aloneCase), description: describeCase(aloneCase) };
}

process.on("message", async ({ name, shrinks, isTraced }: Task) => {
  let aloneCase = parseCase(name);
  let outcome = await outcomeOf(aloneCase, isTraced);
  const check = outcome.findings[0]?.check;

  for (const fault of shrinks && check !== undefined ? aloneCase.faults : []) {
    const smaller = { ...aloneCase, faults: aloneCase.faults.filter((other) => other !== fault) };
    const tried = smaller.faults.length > 0 ? await outcomeOf(smaller) : undefined;
    if (tried?.findings.some((finding) => finding.check === check)) [aloneCase, outcome] = [smaller, tried];
  }
  process.send?.(outcome);
});
