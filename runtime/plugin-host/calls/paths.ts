// Validates the paths that an agent declares for its service (`ResourcePaths` in the SDK). The node compares those
// files between nodes (../survey/), and an agent must not learn from that what it may not read. So a path is marked
// `isRestricted` if it is outside the agent's read permission, before or after its links are resolved. Data paths need
// no permission: only their location is used, and the agent does not learn it.

import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { absolutePath, type PathRequest } from "../../../sdk/grants/requests.ts";
import { given } from "../../kernel/objects.ts";
import { oneLine } from "../../model/one-line.ts";
import { closed } from "../../model/values/schema.ts";
import { errorText } from "../../os/errors.ts";
import { visibleFacts } from "../../os/files/resource-files.ts";
import { findInstalled } from "../../os/programs/find-program.ts";
import { followLinks } from "../capabilities/files/links.ts";
import { grantedSpelling, intendedPath } from "../capabilities/files/paths.ts";
import type { CheckedPath, PathsFinding } from "../types.ts";
import type { Instance } from "./instance.ts";

/** The most paths of each kind. */
const MAX_PATHS = 256;
/** PATH_MAX of Linux. */
const MAX_PATH_LENGTH = 4_096;
const MAX_PROBLEMS = 16;
const MAX_IMAGES = 16;

/** If a path is declared twice, the earlier kind counts. */
const KINDS = [
  "damaged",
  "programs",
  "individual",
  "configuration",
  "content",
  "optional",
  "unchecked",
  "data",
  "replicated",
] as const;

const userName = Type.Optional(Type.String({ maxLength: 256, pattern: "^[^-]" }));
const pathList = Type.Optional(Type.Array(Type.String({ maxLength: MAX_PATH_LENGTH })));
const declaration = Compile(
  closed({
    programs: pathList,
    individual: pathList,
    configuration: pathList,
    content: pathList,
    optional: pathList,
    user: userName,
    contentUser: userName,
    dataUser: userName,
    images: Type.Optional(Type.Record(Type.String(), Type.String(), { maxProperties: MAX_IMAGES })),
    data: pathList,
    replicated: pathList,
    damaged: pathList,
    unchecked: pathList,
    incomplete: Type.Optional(Type.String()),
  }),
);

const isData = (kind: CheckedPath["kind"]): boolean => kind === "data" || kind === "replicated";

/** Resolves and checks one declared path. It need not exist, because its file system may be mounted on another node. */
async function checkedPath(
  { grants, redact }: Instance,
  kind: CheckedPath["kind"],
  written: string,
): Promise<CheckedPath> {
  if (redact(written) !== written || /\p{Cc}/u.test(written))
    throw new Error(`The path ${written} contains a secret or a control character.`);

  const located = kind === "programs" ? await findInstalled(written) : written;
  if (located === undefined) throw new Error(`The program ${written} is not installed.`);

  const path = absolutePath(located);
  const realPath = await followLinks(path);
  return {
    kind,
    path,
    realPath,
    ...(!isData(kind) && !(await mayRead(grants, path, realPath)) && { isRestricted: true }),
  };
}

/** Whether the agent may read the path. For a directory, it needs the permission for everything below. */
async function mayRead(grants: Instance["grants"], path: string, realPath: string): Promise<boolean> {
  const below = (await visibleFacts(realPath))?.type === "directory" ? "/any/file" : "";
  const allows = (name: string) => grants.allows({ kind: "read", path: name + below });
  const request: PathRequest = { kind: "read", path };
  if (!allows(path)) return false;

  return (
    realPath === (await intendedPath(grants, request, true)) || allows(await grantedSpelling(grants, request, realPath))
  );
}

/**
 * Checks the result of an agent's `paths`. A path that cannot be used is left out, with a problem. For a data path,
 * that problem is also the `failure` of the result.
 */
export async function checkPaths(answer: unknown, instance: Instance, signal: AbortSignal): Promise<PathsFinding> {
  if (!declaration.Check(answer))
    throw new Error("The agent's paths are not a ResourcePaths; this is a bug of the agent.");

  const paths: CheckedPath[] = [];
  const gaps = answer.incomplete === undefined ? [] : [answer.incomplete];
  const failures: string[] = [];
  for (const kind of KINDS) {
    const problems = isData(kind) ? failures : gaps;
    const declared = [...new Set(answer[kind])].sort();
    if (declared.length > MAX_PATHS) problems.push(`The agent declares more than ${MAX_PATHS} ${kind} paths.`);

    for (const path of declared.slice(0, MAX_PATHS)) {
      signal.throwIfAborted();
      try {
        paths.push(await checkedPath(instance, kind, path));
      } catch (error) {
        problems.push(errorText(error));
      }
    }
  }

  const problems = [...failures, ...gaps].slice(0, MAX_PROBLEMS).map((text) => oneLine(instance.redact(text)));
  const { user, contentUser, dataUser, images } = answer;
  const failure = failures.length > 0 ? problems[0] : undefined;
  return { paths, problems, ...given({ user, contentUser, dataUser, images, failure }) };
}
