// `ctx.daemon.findCopies` and `stopCopy`: processes that run a daemon's command, or occupy its addresses.

import { basename, resolve } from "node:path";
import { setImmediate as nextTurn, setTimeout as wait } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { isInterpreter } from "../../../sdk/grants/interpreters.ts";
import {
  AgentError,
  type CopyOptions,
  type DaemonCopy,
  type DaemonStop,
  type ListenAddress,
  type ProcessIdentity,
} from "../../../sdk/mod.ts";
import { backoff } from "../../kernel/backoff.ts";
import { given } from "../../kernel/objects.ts";
import { markerOf, SCAN_SLICE, signalProcess, ticksSinceBoot } from "../../os/processes/find.ts";
import { liveProcess, liveThread } from "../../os/processes/inspect.ts";
import { findListeners, type Listener } from "../../os/processes/listeners.ts";
import { markOf } from "../../os/processes/marks.ts";
import { readMemoryFile } from "../../os/processes/memory-files.ts";
import {
  allPids,
  childrenOf,
  descriptorsOf,
  isAlive,
  processFacts,
  procLink,
  procText,
  threadsOf,
} from "../../os/processes/proc.ts";
import { TOKEN_NAME } from "../../os/processes/service-search.ts";
import { environmentFor } from "../../os/programs/environment.ts";
import { findProgram, placesOf } from "../../os/programs/find-program.ts";
import { isScript } from "../../os/programs/interpreter.ts";
import type { HostDaemon } from "./daemons.ts";
import { followTrustedLinks } from "./files/links.ts";
import { beginGracePeriod, type StopCall } from "./grace-period.ts";
import { stopSignal } from "./signals.ts";

/** Like an interpreter, each runs unrelated services. */
const VIRTUAL_MACHINE = /^(java|dotnet|mono(-sgen)?|beam(\.smp)?)$/;
const MAX_POLL_MS = 100;

export interface CopySearch extends CopyOptions {
  readonly program: string;
  readonly args: readonly string[];
  readonly addresses: readonly ListenAddress[];
}

interface Target extends CopySearch {
  /** The program's path, before and after links are resolved. If it is not installed, each path that it could have. */
  readonly files: readonly string[];
  readonly isScript: boolean;
}

