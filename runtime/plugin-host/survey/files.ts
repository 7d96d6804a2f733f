// Surveys the files of a resource on this node, so that nodes can be compared. The paths come from its agent, its unit
// and its `compare-paths`. See docs/internals/file-surveys.md.
//
// A "gap" is a reason why files may be missing from the list. "Extras" are files such as logs and backups, which are
// listed apart from the entries (examiner.ts).

import {
  type FilesRequest,
  MAX_SURVEYED_FILES,
  type SurveyedFile,
  type SurveyedFiles,
} from "../../model/records/preflight/survey.ts";
import type { SurveyCall } from "../../model/records/preflight/targets.ts";
import { compareText } from "../../model/values/text.ts";
import { unlessAborted } from "../../os/deadline.ts";
import { errorText } from "../../os/errors.ts";
import { printableName } from "../../os/files/raw-names.ts";
import { findInstalled } from "../../os/programs/find-program.ts";
import { interpreterOf } from "../../os/programs/interpreter.ts";
import type { PathsFinding } from "../types.ts";
import { Examiner, MAX_EXTRAS, unexamined, type WantedFile } from "./examiner.ts";
import { surveyIdentities } from "./identities.ts";
import { pathsIn } from "./mentions.ts";
import { findPrivateDirectories } from "./private-directories.ts";
import { serviceFiles } from "./units.ts";

/**
 * The files that the agent declares (`ResourcePaths` in the SDK). Its data is left out, because that is located instead
 * of compared (survey.ts).
 */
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
  if (!name) return [];

  const path = await findInstalled(name);
  if (path === undefined) throw new Error(`Its interpreter ${name} is not in the node's PATH.`);
  return [{ ...program, path }];
}

/** Resolves with the fallback if the work fails or is aborted, and records the gap. */
type WithFallback = <Result>(subject: string, work: Promise<Result>, fallback: Result) => Promise<Result>;

/** Adds files to the list. An entry for a declared file replaces one that only its directory implies. */
function merge(listed: Map<string, SurveyedFile>, found: readonly SurveyedFile[], declared?: string): void {
  for (const file of found) {
    const known = listed.get(file.path);
    if (known === undefined || (!file.isUnnamed && (known.isUnnamed || file.path === declared)))
      listed.set(file.path, file);
  }
}

function sorted(files: Iterable<SurveyedFile>): SurveyedFile[] {
  return [...files].sort((left, right) => compareText(left.path, right.path));
}

/** Examines all wanted files, and the interpreters of the scripts among them, which it appends to `wanted`. */
async function examineAll(examiner: Examiner, wanted: WantedFile[], withFallback: WithFallback, gaps: string[]) {
  const entries = new Map<string, SurveyedFile>();
  const extras = new Map<string, SurveyedFile>();
  const examined = new Set<string>();
  for (const [index, file] of wanted.entries()) {
    const { path } = file;
    // The administrator's entry comes last, and may read more than the agent's.
    if (examined.has(path) && !file.namesAll) continue;
    examined.add(path);
    if (entries.size >= MAX_SURVEYED_FILES) {
      gaps.push(`It has more than ${MAX_SURVEYED_FILES} files.`);
      break;
    }

    // The entries that a directory may fill. One is reserved for each wanted file that is still to come.
    const room = MAX_SURVEYED_FILES - entries.size - (wanted.length - index);
    const found = await withFallback(path, examiner.examine(file, room), { entries: [unexamined(file)], extras: [] });
    merge(entries, found.entries, path);
    merge(extras, found.extras);
    wanted.push(...(await withFallback(path, interpreterFiles(file, found.entries[0]), [])));
  }

  const unlisted = sorted(extras.values()).filter(({ path }) => !entries.has(path));
  return { entries: sorted(entries.values()), extras: abridgedExtras(unlisted) };
}

/** Limits the extras. A last entry stands for the rest, because a gap would keep missing files from being reported. */
function abridgedExtras(extras: readonly SurveyedFile[]): SurveyedFile[] {
  const next = extras[MAX_EXTRAS];
  if (next === undefined) return [...extras];
  return [...extras.slice(0, MAX_EXTRAS), { path: next.path, kind: next.kind, state: "unknown" }];
}

/**
 * Surveys the files of a resource. If the signal fires, the rest are unknown. Undefined if there is nothing to compare.
 */
export async function surveyFiles(
  request: FilesRequest,
  finding: PathsFinding,
  signal: AbortSignal,
  call: Partial<Pick<SurveyCall, "mount" | "parameters">> = {},
): Promise<SurveyedFiles | undefined> {
  const gaps = [...finding.problems];
  const withFallback: WithFallback = (subject, work, fallback) =>
    unlessAborted(work, signal).catch((error: unknown) => {
      gaps.push(`${printableName(subject)} was not examined: ${errorText(error)}`);
      return fallback;
    });

  const { service, added } = request;
  const unit =
    service && (await withFallback(service.name, serviceFiles(service, request.mountPoints, signal), undefined));
  gaps.push(...(unit?.gaps ?? []));

  const wanted = [...agentFiles(finding), ...(unit?.files ?? [])];
  const user = finding.user ?? wanted.find((file) => file.kind === "program" && file.user !== undefined)?.user;
  // `added` are the paths of `compare-paths`. `granted: "/"` lets the node read any file below them.
  wanted.push(...added.map((path) => ({ path, kind: "configuration", user, granted: "/", namesAll: true }) as const));

  const examiner = new Examiner(request, signal);
  const { entries, extras } = await examineAll(examiner, wanted, withFallback, gaps);

  const sources = {
    user: wanted.length === 0 ? undefined : (finding.dataUser ?? finding.user ?? unit?.user),
    mentioned: [...Object.values(call.parameters ?? {}).flatMap(pathsIn), ...(unit?.mentioned ?? [])],
    images: finding.images,
    device: call.mount?.device,
  };
  const identities = await surveyIdentities(sources, request, (id) => examiner.digest(id), signal);
  if (wanted.length + identities.length === 0) return undefined;

  const files = [...entries, ...extras];
  const privateDirectories = await findPrivateDirectories(files, finding, request.mountPoints);
  const [incomplete] = gaps;
  return {
    keyId: examiner.digest(),
    entries,
    ...(incomplete !== undefined && { incomplete }),
    extras,
    ...(identities.length > 0 && { identities }),
    ...(privateDirectories.length > 0 && { privateDirectories }),
  };
}
