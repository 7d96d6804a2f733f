// Lists the files of a resource on this node, from its agent, its unit and its `compare-paths`. See
// docs/internals/file-surveys.md.

import {
  type FilesRequest,
  MAX_SURVEYED_FILES,
  type SurveyedFile,
  type SurveyedFiles,
} from "../../model/records/preflight/survey.ts";
import { compareText } from "../../model/values/text.ts";
import { unlessAborted } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { findInstalled } from "../../os/programs/find-program.ts";
import { interpreterOf } from "../../os/programs/interpreter.ts";
import type { PathsFinding } from "../types.ts";
import { Examiner, type WantedFile } from "./examiner.ts";
import { serviceFiles } from "./units.ts";

function agentFiles({ paths, user, contentUser = user }: PathsFinding): WantedFile[] {
  return paths.flatMap(({ kind, path, realPath, isRestricted }): WantedFile[] => {
    const file = { path, user, granted: isRestricted ? undefined : realPath };
    if (kind === "data" || kind === "replicated") return [];
    if (kind === "damaged" || kind === "unchecked") return [{ ...file, kind, isIndividual: true }];
    if (kind === "programs") return [{ ...file, kind: "program" }];
    if (kind === "individual") return [{ ...file, kind: "content", isIndividual: true }];
    if (kind === "content") return [{ ...file, kind, user: contentUser }];
    return [{ ...file, kind: "configuration", isOptional: kind === "optional" }];
  });
}

async function interpreterFiles(program: WantedFile, entry: SurveyedFile | undefined): Promise<WantedFile[]> {
  const name = program.kind === "program" && entry?.digest !== undefined && (await interpreterOf(program.path));
  const path = name && (await findInstalled(name));
  return path ? [{ ...program, path }] : [];
}

/** Resolves when the signal fires, with the remaining files as unknown. Undefined if the resource names no file. */
export async function surveyFiles(
  request: FilesRequest,
  finding: PathsFinding,
  signal: AbortSignal,
): Promise<SurveyedFiles | undefined> {
  const gaps = [...finding.problems];
  const attempt = <Result>(subject: string, work: Promise<Result[]>, fallback: Result[] = []) =>
    unlessAborted(work, signal).catch((error: unknown) => {
      gaps.push(`${subject} was not examined: ${errorText(error)}`);
      return fallback;
    });

  const { service, added } = request;
  const wanted: WantedFile[] = [
    ...agentFiles(finding),
    ...(service === undefined ? [] : await attempt(service.name, serviceFiles(service, signal))),
  ];
  const user = finding.user ?? wanted.find((file) => file.kind === "program" && file.user !== undefined)?.user;
  wanted.push(...added.map((path) => ({ path, kind: "configuration", user, granted: "/" }) as const));
  if (wanted.length === 0) return undefined;

  const examiner = new Examiner(request, signal);
  const entries = new Map<string, SurveyedFile>();
  const examined = new Set<string>();
  for (const [index, file] of wanted.entries()) {
    const { path, kind } = file;
    // The administrator's entry comes last, and may read more than the agent's.
    if (examined.has(path) && !(added.includes(path) && kind !== "program")) continue;
    examined.add(path);
    if (entries.size >= MAX_SURVEYED_FILES) {
      gaps.push(`It has more than ${MAX_SURVEYED_FILES} files.`);
      break;
    }

    const room = MAX_SURVEYED_FILES - entries.size - (wanted.length - index);
    const found = await attempt(path, examiner.examine(file, room), [{ path, kind, state: "unknown" }]);
    // What is declared of a file outranks what its directory implies.
    for (const entry of found) if (entry.path === path || !entries.has(entry.path)) entries.set(entry.path, entry);
    wanted.push(...(await attempt(path, interpreterFiles(file, found[0]))));
  }

  const [incomplete] = gaps;
  return {
    keyId: examiner.digest(),
    entries: [...entries.values()].sort((left, right) => compareText(left.path, right.path)),
    ...(incomplete !== undefined && { incomplete }),
  };
}
