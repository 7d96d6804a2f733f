// `ctx.daemon.findCopies` and `stopCopy`: find the processes that run a daemon's command or occupy its addresses, and
// stop them. copies/ compares one process with the daemon's declaration.
//
// A target is the declared command, or one behind its wrapper (copies/target.ts). The matches `command` and `program`
// prove a copy, which may then be stopped; `possible` and `address` do not (copies/rule.ts).
// docs/reference/daemon-copies.md has the rules.

import { isIP } from "node:net";
import { setImmediate as nextTurn, setTimeout as wait } from "node:timers/promises";
import {
  AgentError,
  type DaemonCopy,
  type DaemonStop,
  type ListenAddress,
  type ProcessIdentity,
} from "../../../sdk/mod.ts";
import { backoff } from "../../kernel/backoff.ts";
import { given } from "../../kernel/objects.ts";
import { SCAN_SLICE, signalProcess, ticksSinceBoot } from "../../os/processes/find.ts";
import { liveProcess } from "../../os/processes/inspect.ts";
import { findListeners, type Listener, listeningSockets } from "../../os/processes/listeners.ts";
import { markOf } from "../../os/processes/marks.ts";
import { allPids, isAlive, procText } from "../../os/processes/proc.ts";
import { tokenOf } from "../../os/processes/service-search.ts";
import { hasConfiguration, hasFurtherConfiguration } from "./copies/configuration.ts";
import { type Candidate, candidateOf, evidenceOf, mayRunTarget } from "./copies/evidence.ts";
import { heldBy, serviceUnitOf, withDescendants } from "./copies/family.ts";
import { hasOtherMounts } from "./copies/mounts.ts";
import { matchOf } from "./copies/rule.ts";
import { type DeclaredCommand, Files, resolveTargets, type Target } from "./copies/target.ts";
import type { HostDaemon } from "./daemons.ts";
import { beginGracePeriod, type StopCall } from "./grace-period.ts";
import { stopSignal } from "./signals.ts";

const MAX_POLL_MS = 100;

/** The kinds of match, the strongest first. */
const MATCHES = ["command", "program", "possible"] as const;

interface Scan {
  readonly targets: readonly Target[];
  readonly files: Files;
  /** The sockets that listen at the declared addresses. */
  readonly listeners: readonly Listener[];
  /** The sockets that listen at `CopyOptions.listener`, if that is declared. */
  readonly required: readonly Listener[] | undefined;
}

/**
 * Whether only a process that listens at `listener` can be a copy. With declared data, a process that listens nowhere
 * can be one too.
 */
function needsListener({ listener, data = [] }: DeclaredCommand): boolean {
  return listener !== undefined && data.length === 0;
}

/**
 * How a process matches one target. Undefined if it does not. `held` are its sockets at the declared addresses, and
 * `served` adds those of its descendants.
 *
 * A target with `configuredBy` is recognised by its configuration file alone. On a node from which the resource is
 * excluded (`needsData`), a similar server is another service, so there it must use the declared data in any case.
 */
async function likenessOf(
  candidate: Candidate,
  held: readonly Listener[],
  served: () => Promise<readonly Listener[]>,
  target: Target,
  files: Files,
): Promise<DaemonCopy["match"] | undefined> {
  if (target.configuredBy === undefined || target.needsData) {
    const evidence = await evidenceOf(candidate, held, served, target, files);
    return evidence !== undefined && (evidence.usesData || !target.needsData) ? matchOf(evidence) : undefined;
  }
  if (!(await hasConfiguration(candidate, target, files))) return undefined;

  // A process with the file but without a listening socket only tests the file, or signals the server.
  return (await heldBy(familyOf(candidate), await listeningSockets())).length > 0 ? "program" : undefined;
}

function familyOf({ identity }: Candidate): number[] {
  return withDescendants([identity]).map(({ pid }) => pid);
}

/**
 * The strongest match of a process, with the targets that give it. A process that only occupies an address is
 * `address`.
 */
async function judge(candidate: Candidate, held: readonly Listener[], scan: Scan) {
  const { files, listeners, required } = scan;
  const served = () => heldBy(familyOf(candidate), required ?? listeners);
  const matches: (DaemonCopy["match"] | undefined)[] = [];
  for (const target of scan.targets) matches.push(await likenessOf(candidate, held, served, target, files));

  const match = MATCHES.find((strength) => matches.includes(strength));
  const unrelated = held.length > 0 ? ({ match: "address", targets: [] } as const) : undefined;
  if (match === undefined) return unrelated;

  const alike = { match, targets: scan.targets.filter((_, index) => matches[index] === match) };
  if (scan.targets.some(needsListener)) return match !== "possible" && (await served()).length > 0 ? alike : unrelated;

  // Another process has the address, so this one does not provide the service.
  const isBystander = match === "possible" && (required ?? listeners).length > 0 && (await served()).length === 0;
  return isBystander ? unrelated : alike;
}

