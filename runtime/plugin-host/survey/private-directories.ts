// Finds the directories whose file names read-only users must not learn from a survey.

import { isAnyWithin } from "../../model/records/preflight/suppliers.ts";
import type { SurveyedFile } from "../../model/records/preflight/survey.ts";
import { resultWithin } from "../../os/deadline.ts";
import { visibleFacts } from "../../os/files/resource-files.ts";
import { followLinks } from "../capabilities/files/links.ts";
import type { PathsFinding } from "../types.ts";
import { ANYBODY, accessChecker, EXECUTE, READ } from "./access.ts";

/**
 * The timeout for a file system that hangs. It is short, because the survey may have waited for the same one already.
 */
const LOOKUP_TIMEOUT_MS = 3_000;

/** The directories above a path, the outermost first, and without the root. */
function directoriesAbove(path: string): string[] {
  return [...path.matchAll(/(?<=.)\//g)].map(({ index }) => path.slice(0, index));
}

/**
 * The outermost directories above these files that not every user may list. One that cannot be examined counts too. A
 * directory of replicated data that root does not own never counts, because the server chooses the names in it.
 */
export async function findPrivateDirectories(
  files: readonly SurveyedFile[],
  { paths }: PathsFinding,
  mountPoints: readonly string[],
): Promise<string[]> {
  const mayUse = accessChecker();
  const data = paths.flatMap(({ kind, path, realPath }) => (kind === "replicated" ? [path, realPath] : []));

  const isPrivate = async (directory: string): Promise<boolean> => {
    // A name with escaped bytes cannot be looked up, so the directory counts as private.
    if (directory.includes("\\x") && (await visibleFacts(directory)) === undefined) return true;

    const path = await followLinks(directory);
    const facts = await visibleFacts(path);
    if (facts === undefined || (facts.uid !== 0 && isAnyWithin([path], data))) return false;
    return !(await mayUse(path, facts, ANYBODY, READ)) || !(await mayUse(path, facts, ANYBODY, EXECUTE));
  };

  const found: string[] = [];
  const named = files.flatMap(({ path, realPath }) => [path, realPath ?? []].flat());
  for (const directory of new Set(named.flatMap(directoriesAbove))) {
    // Nothing is opened on a file system resource, so only the agent has named what is listed there.
    if (isAnyWithin([directory], [...found, ...mountPoints])) continue;

    const verdict = isPrivate(directory).catch(() => true);
    if ((await resultWithin(LOOKUP_TIMEOUT_MS, verdict)) ?? true) found.push(directory);
  }
  return found.sort();
}
