// Decides whether a process is a copy of a daemon: first whether it runs the daemon's code, and then whether it is the
// same service. docs/daemon-agents.md states the rule.

import { basename, dirname, extname, resolve } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { isInterpreter } from "../../../sdk/grants/interpreters.ts";
import type { CopyOptions, DaemonCopy, ListenAddress } from "../../../sdk/mod.ts";
import { given } from "../../kernel/objects.ts";
import { liveThread } from "../../os/processes/inspect.ts";
import type { Listener } from "../../os/processes/listeners.ts";
import { readMemoryFile } from "../../os/processes/memory-files.ts";
import { processFacts, procLink, procText } from "../../os/processes/proc.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { findProgram, placesOf } from "../../os/programs/find-program.ts";
import { interpreterOf } from "../../os/programs/interpreter.ts";
import { findAccount } from "../../os/programs/user.ts";
import { followTrustedLinks } from "./files/links.ts";

/** Each runs unrelated services, which its arguments name. */
const RUNTIME = /^((python|perl|ruby|php|lua|tclsh)[\d.]*|node(js)?|deno|bun|java|dotnet|mono(-sgen)?|beam(\.smp)?)$/;
const CODE_FILE = /\.([cm]?[jt]s|py|pl|rb|php|lua|tcl|[jw]ar|dll|exe)$/;
const CONTAINER_TOOL = /^(docker|podman)$/;
/** The length to which the kernel cuts the name of a process. */
const NAME_CHARACTERS = 15;

type Likeness = "same" | "other" | "unknown";

export interface DeclaredCommand extends CopyOptions {
  readonly program: string;
  readonly args: readonly string[];
  readonly addresses: readonly ListenAddress[];
}

export interface Target extends DeclaredCommand {
  /** The program's path, before and after links are resolved. If it is not installed, each path that it could have. */
  readonly files: readonly string[];
  readonly names: readonly string[];
  /** Present if the program is a script. */
  readonly interpreter?: string;
}

interface Candidate {
  readonly pid: number;
  readonly thread: number;
  readonly directory: string;
  /** The first word of its command line, which it may have overwritten. */
  readonly title: string;
  readonly words: readonly string[];
}

/** A broken file system must not fail the search, and thus a stop. */
function realPath(path: string): Promise<string> {
  return followTrustedLinks(path, () => true).catch(() => path);
}

export async function resolveTarget(command: DeclaredCommand): Promise<Target> {
  const { program, directory, env } = command;
  const where = { program, directory: directory ?? "/", path: environmentFor({}, env)["PATH"] };
  const file = await findProgram(where);
  const places = file === undefined ? placesOf(where) : [file];
  const files = [...places, ...(await Promise.all(places.map(realPath)))];

  return {
    ...command,
    ...given({ directory: directory && (await realPath(directory)), interpreter: file && (await interpreterOf(file)) }),
    files,
    names: files.map((path) => basename(path)),
  };
}

/** A container has its own files and addresses, so the same command is another service there. */
function isInContainer(thread: number): boolean {
  return ["pid", "net"].some((kind) => {
    const namespace = procLink(`${thread}/ns/${kind}`);
    return namespace !== undefined && namespace !== procLink(`self/ns/${kind}`);
  });
}

/** An upgrade deletes the executable. That of another user's process is visible only to root. */
function executableOf(thread: number): string | undefined {
  return procLink(`${thread}/exe`)?.replace(/ \(deleted\)$/, "");
}

/** Rules out most processes without reading their command lines. */
export function mayRun(pid: number, target: Target): boolean {
  const executable = executableOf(pid);
  return executable === undefined || target.interpreter !== undefined || target.files.includes(executable);
}

/** The arguments after the target's program; undefined if the process runs another program. */
function argumentsOf({ thread, directory, title, words }: Candidate, target: Target): readonly string[] | undefined {
  if (isInContainer(thread)) return undefined;
  if (target.interpreter === undefined)
    return [target.program, ...target.files].includes(executableOf(thread) ?? title) ? words : undefined;

  const at = words.findIndex((word) => !word.startsWith("-"));
  const script = resolve(directory, words[at] ?? "");
  return isInterpreter(basename(title)) && target.files.includes(script) ? words.slice(at + 1) : undefined;
}

