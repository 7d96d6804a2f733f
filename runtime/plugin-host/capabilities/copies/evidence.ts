// Collects the evidence of what a candidate process has in common with a target, which is a daemon's declared command
// (target.ts). rule.ts draws the conclusion.
//
// `Evidence` in rule.ts explains each value, and docs/reference/daemon-copies.md has the rules. Files are compared by
// their identity (`Files.identify`) instead of their path, because the process may see other mounts than the node.

import { basename, dirname, extname, join, resolve } from "node:path";
import { isInterpreter } from "../../../../sdk/grants/interpreters.ts";
import type { ProcessIdentity } from "../../../../sdk/mod.ts";
import { fileViewOf, isWithin } from "../../../os/processes/file-view.ts";
import { ancestryOf, liveThread, openFilesOf } from "../../../os/processes/inspect.ts";
import { type Listener, listeningSockets } from "../../../os/processes/listeners.ts";
import { readMemoryFile } from "../../../os/processes/memory-files.ts";
import { procLink, procText } from "../../../os/processes/proc.ts";
import { placesOf } from "../../../os/programs/find-program.ts";
import { findAccount } from "../../../os/programs/user.ts";
import { heldBy, serviceUnitOf, withDescendants } from "./family.ts";
import type { Evidence } from "./rule.ts";
import { type Argument, type Files, RUNTIME, splitOptions, type Target } from "./target.ts";

const CODE_FILE = /\.([cm]?[jt]s|py|pl|rb|php|lua|tcl|sh|[jw]ar|dll|exe)$/;
const LOOPBACK = /^(127\.[\d.]+|localhost|\[?::1\]?)$/;
/** O_WRONLY or O_RDWR, in the last octal digit. */
const WRITE_FLAGS = /^flags:\s+\d*[12]$/m;
/** The length to which the kernel cuts the name of a process. */
const NAME_CHARACTERS = 15;

/** A process that may be a copy of the daemon, with what /proc says about it. */
export type Candidate = Awaited<ReturnType<typeof candidateOf>>;

/** The path of the executable, even if an upgrade has deleted it. Only root can see that of another user's process. */
function executableOf(thread: number): string | undefined {
  return procLink(`${thread}/exe`)?.replace(/ \(deleted\)$/, "");
}

function hasOwnNamespace(thread: number, kind: string): boolean {
  return ![undefined, procLink(`self/ns/${kind}`)].includes(procLink(`${thread}/ns/${kind}`));
}

/** Whether the process may run the target. This rules out most processes without reading their command lines. */
export function mayRunTarget(pid: number, { names, isScript, isOpaque }: Target): boolean {
  const name = basename(executableOf(pid) ?? "");
  return name === "" || isOpaque || (isScript ? isInterpreter(name) : names.includes(name));
}

