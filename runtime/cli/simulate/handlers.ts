// Implements `systole simulate` for one CIB: reads it, simulates, prints, and writes the requested files.

import { accessSync, constants, realpathSync, statSync, writeFileSync } from "node:fs";
import { problemLines } from "../../client/simulate/inspect.ts";
import { type SimulationOptions, simulateDocument } from "../../client/simulate/simulation.ts";
import { isScore } from "../../formats/simulate/assignment-text.ts";
import { type Simulation, textOf } from "../../formats/simulate/report.ts";
import { writeFileAtomic } from "../../os/atomic-file.ts";
import { EXIT, type ExitCode, errorText, SystoleError } from "../../os/errors.ts";
import { readCibDocument } from "../cib-file.ts";
import type { CliIo } from "../io.ts";

export interface SimulateCommandOptions extends SimulationOptions {
  readonly xmlFile?: string;
  readonly xmlPipe?: true;
  readonly liveCheck?: true;
  readonly json?: true;
  readonly profile?: string;
  readonly repeat: number;
  readonly batch?: string;
  readonly outDir?: string;
  readonly family?: string;
}

/** Returns the exit code. */
export async function runSimulation(io: CliIo, source: string, options: SimulateCommandOptions): Promise<ExitCode> {
  const document = { ...(await readCibDocument(io, source)), source };
  const { result, problems, warnings, files } = simulateDocument(document, {
    ...options,
    run: options.run === true || options.json === true,
  });
  io.err(textOf(result.lines, "err"));
  for (const line of problemLines(problems)) io.err(`${line}\n`);
  if (options.json) io.out(`${JSON.stringify({ ...asData(result, options), problems }, undefined, 2)}\n`);
  else io.out(textOf(result.lines, "out"));
  for (const line of warnings) io.err(`${line}\n`);
  for (const { path, text } of files) writeText(path, text);
  return result.run?.complete === false ? EXIT.failed : EXIT.ok;
}

function asData(result: Simulation, options: SimulateCommandOptions): object {
  const { assignment = [], ...plan } = result.schedule ?? {};
  return {
    ...plan,
    ...(options.showScores ? { scores: assignment.filter(isScore) } : {}),
    ...(options.showUtilization ? { utilization: assignment.filter((line) => !isScore(line)) } : {}),
    ...(result.modifications.length === 0 ? {} : { modifications: result.modifications }),
    ...result.details,
    ...(result.run === undefined
      ? {}
      : { run: { lines: result.run.lines, complete: result.run.complete, ...result.detailsAfter } }),
  };
}

/** Replaces a regular file atomically. A terminal or pipe is written directly. */
function replaceFile(file: string, text: string): void {
  const known = statSync(file, { throwIfNoEntry: false });
  if (known === undefined || !known.isFile()) writeFileSync(file, text);
  else {
    accessSync(file, constants.W_OK);
    writeFileAtomic(realpathSync(file), text, { mode: known.mode, concurrent: true });
  }
}

function writeText(file: string, text: string): void {
  try {
    replaceFile(file, text);
  } catch (error) {
    const message = `${file} cannot be written (${errorText(error)}). Choose a writable directory.`;
    throw new SystoleError("file-unwritable", message);
  }
}
