// `ctx.daemon.check`: looks for what the start of a daemon needs, in the same way as the start, and starts nothing.
//
// The `cause` of a result tells the cluster whether starting another resource could help: a missing `file` may be on a
// file system that is not mounted here yet, whereas no resource supplies what is `local`.

import { dirname, resolve } from "node:path";
import { type DaemonOptions, isAgentError, type NotReady, type PreflightResult } from "../../../sdk/mod.ts";
import { visibleFacts } from "../../os/files/resource-files.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { ANYBODY_MAY_EXECUTE, findProgram } from "../../os/programs/find-program.ts";
import { interpreterOf, interpreterProblem } from "../../os/programs/interpreter.ts";
import { type RunContext, runCommand } from "../../os/programs/run.ts";
import { startWith } from "../../os/programs/user.ts";

function missing(path: string, notReady: string): NotReady {
  return { notReady, cause: "file", path };
}

function privilegeProblem(program: string, options: DaemonOptions): string | undefined {
  try {
    startWith(options, { program, args: [] }, (variables) => variables, "cannot be started");
    return undefined;
  } catch (error) {
    if (!isAgentError(error)) throw error;
    return error.message;
  }
}

/**
 * Checks that the daemon's user can read its script. A binary needs no check, because it is executed before the node's
 * privileges end, but an interpreter opens its script afterwards. The kernel is asked, so ACLs count too.
 */
async function checkScriptAccess(
  file: string,
  { user, group }: DaemonOptions,
  context: RunContext,
): Promise<PreflightResult> {
  if (user === undefined || (await interpreterOf(file)) === undefined) return "ready";

  const identity = { user, ...(group === undefined ? {} : { group }) };
  const { code } = await runCommand("test", ["-r", file], { ...identity, allowFailure: true }, context);
  if (code === 0) return "ready";
  return missing(file, `The user ${user} cannot read ${file}: check its permissions, and those of its directories.`);
}

async function checkProgram(
  program: string,
  directory: string,
  options: DaemonOptions,
  context: RunContext,
): Promise<PreflightResult> {
  const search = { program, directory, path: environmentFor({}, options.env)["PATH"] };
  const found = await findProgram(search);
  if (found === undefined) {
    const notReady = `The program ${program} is not installed: install it, or correct its path.`;
    if (program.includes("/")) return missing(resolve(directory, program), notReady);
    // A PATH of the resource's own may lead to a shared file system.
    return { notReady, cause: options.env?.["PATH"] === undefined ? "local" : "file" };
  }

  if ((((await visibleFacts(found))?.mode ?? 0) & ANYBODY_MAY_EXECUTE) === 0)
    return missing(found, `The program ${found} is not executable: check its permissions.`);

  const problem = await interpreterProblem({ ...search, program: found });
  return problem === undefined
    ? await checkScriptAccess(found, options, context)
    : { notReady: problem, cause: "file" };
}

/**
 * Checks whether a daemon could start. The user comes first: no other resource can supply it, so that result holds even
 * while the resource's dependencies are stopped here.
 */
export async function checkDaemonStart(
  program: string,
  options: DaemonOptions,
  context: RunContext,
): Promise<PreflightResult> {
  const problem = privilegeProblem(program, options);
  if (problem !== undefined) return { notReady: problem, cause: "local" };

  const directory = resolve("/", options.directory ?? "/");
  const ofProgram = await checkProgram(program, directory, options, context);
  if (ofProgram !== "ready") return ofProgram;

  if ((await visibleFacts(directory))?.type !== "directory")
    return missing(directory, `The working directory ${directory} does not exist.`);

  const logs = dirname(resolve("/", options.logFile ?? "/"));
  if ((await visibleFacts(logs))?.type !== "directory")
    return missing(logs, `The directory of the log file, ${logs}, does not exist.`);
  return "ready";
}
