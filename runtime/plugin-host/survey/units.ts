// Finds the files of a systemd unit or an init script, and checks that a unit has those without which it cannot start.
//
// Sources: systemctl(1), systemd.exec(5), and the output of systemd 252.

import { basename, resolve } from "node:path";
import type { PreflightResult, RunResult } from "../../../sdk/mod.ts";
import { listProperty, unitProperty } from "../../../sdk/systemd/properties.ts";
import { unitOf } from "../../model/agent-names.ts";
import type { FilesRequest } from "../../model/records/preflight/survey.ts";
import { ownFacts, visibleFacts } from "../../os/files/resource-files.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { ANYBODY_MAY_EXECUTE, findInstalled } from "../../os/programs/find-program.ts";
import { interpreterProblem } from "../../os/programs/interpreter.ts";
import { runCommand } from "../../os/programs/run.ts";
import { isUnknownName } from "../../os/system-names.ts";
import { SYSTEM_PATHS } from "../classes/service-common.ts";
import type { WantedFile } from "./examiner.ts";
import { inputsIn, Mentions, OF_THE_NODE, pathsIn } from "./mentions.ts";

const PROPERTIES = [
  "Id,LoadState,FragmentPath,SourcePath,DropInPaths,Environment,EnvironmentFiles,ConfigurationDirectory,User",
  "Group,DynamicUser,CanStop,WorkingDirectory,RootDirectory,RootImage,BindPaths,BindReadOnlyPaths",
  "ExecCondition,ExecStartPre,ExecStart,ExecStartPost,ExecStop,ExecStopPost",
];
const COMMAND = /^(Exec\w+)=\{ path=(.*?) ; argv\[\]=(.*) ; ignore_errors=(yes|no)/gm;
const ENVIRONMENT_FILE = /^EnvironmentFiles=([^*?\n]*) \(ignore_errors=(yes|no)/gm;
const SEARCH_PATH = /\bPATH=\S+/g;
const ENVIRONMENT_PATTERN = /(?<=^EnvironmentFiles=)\S*[*?]\S*/gm;
/** The files of a unit's credentials, which systemctl does not show. */
const CREDENTIAL = /(?<=^LoadCredential(Encrypted)?=[^:\n]*:)\/\S+/gm;
const HAS_OWN_ROOT = /^(Root(Directory|Image)|Bind(ReadOnly)?Paths)=./m;

export interface ServiceFiles {
  readonly files: readonly WantedFile[];
  /** Why files may be missing from the list. */
  readonly gaps: readonly string[];
  /** The unit's user. Absent for root, and if systemd chooses the uid. */
  readonly user?: string | undefined;
  /** All paths in its commands and settings, also those of its data. */
  readonly mentioned?: readonly string[];
}

export function showArguments(unit: string): string[] {
  return ["show", `--property=${PROPERTIES.join(",")}`, "--", unit];
}

export function showUnit(unit: string, signal: AbortSignal): Promise<RunResult> {
  return runCommand("systemctl", showArguments(unit), {}, { signal, childEnvironment: {} });
}

/** The commands of a unit. Empty if the unit has its own root or mounts, and so sees other files than the node. */
function commandsOf(shown: RunResult) {
  if (HAS_OWN_ROOT.test(shown.stdout)) return [];
  return [...shown.stdout.matchAll(COMMAND)].map(([, phase = "", path = "", line = "", mayFail]) => ({
    phase,
    path,
    args: line.split(" ").slice(1),
    isOptional: mayFail === "yes",
  }));
}

function environmentFiles({ stdout }: RunResult) {
  return [...stdout.matchAll(ENVIRONMENT_FILE)].map(([, path = "", mayLack]) => ({
    path,
    isOptional: mayLack === "yes",
  }));
}

/** Where packages keep the files of a service, which its program finds without being told. */
function customaryPaths(name: string): string[] {
  const settings = [`${name}.conf`, `${name}/${name}.conf`, `default/${name}`, `sysconfig/${name}`, name, `${name}.d`];
  const libraries = ["lib", "lib64", "libexec", "share"].map((directory) => `/usr/${directory}/${name}`);
  return [...settings.map((path) => `/etc/${path}`), ...libraries];
}

/**
 * The files of a unit: its programs, the files that systemd reads for it, and those that its commands and settings
 * mention. `shown` is the output of `systemctl show`. In each file, `granted: "/"` lets the node read it whoever owns
 * it.
 */
export async function unitFiles(shown: RunResult, mountPoints: readonly string[] = []): Promise<ServiceFiles> {
  const user = unitProperty(shown, "User") || undefined;
  const commands = commandsOf(shown);
  const gaps = HAS_OWN_ROOT.test(shown.stdout) ? ["The unit sees other files than the node does."] : [];
  const programs: WantedFile[] = [];
  for (const { phase, path: name, isOptional } of commands) {
    const path = await findInstalled(name);
    // Only ExecStart is checked for the unit's user. The other commands often keep root's privileges.
    if (path)
      programs.push({ path, kind: "program", isOptional, granted: "/", ...(phase === "ExecStart" && { user }) });
    else gaps.push(`${name} is not in the node's PATH.`);
  }

  const fragments = ["FragmentPath", "SourcePath"].flatMap((name) => unitProperty(shown, name) || []);
  const definitions = [...fragments, ...listProperty(shown, "DropInPaths")];
  const environment = environmentFiles(shown);
  const readBySystemd: Pick<WantedFile, "path" | "isOptional">[] = [];
  const mentions = new Mentions(mountPoints);
  for (const path of definitions) {
    const credentials = (await mentions.read(path)).match(CREDENTIAL) ?? [];
    readBySystemd.push({ path }, ...credentials.map((name) => ({ path: name })));
  }

  const directory = unitProperty(shown, "WorkingDirectory").replace(/^[!-]/, "");
  const args = commands.flatMap((command) => command.args);
  const scripts = args.filter((word) => /^[\w.][\w./-]*\.\w+$/.test(word)).map((word) => resolve("/", directory, word));
  const text = [...args, ...scripts, unitProperty(shown, "Environment")].join("\n");
  mentions.add(inputsIn(text.replace(SEARCH_PATH, "")), "mentioned");
  for (const { path } of environment)
    mentions.add(inputsIn((await mentions.read(path)).replace(SEARCH_PATH, "")), "mentioned");

  const configurationDirectories = listProperty(shown, "ConfigurationDirectory").map((name) => `/etc/${name}`);
  mentions.add(
    [...configurationDirectories, ...customaryPaths(basename(unitProperty(shown, "Id"), ".service"))],
    "guessed",
  );
  await mentions.addModules(programs.map(({ path }) => path));
  await mentions.addPatterns(shown.stdout.match(ENVIRONMENT_PATTERN) ?? []);
  await mentions.follow();
  // A script may name the data of the service.
  for (const { path } of programs) await mentions.read(path);

  const settings = [...readBySystemd, ...environment].map(
    (file): WantedFile => ({ ...file, kind: "configuration", granted: "/" }),
  );
  return {
    files: [...programs, ...settings, ...mentions.files(user)].filter(({ path }) => !OF_THE_NODE.test(path)),
    gaps: [...gaps, ...mentions.gaps],
    user: unitProperty(shown, "DynamicUser") === "yes" ? undefined : user,
    mentioned: [...pathsIn(`${directory} ${text}`), ...mentions.allPaths],
  };
}

export async function serviceFiles(
  { manager, name }: NonNullable<FilesRequest["service"]>,
  mountPoints: readonly string[],
  signal: AbortSignal,
): Promise<ServiceFiles> {
  const { initScripts, runtimeDirectory } = SYSTEM_PATHS;
  if (manager === "lsb" || (manager === "service" && ownFacts(runtimeDirectory) === undefined)) {
    const mentions = new Mentions(mountPoints);
    mentions.add(customaryPaths(name), "guessed");
    await mentions.follow();
    const script: WantedFile = { path: `${initScripts}/${name}`, kind: "program", granted: "/" };
    return { files: [script, ...mentions.files()], gaps: mentions.gaps };
  }

  const shown = await showUnit(unitOf(name), signal);
  if (unitProperty(shown, "LoadState") !== "loaded") throw new Error("systemd cannot load it.");
  return await unitFiles(shown, mountPoints);
}

async function checkAccounts(shown: RunResult): Promise<PreflightResult> {
  if (unitProperty(shown, "DynamicUser") === "yes") return "ready";

  for (const [property, database] of [
    ["User", "passwd"],
    ["Group", "group"],
  ] as const) {
    const name = unitProperty(shown, property);
    if (!/^[a-z_]/i.test(name) || !(await isUnknownName(database, name))) continue;
    return {
      notReady: `${unitProperty(shown, "Id")} has ${property}=${name}, which does not exist. Create it.`,
      cause: "local",
    };
  }
  return "ready";
}

/** Checks that a unit's programs, environment files and accounts exist. `shown` is the output for `showArguments`. */
export async function checkUnitFiles(shown: RunResult): Promise<PreflightResult> {
  const unit = unitProperty(shown, "Id");
  const commands = commandsOf(shown).filter(({ phase }) => phase.startsWith("ExecStart"));

  for (const file of [...commands, ...environmentFiles(shown)]) {
    if (file.isOptional || OF_THE_NODE.test(file.path)) continue;
    const path = await findInstalled(file.path);
    if (path === undefined) return { unknown: `${unit} runs ${file.path}, which is not in the node's PATH.` };

    const lacks = (notReady: string): PreflightResult => ({ notReady, cause: "file", path });
    const facts = await visibleFacts(path);
    if (facts === undefined) return lacks(`${unit} needs ${path}, which does not exist. Install it.`);
    if (!("phase" in file)) continue;

    if (facts.size === 0 || (facts.mode & ANYBODY_MAY_EXECUTE) === 0)
      return lacks(`${unit} runs ${path}, which is empty or not executable. Install it again.`);
    // With a PATH of its own, the unit may find an interpreter that the node does not.
    const problem = await interpreterProblem({ program: path, directory: "/", path: environmentFor({})["PATH"] });
    if (problem !== undefined)
      return /^Environment(=.*PATH=|Files=.)/m.test(shown.stdout) ? { unknown: problem } : lacks(problem);
  }
  return await checkAccounts(shown);
}
