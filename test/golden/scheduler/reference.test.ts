// Runs the reference's scheduler cases, if they are present next to the project. Each plan must equal the reference's, except for the cases in
// known-misses.txt. A regression fails, and so does a listed case that now matches.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { dateOf, readIndex, scoresText } from "../../../runtime/cli/simulate/batch.ts";
import { simulate, textOf } from "../../../runtime/compat/simulate/report.ts";
import { parseXml } from "../../../runtime/compat/xml.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { REFERENCE_CASES, skipReferenceCases } from "../../reference-cases.ts";
import { differences } from "./reference.ts";

const KNOWN_MISSES = join(import.meta.dirname, "known-misses.txt");

function known(): Set<string> {
  const lines = readFileSync(KNOWN_MISSES, "utf8").split("\n");
  return new Set(lines.map((line) => line.trim()).filter((line) => line !== "" && !line.startsWith("#")));
}

function missesOf(family: string, name: string, date: string | undefined): string[] {
  const path = (extension: string) => join(REFERENCE_CASES, family, `${name}.${extension}`);
  const read = (extension: string) => readFileSync(path(extension), "utf8");
  const text = read("xml");
  const got = simulate(parseXml(text), {
    // Later than any time in the cases. Used for those without a time of their own.
    clockEpochSeconds: 1_795_000_000,
    md5Hex,
    text,
    plan: true,
    run: true,
    withScores: true,
    ...(date === undefined ? {} : { date }),
  });
  const texts = {
    summary: textOf(got.lines),
    graphXml: got.graphXml(),
    dot: got.dot(false),
    scores: scoresText(got.schedule?.assignment ?? []),
  };
  return differences(texts, {
    graphXml: read("exp"),
    summary: read("summary"),
    dot: read("dot"),
    scores: read("scores"),
  });
}

test("plans equal those of the reference", { skip: skipReferenceCases }, () => {
  const wrong: string[] = [];
  const better: string[] = [];
  const misses = known();
  let count = 0;
  for (const [family, cases] of readIndex(REFERENCE_CASES)) {
    for (const [name, { args }] of cases) {
      count += 1;
      const found = missesOf(family, name, dateOf(args ?? []));
      const listed = misses.has(`${family}/${name}`);
      if (found.length > 0 && !listed) wrong.push(`${family}/${name}: ${found.join(" ")}`);
      if (found.length === 0 && listed) better.push(`${family}/${name}`);
    }
  }
  assert.ok(count > 0, "the index has no cases");
  assert.deepEqual(wrong, [], "plans that differ from the reference's");
  assert.deepEqual(better, [], "take these out of known-misses.txt: they match now");
});
