// `simulate --batch`: simulates a directory of cases in one process, for comparison with reference plans.

import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { assignmentText } from "../../formats/simulate/assignment-text.ts";
import { simulate, textOf } from "../../formats/simulate/report.ts";
import { MAX_CIB_FILE_BYTES } from "../../formats/text.ts";
import { parseXml } from "../../formats/xml.ts";
import { given, isRecord } from "../../kernel/objects.ts";
import { didYouMean } from "../../model/nearest.ts";
import { readFileBounded } from "../../os/bounded-read.ts";
import { EXIT, type ExitCode, errorText, invalidData, refused, SystoleError } from "../../os/errors.ts";
import { md5Hex } from "../../os/md5.ts";
import { localZone } from "../../os/time-zone.ts";
import type { AssignmentLine } from "../../services/scheduler/mod.ts";
import type { CliIo } from "../io.ts";

/** An entry of index.json. In `args`, `-t DATE` sets the date. */
interface Case {
  readonly args?: readonly string[];
}

/**
 * Reads index.json: families of named cases.
 * @throws if it is missing or malformed, or if a name would escape the directory.
 */
export function readIndex(directory: string): Map<string, Map<string, Case>> {
  const file = join(directory, "index.json");
  const families = new Map<string, Map<string, Case>>();
  const data = parseIndex(file, readIndexText(file));
  for (const [family, entries] of Object.entries(data)) {
    refuseOutside(file, family);
    const cases = new Map<string, Case>();
    if (isRecord(entries)) {
      for (const [name, entry] of Object.entries(entries)) {
        refuseOutside(file, name);
        const args = isRecord(entry) && Array.isArray(entry["args"]) ? entry["args"].map(String) : [];
        cases.set(name, { args });
      }
    }
    families.set(family, cases);
  }
  return families;
}

function readIndexText(file: string): string {
  try {
    return readFileBounded(file, MAX_CIB_FILE_BYTES).toString();
  } catch (error) {
    const message = `${file} cannot be read (${errorText(error)}). --batch needs a directory with an index.json that names its cases.`;
    throw refused("file-unreadable", message);
  }
}

function parseIndex(file: string, text: string): Record<string, unknown> {
  let data: unknown;
  try {
    data = JSON.parse(text);
  } catch (error) {
    throw badIndex(`${file} is not JSON (${errorText(error)}), so nothing was simulated.`);
  }
  if (isRecord(data)) return data;
  throw badIndex(`${file} is not an object of families, so nothing was simulated.`);
}

function badIndex(message: string): SystoleError {
  return invalidData("bad-index", `${message} Write it like {"FAMILY": {"CASE": {"args": []}}}.`);
}

/** Names become file names, so they must not escape the directory. */
function refuseOutside(file: string, name: string): void {
  if (name !== "" && name !== "." && name !== ".." && !/[/\0]/.test(name)) return;
  throw badIndex(`${file} has the name ${JSON.stringify(name.slice(0, 80))}, which is not the name of a file.`);
}

export function dateOf(args: readonly string[]): string | undefined {
  const place = args.findIndex((argument) => argument === "-t" || argument === "--set-datetime");
  return place < 0 ? undefined : args[place + 1];
}

/** Simulates all cases, or one family, and writes NAME.{summary,exp,dot,scores} for each. */
export function runBatch(io: CliIo, directory: string, outDirectory: string, onlyFamily?: string): ExitCode {
  const failures: string[] = [];
  let count = 0;
  const families = readIndex(directory);
  if (onlyFamily !== undefined && !families.has(onlyFamily)) {
    const message = `There is no family "${onlyFamily}" in ${join(directory, "index.json")}.${didYouMean(onlyFamily, [...families.keys()])} Name one that is there.`;
    throw refused("unknown-family", message);
  }

  for (const [family, cases] of families) {
    if (onlyFamily !== undefined && family !== onlyFamily) continue;
    makeDirectory(join(outDirectory, family));
    for (const [name, entry] of cases) {
      count += 1;
      try {
        runCase(join(directory, family, name), join(outDirectory, family, name), dateOf(entry.args ?? []));
      } catch (error) {
        failures.push(`${family}/${name}: ${errorText(error)}`);
      }
    }
  }

  for (const failure of failures) io.err(`${failure}\n`);
  io.out(`${count} cases, ${failures.length} could not be planned\n`);
  return failures.length === 0 ? EXIT.ok : EXIT.failed;
}

function makeDirectory(directory: string): void {
  try {
    mkdirSync(directory, { recursive: true });
  } catch (error) {
    const message = `${directory} cannot be created (${errorText(error)}). Choose a writable directory for --out-dir.`;
    throw new SystoleError("file-unwritable", message);
  }
}

function runCase(input: string, output: string, date: string | undefined): void {
  const text = readFileBounded(`${input}.xml`, MAX_CIB_FILE_BYTES).toString();
  const cib = parseXml(text);
  const clockEpochSeconds = Math.floor(Date.now() / 1000);
  const result = simulate(cib, {
    clockEpochSeconds,
    timeZone: localZone,
    md5Hex,
    text,
    plan: true,
    run: true,
    withScores: true,
    ...given({ date }),
  });
  writeFileSync(`${output}.summary`, textOf(result.lines));
  writeFileSync(`${output}.exp`, result.graphXml());
  writeFileSync(`${output}.dot`, result.dot(false));
  writeFileSync(`${output}.scores`, scoresText(result.schedule?.assignment ?? []));
}

/** The scores as `--quiet --show-scores --simulate` prints them, with a trailing empty line. */
function scoresText(lines: readonly AssignmentLine[]): string {
  return `${lines.map((line) => `${assignmentText(line)}\n`).join("")}\n`;
}
