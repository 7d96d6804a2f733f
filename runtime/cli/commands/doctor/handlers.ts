// `systole doctor`: prints all problems of the cluster.

import { readinessLines } from "../../../advice/forecast/readiness.ts";
import { differenceTexts } from "../../../advice/forecast/readiness-evidence.ts";
import { type Problem, problemLine } from "../../../advice/problem.ts";
import { rulesOf } from "../../../advice/table.ts";
import { type Checkup, checkup, checkupOffline, type NodeFinding } from "../../../client/diagnostics/doctor.ts";
import { isLocalFailure } from "../../../client/errors.ts";
import { groupBy } from "../../../kernel/objects.ts";
import { asLines } from "../../../model/one-line.ts";
import { refused } from "../../../os/errors.ts";
import type { CliIo } from "../../io.ts";
import { type SessionOptions, withClient } from "../../session.ts";

export interface DoctorOptions extends SessionOptions {
  readonly config: string;
  readonly devices: boolean;
}

/** The members of `--json` that list the advice as texts, in the order in which the advice is printed. */
const LISTS = ["mistakes", "fencingRisks", "deprecations", "unused"] as const;

export async function runDoctor(io: CliIo, options: DoctorOptions): Promise<void> {
  const run = withClient(io, options, (session) => checkup(session, { readsDevices: options.devices }));
  const result = await run.catch((error: unknown) => {
    if (isDown(error)) return checkupOffline(error, options.config);
    throw error;
  });

  const { findings, readiness, problems } = result;
  const ok = findings.length === 0;
  const report = { ok, findings, readiness, ...Object.fromEntries(adviceLists(problems)), problems };
  io.out(asLines(options.json ? [JSON.stringify(report)] : reportLines(result)));
  if (!ok) throw refused("findings", "");
}

/** Groups the texts of the advice by their member of `--json`. Advice is a problem of level 0 that is not benign. */
function adviceLists(problems: readonly Problem[]): [list: string, texts: string[]][] {
  const advice = problems.filter(({ level, isBenign }) => level === 0 && !isBenign);
  const byList = groupBy(advice, (found) => rulesOf(found).list ?? "mistakes");
  return LISTS.flatMap((list) => {
    const texts = byList.get(list)?.map(problemLine);
    return texts === undefined ? [] : [[list, texts]];
  });
}

function reportLines({ problems, findings, readiness }: Checkup): string[] {
  const expected = problems.filter(({ level, isBenign }) => level > 0 && isBenign).map(problemLine);
  const advice = adviceLists(problems).flatMap(([, texts]) => texts);
  const caveats = readiness === undefined || readiness.verdict === "survives" ? [] : readinessLines(readiness);
  const allClear =
    expected.length + advice.length + caveats.length === 0 ? "No problems found." : "No fault was found.";

  // Differing files can be many, so they are left out here and printed abridged, by `differenceTexts`.
  const notes = problems.filter(({ level, isBenign, code }) => level === 0 && isBenign && code !== "files-differ");
  return [
    ...(findings.length === 0 ? [allClear] : findings.flatMap(findingLines)),
    ...[...expected, ...differenceTexts(readiness?.evidence)].map((text) => `Note: ${text}`),
    ...advice.map((text) => `Warning: ${text}`),
    ...caveats.map(({ text }) => text),
    ...notes.flatMap((note) => [`Note: ${problemLine(note)}`, ...(note.command ? [`    ${note.command}`] : [])]),
  ];
}

export function findingLines({ node, text, command }: NodeFinding): string[] {
  return [`${node}: ${text}`, `    ${command}`];
}

export function isDown(error: unknown): error is Error {
  return isLocalFailure(error, "not-running");
}
