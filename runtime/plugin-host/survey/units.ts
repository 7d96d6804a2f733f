// Finds the files of a systemd unit or an init script, and checks that a unit has those without which it cannot start.
//
// Sources: systemctl(1), systemd.exec(5), and the output of systemd 252.

import { basename, dirname, extname, join, resolve } from "node:path";
import { isInputPath } from "../../../sdk/daemon/paths.ts";
import type { PreflightResult, RunResult } from "../../../sdk/mod.ts";
import { listProperty, unitProperty } from "../../../sdk/systemd/properties.ts";
import { unitOf } from "../../model/agent-names.ts";
import type { FilesRequest } from "../../model/records/preflight/survey.ts";
import { fileCall, ownFacts, readOwnFile, visibleFacts } from "../../os/files/resource-files.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { ANYBODY_MAY_EXECUTE, findInstalled } from "../../os/programs/find-program.ts";
import { interpreterProblem } from "../../os/programs/interpreter.ts";
import { runCommand } from "../../os/programs/run.ts";
import { isUnknownName } from "../../os/system-names.ts";
import { SYSTEM_PATHS } from "../classes/service-common.ts";
import type { WantedFile } from "./examiner.ts";

const PROPERTIES = [
  "Id,LoadState,FragmentPath,SourcePath,DropInPaths,Environment,EnvironmentFiles,ConfigurationDirectory,User",
  "Group,DynamicUser,WorkingDirectory,RootDirectory,RootImage,BindPaths,BindReadOnlyPaths",
  "ExecCondition,ExecStartPre,ExecStart,ExecStartPost,ExecStop,ExecStopPost",
];
const COMMAND = /^(Exec\w+)=\{ path=(.*?) ; argv\[\]=(.*) ; ignore_errors=(yes|no)/gm;
const ENVIRONMENT_FILE = /^EnvironmentFiles=([^*?\n]*) \(ignore_errors=(yes|no)/gm;
/** systemctl does not show these. */
const CREDENTIAL = /(?<=^LoadCredential(Encrypted)?=[^:\n]*:)\/\S+/gm;
const ABSOLUTE_PATH = /(?<![\w./})-])\/[^\s"',:;()<>\\]+/g;
/** Generated files, such as the cluster's own drop-in, and those that describe the machine. */
const OF_THE_NODE =
  /^\/((var\/)?run\/|etc\/(host(name|s)|mailname|machine-id|resolv\.conf|passwd|group|shadow|[fm]s?tab)$)/;
const MAX_SCANNED_BYTES = 256 * 1024;
const MAX_MENTIONED_PATHS = 64;
/** In an application's own directory, and in a language that imports its neighbours. */
const APPLICATION_SCRIPT = /(?<!\/s?bin)\/[^/]+\.(py|[cm]?[jt]s|rb|php|lua)$/;

export function showArguments(unit: string): string[] {
  return ["show", `--property=${PROPERTIES.join(",")}`, "--", unit];
}

export function showUnit(unit: string, signal: AbortSignal): Promise<RunResult> {
  return runCommand("systemctl", showArguments(unit), {}, { signal, childEnvironment: {} });
}

/** None if the unit sees other files than the node does. */
function commandsOf(shown: RunResult) {
  if (/^(Root(Directory|Image)|Bind(ReadOnly)?Paths)=./m.test(shown.stdout)) return [];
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

/** Without comments. Empty for anything but a text file on the node's own file systems. */
function settingsIn(path: string): string {
  const bytes = ownFacts(path)?.type === "file" ? readOwnFile(path, MAX_SCANNED_BYTES) : undefined;
  return bytes === undefined || bytes.includes(0) ? "" : bytes.toString().replace(/^[ \t]*(;|\/\/).*|#.*/gm, "");
}

function inputsIn(text: string): string[] {
  const paths = (text.match(ABSOLUTE_PATH) ?? []).map((path) => resolve(path));
  return paths.filter((path) => isInputPath(path) && !OF_THE_NODE.test(path));
}

/** Where packages keep the files of a service, which its program finds without being told. */
function customaryPaths(name: string): string[] {
  const settings = [`${name}.conf`, `${name}/${name}.conf`, `default/${name}`, `sysconfig/${name}`, name, `${name}.d`];
  const libraries = ["lib", "lib64", "libexec", "share"].map((directory) => `/usr/${directory}/${name}`);
  return [...settings.map((path) => `/etc/${path}`), ...libraries];
}

/** These paths, and those that the settings among them mention. They are guesses, so all are optional. */
function withMentioned(paths: readonly string[], user?: string): WantedFile[] {
  const found = new Set(paths);
  for (const path of found) {
    const mentioned = /^\/etc\/|\.(conf|cfg|ini|ya?ml|toml)$/.test(path) ? inputsIn(settingsIn(path)) : [];
    for (const next of mentioned) if (found.size < MAX_MENTIONED_PATHS) found.add(next);
  }
  return [...found].map((path) => ({ path, kind: "configuration", user, isOptional: true, granted: "/" }));
}

/** The modules beside a script. None in a large directory, of which each node would list another part. */
async function modulesBeside(script: string): Promise<string[]> {
  if (!APPLICATION_SCRIPT.test(script) || ownFacts(script)?.type !== "file") return [];

  const entries = await fileCall("list", dirname(script), MAX_MENTIONED_PATHS + 1);
  if (entries.length > MAX_MENTIONED_PATHS) return [];
  return entries.flatMap(({ name }) => (extname(name) === extname(script) ? join(dirname(script), name) : [])).sort();
}

export async function unitFiles(shown: RunResult): Promise<WantedFile[]> {
  const user = unitProperty(shown, "User") || undefined;
  const commands = commandsOf(shown);
  const programs: WantedFile[] = [];
  for (const { phase, path: name, isOptional } of commands) {
    const path = await findInstalled(name);
    // The other commands often keep root's privileges.
    if (path)
      programs.push({ path, kind: "program", isOptional, granted: "/", ...(phase === "ExecStart" && { user }) });
  }

  const fragments = ["FragmentPath", "SourcePath"].flatMap((name) => unitProperty(shown, name) || []);
  const definitions = [...fragments, ...listProperty(shown, "DropInPaths")];
  const credentials = definitions.flatMap((path) => settingsIn(path).match(CREDENTIAL) ?? []);
  const environment = environmentFiles(shown);
  const readBySystemd = [...[...definitions, ...credentials].map((path) => ({ path })), ...environment];

  const directory = unitProperty(shown, "WorkingDirectory").replace(/^[!-]/, "");
  const args = commands.flatMap((command) => command.args);
  const scripts = args.filter((word) => /^[\w.][\w./-]*\.\w+$/.test(word)).map((word) => resolve("/", directory, word));
  const variables = [unitProperty(shown, "Environment"), ...environment.map(({ path }) => settingsIn(path))];
  const inputs = [
    ...inputsIn([...args, ...scripts, ...variables].join("\n").replace(/\bPATH=\S+/g, "")),
    ...listProperty(shown, "ConfigurationDirectory").map((name) => `/etc/${name}`),
    ...customaryPaths(basename(unitProperty(shown, "Id"), ".service")),
  ];

  for (const path of new Set([...programs.map((program) => program.path), ...inputs]))
    inputs.push(...(await modulesBeside(path)));

  const settings = readBySystemd.map((file): WantedFile => ({ ...file, kind: "configuration", granted: "/" }));
  return [...programs, ...settings, ...withMentioned(inputs, user)].filter(({ path }) => !OF_THE_NODE.test(path));
}

export async function serviceFiles(
  { manager, name }: NonNullable<FilesRequest["service"]>,
  signal: AbortSignal,
): Promise<WantedFile[]> {
  const { initScripts, runtimeDirectory } = SYSTEM_PATHS;
  if (manager === "lsb" || (manager === "service" && ownFacts(runtimeDirectory) === undefined))
    return [{ path: `${initScripts}/${name}`, kind: "program", granted: "/" }, ...withMentioned(customaryPaths(name))];

  const shown = await showUnit(unitOf(name), signal);
  if (unitProperty(shown, "LoadState") !== "loaded") throw new Error("systemd cannot load it.");
  return await unitFiles(shown);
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

/** `shown`: the output for `showArguments`. */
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