async function hasSettings({ pid, thread, directory }: Candidate, target: Target): Promise<boolean> {
  if (target.directory !== undefined && directory !== target.directory) return false;

  const variables = (await readMemoryFile(pid, "environ", thread)).split("\0");
  return Object.entries(target.env ?? {}).every(([name, value]) => variables.includes(`${name}=${value}`));
}

/** Without a declared user, the daemon may change to any. */
function ownerOf({ thread }: Candidate, { user }: Target): "declared" | "root" | "other" {
  const uid = Number(/^Uid:\s+(\d+)/m.exec(procText(`${thread}/status`) ?? "")?.[1]);
  if (user === undefined || uid === findAccount(user)?.uid) return "declared";
  return uid === 0 ? "root" : "other";
}

/** Makes two words of `--option=value`. */
function splitOptions(words: readonly string[]): string[] {
  return words.flatMap((word) => /^(-[^=]+)=(.*)$/.exec(word)?.slice(1) ?? word);
}

/** The words that are not options, with real paths for files. */
function operandsOf(words: readonly string[], directory = "/"): Promise<string[]> {
  const operands = splitOptions(words).filter((word) => !word.startsWith("-"));
  const isFile = (word: string) => /^[^:\s]*\//.test(word) || CODE_FILE.test(word);
  return Promise.all(operands.map((word) => (isFile(word) ? realPath(resolve(directory, word)) : word)));
}

/** Whether its arguments or its directory are among the declared paths, or it names another file in place of one. */
async function filesOf({ words, directory }: Candidate, { args, paths = [] }: Target): Promise<Likeness> {
  const declared = await Promise.all(paths.map(realPath));
  const operands = await operandsOf(words, directory);
  if ([".", ...operands].some((word) => declared.includes(resolve(directory, word)))) return "same";

  // A daemon that has changed to the root directory no longer shows what a relative path meant.
  const mayBeDeclared = (word: string) => paths.some((path) => path.endsWith(`/${word.replace(/^(\.\.?\/)+/, "")}`));
  if (directory === "/" && splitOptions(words).some(mayBeDeclared)) return "unknown";

  const isReplaced = (path: string, option = "") =>
    (option.startsWith("-") && splitOptions(words).includes(option)) ||
    (extname(path) !== "" && operands.some((word) => extname(word) === extname(path)));
  const hasOther = splitOptions(args).some((word, at, all) => paths.includes(word) && isReplaced(word, all[at - 1]));
  return hasOther ? "other" : "unknown";
}

/** Whether the process or an ancestor is named after the program, as with another build or `npm start`. */
function hasNameInAncestry(pid: number, { names }: Target): boolean {
  for (let ancestor = pid; ancestor > 1; ancestor = processFacts(ancestor)?.parent ?? 0) {
    const [shown] = (procText(`${ancestor}/comm`) ?? "").split(/[\s:]/);
    if (names.some((name) => name.slice(0, NAME_CHARACTERS) === shown)) return true;
  }
  return false;
}

function isRuntime(name: string): boolean {
  return RUNTIME.test(name);
}

/** Such as a shell or `env`, which can turn into any program. */
function isWrapper(name: string): boolean {
  return (isInterpreter(name) && !isRuntime(name)) || CONTAINER_TOOL.test(name);
}

/** Virtual environments share one executable, which takes its libraries from where it was called. */
async function isOtherEnvironment({ pid, thread, title, directory }: Candidate, target: Target): Promise<boolean> {
  if (!target.names.some(isRuntime)) return false;

  const path = /(?:^|\0)PATH=([^\0]*)/.exec(await readMemoryFile(pid, "environ", thread))?.[1];
  const called = await findProgram({ program: title, directory, path });
  if (called === undefined) return false;
  return (await realPath(dirname(called))) !== (await realPath(dirname(target.files[0] ?? "/")));
}