/** Reads what /proc says about a process. `command` is its command line, whose first word becomes `title`. */
export async function candidateOf(identity: ProcessIdentity, command: readonly string[], files: Files) {
  const { pid } = identity;
  const thread = liveThread(pid);
  const environment = (await readMemoryFile(pid, "environ", thread)).split("\0");
  const variable = (name: string) => environment.find((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1);

  // A daemon that has locked itself into a chroot has read its files outside of it.
  const executable = executableOf(thread);
  const jail = procLink(`${thread}/root`) ?? "/";
  const hasJailedItself = !isWithin(jail, executable ?? jail);
  const root = hasJailedItself ? "/" : jail;
  const view = root === "/" && !hasOwnNamespace(thread, "mnt") ? files.view : fileViewOf(thread);
  const inRoot = (link: string) => join("/", link.slice(root.length));

  // A process that has changed to its root directory still has its origin, the directory of its start, in PWD.
  const current = procLink(`${thread}/cwd`) ?? jail;
  const directory = inRoot(current);
  const hasLeftOrigin = current === jail;
  const origin = hasLeftOrigin ? variable("PWD") : directory;

  // Some servers replace their arguments by a title, such as "nginx: master process".
  const [title = "", ...rest] = command;
  const hasTitle = title.includes(" ") && title !== executable && rest.every((word) => word === "");
  return {
    identity,
    pid,
    thread,
    title,
    hasTitle,
    /** Whether the title may be incomplete. A title overwrites the environment too, and is cut at its end. */
    isTitleCut: hasTitle && environment.at(-2) !== "",
    words: hasTitle ? title.trim().split(/\s+/).slice(1) : rest,
    executable: executable && inRoot(executable),
    directory,
    origin,
    hasLeftOrigin,
    variable,
    sharesMounts: view === files.view,
    /** Also for a launcher such as `unshare --pid`, which is credited with the sockets of its children. */
    isInContainer: ["pid", "pid_for_children", "net"].some((kind) => hasOwnNamespace(thread, kind)),
    /** The identity of the file that a path names for this process. */
    identify: (path: string) => files.identify(resolve("/", origin ?? "", path), view),
    /** The same for the target of one of its links in /proc. */
    identifyLink: (link: string) => view(inRoot(link)),
  };
}

/** The arguments after the target's program; undefined if the process runs another program. */
export async function argumentsOf(
  candidate: Candidate,
  target: Target,
  files: Files,
): Promise<readonly string[] | undefined> {
  const { title, words, executable, directory, identify } = candidate;
  if (target.isScript) {
    const at = words.findIndex((word) => !word.startsWith("-"));
    const runsScript = isInterpreter(basename(title)) && target.programs.includes(await identify(words[at] ?? ""));
    return runsScript ? words.slice(at + 1) : undefined;
  }
  if (executable === undefined) return title === target.program ? words : undefined;

  // After a link was switched to a new release, only the path by which the process was called still leads to the
  // program.
  const spellings = [executable, ...(title.startsWith("/") && basename(title) === basename(executable) ? [title] : [])];
  if (!(await Promise.all(spellings.map(identify))).some((file) => target.programs.includes(file))) return undefined;
  if (!target.names.some((name) => RUNTIME.test(name))) return words;

  // Virtual environments share one executable, which takes its libraries from where it was called.
  const called = await files.first(placesOf({ program: title, directory, path: candidate.variable("PATH") }));
  return called === undefined || (await identify(dirname(called))) === target.home ? words : undefined;
}

/** Whether two arguments name the same file or, if the declared one names no file, are the same word. */
function isSame(wanted: Argument, found: Argument | undefined): boolean {
  return wanted.file === undefined ? wanted.word === found?.word : wanted.file === found?.file;
}

function identifyAll({ identify }: Candidate, words: readonly string[]): Promise<Argument[]> {
  return Promise.all(splitOptions(words).map(async (word) => ({ word, file: await identify(word) })));
}

/** Whether the process or an ancestor is named after the program, as with another build or `npm start`. */
function hasNameInAncestry(pid: number, { names }: Target): boolean {
  const shown = ancestryOf(pid).map((ancestor) => procText(`${ancestor}/comm`)?.split(/[\s:]/)[0]);
  return names.some((name) => shown.includes(name.slice(0, NAME_CHARACTERS)));
}

/**
 * Compares the program and the arguments of a process with the target's. `found` are its arguments, and `hasProgram`
 * says whether it runs the target's executable or script. The first case that applies counts:
 *
 * - `same`: it runs that program, and for a runtime such as python3 also the declared code. Or it has the name and the
 *   arguments of a launcher that the node cannot see through, such as a shim of pyenv.
 * - `similar`: a runtime runs the declared script, or the arguments end with those of such an opaque wrapper.
 * - `unknown`: the wrapper is opaque, a title hides the script, or the process is related by its operands or its name.
 * - `other`: none of these.
 *
 * A process in a container is never `same` or `similar`.
 */
function commandEvidence(
  { pid, title, hasTitle, executable = "", isInContainer }: Candidate,
  found: readonly Argument[],
  hasProgram: boolean,
  target: Target,
): Pick<Evidence, "program" | "hasArguments"> {
  const { words, names, isGeneric, isOpaque, isScript } = target;
  const operands = words.filter(({ word }) => !word.startsWith("-"));
  const shared = operands.filter((wanted) => found.some((argument) => isSame(wanted, argument)));
  const hasScript = shared.some(({ word }) => CODE_FILE.test(word));
  const endsAlike = words.every((wanted, index) => isSame(wanted, found.at(index - words.length)));

  // One executable can be several programs, by the name under which it is called.
  const hasName = names.includes(basename(title));
  const hasArguments = endsAlike && found.length === words.length && !hasTitle && (hasName || isScript);
  const runsDeclaredCode = !isGeneric || hasArguments || (operands.length > 0 && shared.length === operands.length);
  const isBehindShim = isOpaque && hasName && hasArguments && words.some(({ file }) => file !== undefined);
  if (!isInContainer && ((hasProgram && runsDeclaredCode) || isBehindShim)) return { program: "same", hasArguments };

  const isRuntime = RUNTIME.test(basename(executable));
  const passesArguments = isOpaque && endsAlike && words.length > 1;
  if (!isInContainer && ((isRuntime && hasScript) || passesArguments)) return { program: "similar", hasArguments };

  const hidesScript = (isScript || hasProgram) && isRuntime && !RUNTIME.test(basename(title));
  const isRelated = isGeneric ? operands.length > 0 && runsDeclaredCode : hasNameInAncestry(pid, target);
  return { program: isOpaque || hidesScript || isRelated ? "unknown" : "other", hasArguments };
}

function uidOf({ thread }: Candidate): number {
  return Number(/^Uid:\s+(\d+)/m.exec(procText(`${thread}/status`) ?? "")?.[1]);
}

function isSetApart(candidate: Candidate, { user, names }: Target): boolean {
  const unit = serviceUnitOf(candidate.pid);
  const isInOtherUnit = unit !== undefined && !names.some((name) => unit === `${name}.service`);
  return isInOtherUnit || (user === undefined && uidOf(candidate) !== process.getuid?.());
}

/**
 * Compares the environment, the user and the working directory of a process with the declared ones. A conflicting value
 * suggests another instance (`other`). Root in place of the declared user does not, because that is usual after a start
 * by hand.
 */
async function settingsOf(candidate: Candidate, target: Target, files: Files): Promise<Evidence["settings"]> {
  const { env = {}, directory, user } = target;
  const uid = uidOf(candidate);
  // Without a declared user, the daemon may change to any.
  const hasUser = user === undefined || uid === findAccount(user)?.uid;
  const differing = Object.keys(env).filter((name) => candidate.variable(name) !== env[name]);
  if ((!hasUser && uid !== 0) || differing.some((name) => candidate.variable(name) !== undefined)) return "other";

  const hasDirectory =
    directory === undefined || (await candidate.identify(candidate.directory)) === (await files.identify(directory));
  // If the command names no file, the process may take its code or its configuration from its working directory.
  if (!hasDirectory && directory !== "/" && target.words.every(({ file }) => file === undefined)) return "other";
  if (differing.length > 0) return "unset";
  return hasUser && hasDirectory ? "same" : "partial";
}

/** Whether the declared paths name the same files for the process as for the node. */
async function sharesPaths({ identify }: Candidate, { paths = [], words }: Target, files: Files): Promise<boolean> {
  const named = words.map(({ word }) => word).filter((word) => word.startsWith("/"));
  for (const path of ["/", ...paths, ...named])
    if ((await identify(path)) !== (await files.identify(path))) return false;
  return true;
}

/** Whether the arguments of a process name a declared path, or another file in its place. */
function filesOf(candidate: Candidate, found: readonly Argument[], declared: readonly string[], { words }: Target) {
  const isDeclared = ({ file }: Argument) => file !== undefined && declared.includes(file);
  // If the directory of the start is unknown, a relative argument with the same file name may be the declared file.
  const mayMean = (path: string, { word }: Argument) =>
    candidate.origin === undefined && !word.startsWith("/") && basename(word) === basename(path);
  // The declared file is missing from the arguments, but the option before it is there, or a file with its extension.
  // The "/" matches no extension, so a declared file without one is recognised only by its option.
  const isReplaced = (wanted: Argument, option = "") =>
    !found.some((argument) => isSame(wanted, argument) || mayMean(wanted.word, argument)) &&
    found.some(({ word }) =>
      word.startsWith("-") ? word === option : extname(word) === (extname(wanted.word) || "/"),
    );

  if (words.some((wanted, index) => isDeclared(wanted) && isReplaced(wanted, words[index - 1]?.word))) return "other";
  if (found.some(isDeclared)) return "same";
  return declared.length === 0 ? "undeclared" : "unknown";
}

/** Whether the process has a file of the declared data open for writing. Redirected standard output does not count. */
async function writesData({ thread, identifyLink }: Candidate, { data = [], paths = [] }: Target, files: Files) {
  const declared = await Promise.all(data.filter((path) => paths.includes(path)).map((path) => files.identify(path)));
  if (declared.length === 0) return false;

  return (await openFilesOf(thread)).some(
    ({ descriptor, link }) =>
      descriptor > 2 &&
      link.startsWith("/") &&
      declared.some((path) => isWithin(path, identifyLink(link) ?? "")) &&
      WRITE_FLAGS.test(procText(`${thread}/fdinfo/${descriptor}`) ?? ""),
  );
}

/**
 * Whether the process, its descendants or the server that has forked it listen on any socket. The server counts,
 * because a worker or a background save closes the sockets that it has inherited.
 */
async function listensAnywhere({ identity, pid, thread }: Candidate): Promise<boolean> {
  const servers = ancestryOf(pid).filter((ancestor) => executableOf(ancestor) === executableOf(thread));
  const descendants = withDescendants([identity]).map((descendant) => descendant.pid);
  const sockets = await Promise.all((["tcp", "udp", "unix"] as const).map(listeningSockets));
  return (await heldBy([...servers, ...descendants], sockets.flat())).length > 0;
}

function addressOf(held: readonly Listener[], { addresses, listener }: Target): Evidence["address"] {
  // A wildcard listener may be meant for other addresses, unless the declared address is a loopback address.
  const isMeant = ({ overlap, address }: Listener) =>
    overlap === "exact" || (overlap === "wider" && "host" in address && LOOPBACK.test(address.host));
  if (held.some(isMeant)) return "same";
  if (held.some(({ overlap }) => overlap === "wider")) return "wider";
  if (held.length > 0) return "narrower";
  return addresses.length === 0 && listener === undefined ? "undeclared" : "absent";
}

/**
 * Collects the evidence about a process, or returns undefined if it runs something else. `held` are its sockets at the
 * daemon's addresses, and `served` adds those of its descendants.
 */
export async function evidenceOf(
  candidate: Candidate,
  held: readonly Listener[],
  served: () => Promise<readonly Listener[]>,
  target: Target,
  files: Files,
): Promise<Evidence | undefined> {
  const args = await argumentsOf(candidate, target, files);
  const endsAlike = basename(candidate.words.at(-1) ?? "") === basename(target.args.at(-1) ?? "");
  // Another program is examined only if it has a declared address or the same last argument, as behind a wrapper.
  if (args === undefined && held.length === 0 && !endsAlike) return undefined;

  const found = await identifyAll(candidate, args ?? candidate.words);
  const command = commandEvidence(candidate, found, args !== undefined, target);
  if (command.program === "other") return undefined;

  const declared = await Promise.all((target.paths ?? []).map((path) => files.identify(path)));
  const worksInDeclaredPath =
    command.program === "same" && declared.includes(await candidate.identify(candidate.directory));
  const named = (await sharesPaths(candidate, target, files)) ? filesOf(candidate, found, declared, target) : "other";
  const usesData =
    !candidate.isInContainer &&
    ((candidate.hasTitle && worksInDeclaredPath) || (await writesData(candidate, target, files)));

  // A process that resembles the daemon is credited with the sockets of its descendants, as a master is with those of
  // its workers. If it listens only at other addresses, it is probably another instance.
  const isAlike = (command.program === "same" && command.hasArguments) || (command.program !== "unknown" && usesData);
  const address = addressOf(isAlike ? await served() : held, target);
  return {
    ...command,
    settings: await settingsOf(candidate, target, files),
    // A container that the daemon's wrapper has started may have the files under any name.
    files: candidate.isInContainer ? "unknown" : named === "unknown" && worksInDeclaredPath ? "same" : named,
    address: isAlike && address === "absent" && (await listensAnywhere(candidate)) ? "other" : address,
    usesData,
    sharesOnlyDirectory: named === "unknown" && worksInDeclaredPath,
    hasDeclaredData: (target.data ?? []).length > 0,
    isSetApart: isSetApart(candidate, target),
  };
}
