// `simulate --profile`: schedules each CIB repeatedly, and reports the CPU time.
//
// A pass covers everything from the parsed document to the graph. Only the checks of unchanged elements for comments,
// date rules and old syntax are cached between passes, as in a node. XML parsing and output are not timed.

import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { scheduleOptionsAt } from "../../advice/schedule-options.ts";
import { parseDate } from "../../client/simulate/simulation.ts";
import { assignmentText } from "../../formats/simulate/assignment-text.ts";
import type { Element } from "../../kernel/cib/element.ts";
import { executionDate } from "../../model/cib/moment.ts";
import { compareText } from "../../model/values/text.ts";
import { EXIT, type ExitCode, errorText, refused, SystoleError } from "../../os/errors.ts";
import { type Schedule, type ScheduleOptions, schedule } from "../../services/scheduler/mod.ts";
import { readCibFile } from "../cib-file.ts";
import type { CliIo } from "../io.ts";
import type { SimulateCommandOptions } from "./handlers.ts";

/** The file itself, or the non-hidden .xml files of a directory, sorted bytewise. */
function profiledFiles(path: string): string[] {
  if (!statSync(path).isDirectory()) return [path];
  const isWanted = (name: string) =>
    !name.startsWith(".") && name.endsWith(".xml") && statSync(join(path, name), { throwIfNoEntry: false })?.isFile();
  // The directory is spelled as given, so that output can be compared.
  return readdirSync(path)
    .filter(isWanted)
    .sort(compareText)
    .map((name) => `${path}/${name}`);
}

/**
 * Copies the top levels of a CIB, so that each pass does the full work. The scheduler caches what it derives from a
 * configuration and from a node's state, by the identity of those elements.
 */
function uncachedCopy(cib: Element): Element {
  const copy = (part: Element): Element => ({ ...part, children: part.children.map((child) => ({ ...child })) });
  return { ...cib, children: cib.children.map(copy) };
}

/** Returns the CPU time of all passes in seconds. */
function profileCib(cib: Element, passes: number, options: ScheduleOptions, afterPass: (plan: Schedule) => void) {
  const before = process.cpuUsage();
  for (let pass = 0; pass < passes; pass += 1) afterPass(schedule(uncachedCopy(cib), options));
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1_000_000;
}

/** Returns the exit code. In a directory, files that are not CIBs are reported and skipped. */
export async function runProfile(io: CliIo, path: string, options: SimulateCommandOptions): Promise<ExitCode> {
  const files = filesOf(path);
  const { repeat, setDatetime: date, showScores = false, showUtilization = false, quiet = false } = options;
  const nowEpochSeconds = date === undefined ? undefined : parseDate(date);

  const bare = quiet && showScores;
  const print = (line: string): void => {
    if (!options.json) io.out(`${line}\n`);
  };
  const item = (line: string): void => print(bare ? line : `  * ${line}`);

  const timings: { file: string; passes: number; cpuSeconds: number }[] = [];
  if (files.length === 0)
    io.err(`${path} has no file that ends in .xml, so nothing was timed. Name a directory with CIBs.\n`);
  else if (!bare) print("Timings:");

  let exitCode: ExitCode = EXIT.ok;
  for (const file of files) {
    const cib = await readCibFile(io, file).catch((error: unknown) => {
      if (files.length === 1 || !(error instanceof SystoleError)) throw error;
      io.err(`${error.message}\n`);
      exitCode = EXIT.data;
      return undefined;
    });
    if (cib === undefined) continue;

    const seconds = nowEpochSeconds ?? executionDate(cib) ?? Date.now() / 1000;
    const settings = { ...scheduleOptionsAt(seconds * 1000), withScores: showScores, withUtilization: showUtilization };
    const cpuSeconds = profileCib(cib, repeat, settings, (plan) => {
      if (date !== undefined && !quiet) print(`Setting effective cluster time: ${date}`);
      for (const line of plan.assignment) item(assignmentText(line));
    });
    timings.push({ file, passes: repeat, cpuSeconds });
    item(`Testing ${file} ... ${cpuSeconds.toFixed(2)} secs`);
  }

  if (options.json) io.out(`${JSON.stringify({ timings }, undefined, 2)}\n`);
  return exitCode;
}

function filesOf(path: string): string[] {
  try {
    return profiledFiles(path);
  } catch (error) {
    const text = `${path} cannot be read (${errorText(error)}). Name a CIB, or a directory with CIBs in files that end in .xml.`;
    throw refused("file-unreadable", text);
  }
}