async function codeOf(candidate: Candidate, target: Target): Promise<Likeness> {
  const { pid, thread, title, words, directory } = candidate;
  const { names, interpreter } = target;
  if (names.some(isWrapper)) return "unknown";

  const hasProgram = argumentsOf(candidate, target) !== undefined;
  const hidesScript = isRuntime(basename(executableOf(thread) ?? "")) && !isRuntime(basename(title));
  if (!names.some(isRuntime)) {
    if (hasProgram) return "same";
    const isHidden = interpreter !== undefined && (isWrapper(interpreter) || hidesScript);
    return isHidden || hasNameInAncestry(pid, target) ? "unknown" : "other";
  }

  const wanted = await operandsOf(target.args, target.directory);
  const operands = await operandsOf(words, directory);
  const shared = wanted.filter((word) => operands.includes(word));
  if (wanted.length > 0 && shared.length === wanted.length)
    return hasProgram && !(await isOtherEnvironment(candidate, target)) ? "same" : "unknown";
  return (hasProgram && hidesScript) || shared.some((word) => CODE_FILE.test(word)) ? "unknown" : "other";
}

/** A script counts by its path, however that is spelled. */
function hasArguments(candidate: Candidate, target: Target): boolean {
  const withPaths = (words: readonly string[] | undefined, directory = "/") =>
    words?.map((word) => (/^[^-\s]\S*$/.test(word) && CODE_FILE.test(word) ? resolve(directory, word) : word));
  const found = withPaths(argumentsOf(candidate, target), candidate.directory);
  return isDeepStrictEqual(found, withPaths(target.args, target.directory));
}

/** It is the daemon's executable, has replaced its arguments by a title, and works in a declared path. */
async function hidesCommand(candidate: Candidate, target: Target): Promise<boolean> {
  const [, name] = /^(\S+?):? /.exec(candidate.title) ?? [];
  if (name === undefined || !target.names.includes(basename(name)) || target.names.some(isRuntime)) return false;
  return (await codeOf(candidate, target)) === "same" && (await filesOf(candidate, target)) === "same";
}

async function hasCommand(candidate: Candidate, target: Target): Promise<boolean> {
  // One executable can be several programs, by the name under which it is called.
  const hasName = target.interpreter !== undefined || target.names.includes(basename(candidate.title));
  if (!hasName || !hasArguments(candidate, target)) return false;
  if (!(await hasSettings(candidate, target)) || (await isOtherEnvironment(candidate, target))) return false;

  const owner = ownerOf(candidate, target);
  return owner === "declared" || (owner === "root" && (await filesOf(candidate, target)) === "same");
}

/** Whether a listener with the daemon's code would be the same service. */
async function serviceOf(candidate: Candidate, held: readonly Listener[], target: Target): Promise<Likeness> {
  const files = await filesOf(candidate, target);
  if (files === "other") return "other";
  if (held.every(({ overlap }) => overlap === "narrower")) return "unknown";
  if (files === "same") return "same";
  if (ownerOf(candidate, target) === "other") return "unknown";
  // Declared paths are what tells two instances apart, so the address alone is then no proof.
  if (!target.paths?.length && held.some(({ overlap }) => overlap === "exact")) return "same";

  // For a runtime, `codeOf` has compared the arguments.
  const isSameCall = target.names.some(isRuntime) || hasArguments(candidate, target);
  return isSameCall && (await hasSettings(candidate, target)) ? "same" : "unknown";
}

/** `held`: its sockets at the daemon's addresses. Undefined if it has nothing in common with the daemon. */
export async function matchOf(
  pid: number,
  [title = "", ...words]: readonly string[],
  held: readonly Listener[],
  target: Target,
): Promise<DaemonCopy["match"] | undefined> {
  const thread = liveThread(pid);
  const candidate = { pid, thread, title, words, directory: procLink(`${thread}/cwd`) ?? "/" };
  if (await hasCommand(candidate, target)) {
    // Without the address, it is still starting, or its environment makes it another instance.
    const lacksAddress = target.addresses.length > 0 && held.length === 0;
    return lacksAddress && (await filesOf(candidate, target)) !== "same" ? "possible" : "command";
  }
  if (held.length === 0) return (await hidesCommand(candidate, target)) ? "command" : undefined;

  const code = await codeOf(candidate, target);
  const service = code === "other" ? "other" : await serviceOf(candidate, held, target);
  if (service === "other") return "address";
  return code === "same" && service === "same" ? "program" : "possible";
}
