// Exact plans for small clusters, so that the effect of a scheduler change shows in a diff.

import { readdirSync } from "node:fs";
import { join } from "node:path";
import { simulate, textOf } from "../../../runtime/formats/simulate/report.ts";
import { md5Hex } from "../../../runtime/os/md5.ts";
import { goldenTests } from "../text.ts";
import { cibFromLines } from "./cib-text.ts";

/** Files in this directory that contain no plans. */
const OTHERS = ["differences.txt"];

function planText(input: string): string {
  const { lines } = simulate(cibFromLines(input), {
    clockEpochSeconds: 2_000_000,
    md5Hex,
    plan: true,
    run: true,
  });
  return textOf(lines)
    .split("\n")
    .map((line) => line.trimEnd())
    .join("\n");
}

const files = readdirSync(import.meta.dirname).filter((name) => name.endsWith(".txt") && !OTHERS.includes(name));
for (const file of files.sort()) goldenTests(join(import.meta.dirname, file), planText);