async function resolveTarget(search: CopySearch): Promise<Target> {
  const realPath = (path: string) => followTrustedLinks(path, () => true);
  const { program, directory, env } = search;
  const where = { program, directory: directory ?? "/", path: environmentFor({}, env)["PATH"] };
  const file = await findProgram(where);
  const places = file === undefined ? placesOf(where) : [file];

  return {
    ...search,
    ...given({ directory: directory && (await realPath(directory)) }),
    files: [...places, ...(await Promise.all(places.map(realPath)))],
    isScript: file !== undefined && (await isScript(file)),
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
function mayRun(pid: number, target: Target): boolean {
  const executable = executableOf(pid);
  return executable === undefined || target.isScript || target.files.includes(executable);
}

/** The arguments after the target's program; undefined if the process runs another program. */
function argumentsOf(thread: number, [first = "", ...rest]: readonly string[], target: Target): string[] | undefined {
  if (target.isScript) {
    const at = rest.findIndex((word) => !word.startsWith("-"));
    const script = resolve(procLink(`${thread}/cwd`) ?? "/", rest[at] ?? "");
    return isInterpreter(basename(first)) && target.files.includes(script) ? rest.slice(at + 1) : undefined;
  }

  return [target.program, ...target.files].includes(executableOf(thread) ?? first) ? rest : undefined;
}

async function hasOptions(pid: number, thread: number, { directory, env = {} }: Target): Promise<boolean> {
  if (directory !== undefined && procLink(`${thread}/cwd`) !== directory) return false;

  const variables = (await readMemoryFile(pid, "environ", thread)).split("\0");
  return Object.entries(env).every(([name, value]) => variables.includes(`${name}=${value}`));
}

async function matchOf(
  pid: number,
  command: readonly string[],
  held: readonly Listener[],
  target: Target,
): Promise<DaemonCopy["match"]> {
  const thread = liveThread(pid);
  const args = argumentsOf(thread, command, target);
  if (args === undefined || isInContainer(thread)) return "address";

  // One executable can be several programs, by the name under which it is called.
  const names = target.files.map((file) => basename(file));
  const hasName = target.isScript || names.includes(basename(command[0] ?? ""));
  if (hasName && isDeepStrictEqual(args, target.args) && (await hasOptions(pid, thread, target))) return "command";

  const isGeneric = names.some((name) => isInterpreter(name) || VIRTUAL_MACHINE.test(name));
  return !isGeneric && held.some(({ isCovering }) => isCovering) ? "program" : "address";
}

async function heldBy(pid: number, listeners: readonly Listener[]): Promise<Listener[]> {
  if (listeners.length === 0) return [];

  const thread = liveThread(pid);
  const links = new Set<string | undefined>();
  for (const [index, descriptor] of descriptorsOf(thread).entries()) {
    if (index % SCAN_SLICE === 0) await nextTurn();
    links.add(procLink(`${thread}/fd/${descriptor}`));
  }
  return listeners.filter(({ socket }) => links.has(socket));
}

function addressesOf(listeners: readonly Listener[]): ListenAddress[] {
  return [...new Set(listeners.map(({ address }) => address))];
}

async function copyOf(pid: number, held: readonly Listener[], target: Target): Promise<DaemonCopy | undefined> {
  const live = await liveProcess(pid);
  if (live === undefined) return undefined;

  const match = await matchOf(pid, live.command ?? [], held, target);
  if (match === "address" && held.length === 0) return undefined;

  const name = procText(`${pid}/comm`)?.trim();
  const unit = live.parent === 1 ? /\/([^/\n]+\.service)$/m.exec(procText(`${pid}/cgroup`) ?? "")?.[1] : undefined;
  const isManaged = (markOf(pid) ?? (await markerOf(pid, TOKEN_NAME, ticksSinceBoot()))) !== undefined;
  const startedBy = isManaged ? "cluster" : "other";
  return { identity: live.identity, ...given({ name, unit }), startedBy, match, addresses: addressesOf(held) };
}

export async function findCopies(search: CopySearch, daemon: HostDaemon, signal: AbortSignal): Promise<DaemonCopy[]> {
  const target = await resolveTarget(search);
  const listeners = await findListeners(search.addresses);
  const unheld = new Set(listeners.map(({ socket }) => socket));

  const examined: Promise<DaemonCopy | undefined>[] = [];
  for (const [index, pid] of allPids().entries()) {
    if (index % SCAN_SLICE === 0) await nextTurn(undefined, { signal });
    const held = await heldBy(pid, listeners);
    for (const { socket } of held) unheld.delete(socket);
    if (held.length > 0 || mayRun(pid, target)) examined.push(copyOf(pid, held, target));
  }
  const found = (await Promise.all(examined)).filter((copy) => copy !== undefined);

  const ofInstance = found.length === 0 ? [] : await daemon.processes();
  const copies = found
    .filter(({ identity }) => identity !== undefined && isAlive(identity))
    .map(
      (copy): DaemonCopy =>
        ofInstance.some(({ pid }) => pid === copy.identity?.pid) ? { ...copy, startedBy: "instance" } : copy,
    )
    .sort((a, b) => (a.identity?.startTicks ?? 0) - (b.identity?.startTicks ?? 0));
  if (unheld.size === 0) return copies;

  // A socket may have been closed during the scan.
  const addresses = addressesOf((await findListeners(search.addresses)).filter(({ socket }) => unheld.has(socket)));
  return addresses.length === 0 ? copies : [...copies, { startedBy: "unknown", match: "address", addresses }];
}

/** The live ones of these processes, and their descendants. */
function withDescendants(roots: readonly ProcessIdentity[]): ProcessIdentity[] {
  const found = new Map(roots.filter(isAlive).map((identity) => [identity.pid, identity]));
  for (const { pid: parent, bootId } of found.values()) {
    for (const pid of threadsOf(parent).flatMap((thread) => childrenOf(parent, thread) ?? [])) {
      const facts = processFacts(pid);
      if (facts?.parent === parent && !facts.ended) found.set(pid, { pid, startTicks: facts.startTicks, bootId });
    }
  }
  return [...found.values()];
}

/** Its process group is not signalled: that may be the group of the script that has started it. */
export async function stopCopy(
  copy: ProcessIdentity,
  options: DaemonStop,
  abort: AbortSignal,
  call: StopCall | undefined,
): Promise<void> {
  let left = withDescendants([copy]);
  const pids = () => left.map(({ pid }) => pid);
  if (pids().includes(process.pid))
    throw new AgentError("generic", `Process ${copy.pid} is not stopped, because it runs this node.`);

  const signal = stopSignal(options.signal ?? "") ?? "SIGTERM";
  const isGraceOver = await beginGracePeriod(options.graceMs, pids(), call);
  const signalled = new Set<number>();
  let isKilling = false;
  for (let retry = 0; left.length > 0; retry += 1) {
    isKilling ||= await isGraceOver(pids());
    for (const identity of isKilling || !isAlive(copy) ? left : [copy]) {
      if (isKilling || !signalled.has(identity.pid)) signalProcess(identity, isKilling ? "SIGKILL" : signal);
      signalled.add(identity.pid);
    }

    await wait(backoff(retry, 1, MAX_POLL_MS), undefined, { signal: abort });
    left = withDescendants(left);
  }
}
