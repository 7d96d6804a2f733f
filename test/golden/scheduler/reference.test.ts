// Plans the reference cases, if they are present next to the project: CIBs (.xml) with the plans that Pacemaker makes
// for them (.exp). Each plan must be equivalent to Pacemaker's, or be listed in differences.txt. The plan must not
// change when the status gets the marks that Systole's coordinator would have recorded (marks.ts).

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { dateOf, readIndex } from "../../../runtime/cli/simulate/batch.ts";
import { isEquivalent, planDifferences } from "../../../runtime/formats/plan-equivalence.ts";
import { simulate } from "../../../runtime/formats/simulate/report.ts";
import { parseXml } from "../../../runtime/formats/xml.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../reference-cases.ts";
import { withMarks } from "./marks.ts";

/** Later than any time in the cases. Used for those without a time of their own. */
const CLOCK_EPOCH_SECONDS = 1_795_000_000;
/** The least share of equivalent plans in each family: Pacemaker's regression cases, and mutations of them. */
const LEAST_EQUIVALENT: Readonly<Record<string, number>> = { cts: 0.93, mut: 0.93 };
/** The greatest share of the equivalent plans whose longest chain of operations may be longer than Pacemaker's. */
const MOST_SLOWER = 0.03;

/** The lines of differences.txt are "CLASS: reason: FAMILY/NAME ...". */
function listedCases(): string[] {
  const lines = readFileSync(join(import.meta.dirname, "differences.txt"), "utf8").split("\n");
  return lines
    .filter((line) => line !== "" && !line.startsWith("#"))
    .flatMap((line) => (/^(?:tie|housekeeping|safer): .+: ([^:]+)$/.exec(line)?.[1] ?? assert.fail(line)).split(" "));
}

function judge(family: string, name: string, date: string | undefined) {
  const read = (extension: string) =>
    parseXml(readFileSync(join(REFERENCE_CASES, family, `${name}.${extension}`), "utf8"));
  const time = { clockEpochSeconds: CLOCK_EPOCH_SECONDS, ...(date === undefined ? {} : { date }) };
  const options = { ...time, md5Hex, plan: true, run: true };
  const cib = read("xml");
  const { graphXml, schedule } = simulate(cib, options);
  const marked = simulate(withMarks(cib), { ...options, run: false, quiet: true });

  const differences = planDifferences(read("exp"), parseXml(graphXml()));
  return {
    id: `${family}/${name}`,
    differs: !isEquivalent(differences),
    isSlower: isEquivalent(differences) && differences.slower.length > 0,
    dependsOnMarks: !isDeepStrictEqual(marked.schedule?.graph, schedule?.graph),
    isUnsafe: schedule?.problems.some(({ code }) => code === "plan-unsafe") === true,
  };
}

test("plans are equivalent to those of the reference, and pass the verifier", { skip: skipReferenceCases }, () => {
  const different: string[] = [];
  for (const [family, cases] of readIndex(REFERENCE_CASES)) {
    const results = [...cases].map(([name, { args }]) => judge(family, name, dateOf(args ?? [])));
    const equivalent = results.filter(({ differs }) => !differs);
    different.push(...results.filter(({ differs }) => differs).map(({ id }) => id));

    assert.deepEqual(
      results.filter(({ isUnsafe }) => isUnsafe).map(({ id }) => id),
      [],
    );
    assert.deepEqual(
      results.filter(({ dependsOnMarks }) => dependsOnMarks),
      [],
    );
    assert.ok(
      equivalent.length / results.length >= (LEAST_EQUIVALENT[family] ?? 1),
      `${family}: ${equivalent.length} are equivalent`,
    );
    assert.ok(
      equivalent.filter(({ isSlower }) => isSlower).length / equivalent.length <= MOST_SLOWER,
      `${family}: too many are slower`,
    );
  }

  assert.deepEqual(different.sort(), listedCases().sort());
});
