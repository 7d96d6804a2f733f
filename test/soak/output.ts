// `npm run soak -- output`: the output judge (test/interop/output-judge/) on all reference cases.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import {
  CALLS,
  caseNames,
  EQUAL,
  judgeCase,
  REFUSED,
  UNEXPLAINED,
  type Verdict,
} from "../interop/output-judge/judge.ts";

const TEXT = { type: "string" } as const;

/**
 * `--calls`: only those with this text. `--cache`: keeps Debian's answers. `--save`: writes both outputs of each
 * difference.
 */
export async function output(args: readonly string[]): Promise<boolean> {
  const options = { calls: TEXT, cache: TEXT, save: TEXT };
  const { values, positionals } = parseArgs({ args: [...args], options, allowPositionals: true });
  const calls = CALLS.filter((call) => call.includes(values.calls ?? ""));
  const verdicts: Verdict[] = [];
  for (const name of positionals.length > 0 ? positionals : caseNames()) {
    verdicts.push(...(await judgeCase(name, calls, values.cache)));
  }
  if (values.save !== undefined) save(values.save, verdicts);
  const accepted = verdicts.filter(({ outcome }) => outcome !== REFUSED);
  for (const call of calls)
    printShares(
      call,
      accepted.filter((verdict) => verdict.call === call),
    );
  printShares("all calls", accepted);
  for (const outcome of new Set(verdicts.map((verdict) => verdict.outcome))) {
    const alike = verdicts.filter((verdict) => verdict.outcome === outcome);
    const names = [...new Set(alike.map(({ name }) => name))];
    const listed = outcome === UNEXPLAINED ? `: ${names.join(" ")}` : "";
    process.stdout.write(`${alike.length} outputs of ${names.length} CIBs: ${outcome}${listed}\n`);
  }
  return verdicts.every(({ outcome }) => outcome !== UNEXPLAINED);
}

function printShares(title: string, verdicts: readonly Verdict[]): void {
  const share = (some: readonly Verdict[]): string => `${((100 * some.length) / verdicts.length).toFixed(2)} %`;
  const equal = share(verdicts.filter(({ outcome }) => outcome === EQUAL));
  const respelled = share(verdicts.filter(({ outputs }) => outputs === undefined));
  process.stdout.write(`${title}: ${verdicts.length} outputs, ${equal} equal, ${respelled} in the spelling of 2.1\n`);
}

function save(directory: string, verdicts: readonly Verdict[]): void {
  mkdirSync(directory, { recursive: true });
  for (const { name, call, outputs = {} } of verdicts) {
    for (const [side, text] of Object.entries<string>(outputs)) {
      writeFileSync(join(directory, `${name}.${CALLS.indexOf(call)}.${side}`), text);
    }
  }
}