/** Why a matching process may still be another service: it has other mounts, or further configuration. */
async function doubtOf(candidate: Candidate, targets: readonly Target[], files: Files): Promise<DaemonCopy["doubt"]> {
  if (!candidate.sharesMounts && hasOtherMounts(candidate.thread)) return "mounts";

  const further = await Promise.all(targets.map((target) => hasFurtherConfiguration(candidate, target, files)));
  return further.length > 0 && further.every(Boolean) ? "configuration" : undefined;
}

function addressesOf(listeners: readonly Listener[]): Pick<DaemonCopy, "addresses" | "bound"> {
  return { addresses: [...new Set(listeners.map(({ address }) => address))], ...given({ bound: listeners[0]?.bound }) };
}

async function copyOf(pid: number, held: readonly Listener[], scan: Scan): Promise<DaemonCopy | undefined> {
  const live = await liveProcess(pid);
  if (live === undefined) return undefined;

  const candidate = await candidateOf(live.identity, live.command ?? [], scan.files);
  const likeness = await judge(candidate, held, scan);
  if (likeness === undefined) return undefined;

  // A process that is only a possible copy anyway is not searched for further configuration. Any doubt turns a proof
  // into `possible`.
  const proven = likeness.match === "possible" ? [] : likeness.targets;
  const doubt = await doubtOf(candidate, proven, scan.files);
  const match = doubt === undefined || likeness.match === "address" ? likeness.match : "possible";

  const name = procText(`${pid}/comm`)?.trim();
  const unit = serviceUnitOf(pid);
  // What a node starts inherits a mark and a token, by which it can be recognised (os/processes/README.md).
  const isManaged = (markOf(pid) ?? (await tokenOf(pid, ticksSinceBoot()))) !== undefined;
  const startedBy = isManaged ? "cluster" : "other";
  return { identity: live.identity, ...given({ name, unit, doubt }), startedBy, match, ...addressesOf(held) };
}

/** Replaces a host name by the wildcard address. No grant covers this address, so its name must not reach DNS. */
function withoutName(address: ListenAddress): ListenAddress {
  if (address.protocol === "unix" || address.host === "localhost" || isIP(address.host) !== 0) return address;
  return { ...address, host: "::" };
}

/** Scans all processes for copies of a daemon. The oldest process comes first. */
export async function findCopies(
  search: DeclaredCommand,
  daemon: HostDaemon,
  signal: AbortSignal,
): Promise<DaemonCopy[]> {
  const required = search.listener && (await findListeners([withoutName(search.listener)]));
  // Without a program, only the occupants of the addresses are wanted. If a socket is needed and none listens, the
  // processes are not scanned.
  const hasProgram = search.program !== "";
  const listeners = [...(await findListeners(search.addresses)), ...((!hasProgram && required) || [])];
  const needsSocket = !hasProgram || (needsListener(search) && required?.length === 0);
  if (needsSocket && listeners.length === 0) return [];

  const files = new Files();
  const targets = hasProgram ? await resolveTargets(search, files) : [];
  const scan = { targets, files, listeners, required };
  const socketsWithoutHolder = new Set(listeners.map(({ socket }) => socket));

  const examined: Promise<DaemonCopy | undefined>[] = [];
  for (const [index, pid] of allPids().entries()) {
    if (index % SCAN_SLICE === 0) await nextTurn(undefined, { signal });
    const held = await heldBy([pid], listeners);
    for (const { socket } of held) socketsWithoutHolder.delete(socket);
    if (held.length > 0 || targets.some((target) => mayRunTarget(pid, target))) examined.push(copyOf(pid, held, scan));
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
  if (socketsWithoutHolder.size === 0) return copies;

  // No visible process holds these sockets. They are listed again, because one may have been closed during the scan.
  const hidden = (await findListeners(search.addresses)).filter(({ socket }) => socketsWithoutHolder.has(socket));
  return hidden.length === 0
    ? copies
    : [...copies, { startedBy: "unknown", match: search.needsData ? "address" : "possible", ...addressesOf(hidden) }];
}

/**
 * Stops a copy and its descendants. Its process group is not signalled, because it may be that of the starting script.
 */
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
    // The copy gets the signal first, and its descendants once it has exited. After the grace period, all are killed.
    for (const identity of isKilling || !isAlive(copy) ? left : [copy]) {
      if (isKilling || !signalled.has(identity.pid)) signalProcess(identity, isKilling ? "SIGKILL" : signal);
      signalled.add(identity.pid);
    }

    await wait(backoff(retry, 1, MAX_POLL_MS), undefined, { signal: abort });
    left = withDescendants(left);
  }
}
