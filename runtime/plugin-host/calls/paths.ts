// Checks the configuration files and data paths that an agent declares. The node may read a configuration file, so it
// must be within the agent's read permission, also after its links are resolved. Of data, only the location is used,
// and the agent does not learn it.

import * as Type from "typebox";
import { Compile } from "typebox/compile";
import { absolutePath, type PathRequest } from "../../../sdk/grants/requests.ts";
import { oneLine } from "../../model/one-line.ts";
import { closed } from "../../model/values/schema.ts";
import { errorText } from "../../os/errors.ts";
import { followTrustedLinks } from "../capabilities/files/links.ts";
import { grantedSpelling, intendedPath } from "../capabilities/files/paths.ts";
import type { CheckedPath, PathsFinding } from "../types.ts";
import type { Instance } from "./instance.ts";

/** Of each kind. */
const MAX_PATHS = 256;
/** PATH_MAX of Linux. */
const MAX_PATH_LENGTH = 4_096;
const MAX_PROBLEMS = 16;

const pathList = Type.Optional(Type.Array(Type.String({ maxLength: MAX_PATH_LENGTH })));
const declaration = Compile(
  closed({ configuration: pathList, data: pathList, replicated: pathList, incomplete: Type.Optional(Type.String()) }),
);

/** The path need not exist: its file system may be mounted on another node. */
async function checkedPath(
  { grants, redact }: Instance,
  kind: CheckedPath["kind"],
  written: string,
): Promise<CheckedPath> {
  if (redact(written) !== written || /\p{Cc}/u.test(written))
    throw new Error(`The path ${written} contains a secret or a control character.`);

  const path = absolutePath(written);
  const request: PathRequest = { kind: "read", path };
  if (kind === "configuration") grants.check(request);

  const realPath = await followTrustedLinks(path, () => true);
  if (kind === "configuration" && realPath !== (await intendedPath(grants, request, true)))
    grants.check({ kind: "read", path: await grantedSpelling(grants, request, realPath) });
  return { kind, path, realPath };
}

export async function checkPaths(answer: unknown, instance: Instance, signal: AbortSignal): Promise<PathsFinding> {
  if (!declaration.Check(answer))
    return { paths: [], problems: ["The agent's paths are not a ResourcePaths; this is a bug of the agent."] };

  const paths: CheckedPath[] = [];
  const problems = answer.incomplete === undefined ? [] : [answer.incomplete];
  for (const kind of ["configuration", "data", "replicated"] as const) {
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
  return { paths, problems: problems.slice(0, MAX_PROBLEMS).map((text) => oneLine(instance.redact(text))) };
}
