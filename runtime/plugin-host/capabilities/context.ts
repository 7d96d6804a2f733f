// Builds the `ctx` of one call. It has only the declared capabilities; each checks the grants first, and is revoked at
// the deadline. Sandboxed plugins reach it through sandbox/host-calls.ts, and transports get it directly.
//
// `guard` wraps a capability so that it fails once the call has ended.

import { setTimeout as wait } from "node:timers/promises";
import { AgentError, commandTimeout } from "../../../sdk/errors.ts";
import {
  daemonRequests,
  httpRequests,
  listenerRequest,
  pidRequest,
  proxyRequest,
} from "../../../sdk/grants/requests.ts";
import type {
  Attributes,
  BaseContext,
  Cluster,
  Daemon,
  DaemonOptions,
  DaemonStop,
  Fetch,
  Log,
  Network,
  Permissions,
  Processes,
  ProcessIdentity,
  Run,
  Schedule,
  SharedRecord,
  Udp,
} from "../../../sdk/mod.ts";
import { isStoppableCopy } from "../../../sdk/processes/copies.ts";
import { succeeds } from "../../os/best-effort.ts";
import { linkWait } from "../../os/clock.ts";
import { withDeadline } from "../../os/deadline.ts";
import { bootId, findProcesses, signalProcess } from "../../os/processes/find.ts";
import { keepMemoryReader } from "../../os/processes/memory-files.ts";
import { runCommand } from "../../os/programs/run.ts";
import { redacting } from "../catalogue/redact.ts";
import type { ClusterReader, PluginHostOptions } from "../types.ts";
import { grantedAttributes } from "./attributes.ts";
import type { TraceCall } from "./call-trace.ts";
import { type Guard, grantedCluster } from "./cluster.ts";
import { supervisorOf } from "./daemon-adoption.ts";
import type { Daemons } from "./daemons.ts";
import { checkPath } from "./files/paths.ts";
import type { Grants, InstanceGrants } from "./grants.ts";
import { abortGuard, grantedIo, type HostIo } from "./io.ts";
import type { InstanceLimits } from "./limits.ts";
import { withResolvedNames } from "./network/address-cache.ts";
import { hostCrypto } from "./network/ciphers.ts";
import { fetchBuffered } from "./network/fetch.ts";
import { grantedNetwork } from "./network/interfaces.ts";
import { grantedUdp } from "./network/udp.ts";
import { checkProgramOptions } from "./programs.ts";
import { grantedRecord } from "./record.ts";
import { stopSignal } from "./signals.ts";
import { HOST_KEYS, type InstanceState } from "./state.ts";

export interface GrantedDaemon extends Required<Daemon> {
  /** What `adoptCopy` would resolve with. */
  canAdopt(identity: ProcessIdentity): Promise<boolean>;
}

/** The processes that one call has found and may signal, by `keyOf`. */
type Found = Map<string, ProcessIdentity>;

/** The host's side of `ctx`. The manifest decides which capabilities exist. */
export interface HostContext extends BaseContext<Readonly<Record<string, unknown>>> {
  readonly secrets: readonly string[];
  readonly isStrict?: boolean | undefined;
  readonly run?: Run;
  readonly daemon?: GrantedDaemon;
  readonly fetch?: Fetch;
  readonly udp?: Required<Udp>;
  readonly network?: Network;
  readonly attributes?: Attributes;
  /** Files and streams, created on first use. They always exist, and deny what is not granted. */
  readonly io: () => HostIo;
  readonly processes?: Processes;
  readonly cluster?: Cluster;
  readonly record?: SharedRecord;
  readonly schedule?: Schedule;
  readonly promotionScore?: (score: number | undefined) => Promise<void>;
  /** Throws PluginError for a withheld or undeclared kind, with the manifest line that allows `example`. */
  readonly refuseWithheld: (kind: keyof Permissions, example?: string) => void;
  readonly traceCall?: TraceCall | undefined;
}

/** What a plugin's function is called with: the call's signal, and a way to create a context for each attempt. */
export interface Caller {
  readonly signal: AbortSignal;
  readonly contextOf: (attempt: AbortSignal) => HostContext;
  /** The call is a check, such as a preflight, so no operation is likely to follow. */
  readonly isCheck?: boolean;
}

export interface OperationParts extends Pick<HostContext, "placement"> {
  /** The interval of a recurring monitor. */
  readonly intervalMs?: number | undefined;
  /** See `RunContext`. */
  readonly isMonitor?: boolean | undefined;
  /** Publishes what the operation waits for. */
  readonly onProgress?: (detail: string) => void;
}

export interface CallParts extends OperationParts {
  readonly signal: AbortSignal;
  /** The deadline, by `performance.now()`. */
  readonly endsMs?: number | undefined;
  readonly traceCall?: TraceCall | undefined;
}

/** The parts that all contexts of an instance share. */
export interface ContextParts extends Pick<PluginHostOptions, "replaceRecord" | "onRecheck"> {
  readonly node: string;
  readonly resource: string;
  readonly params: Readonly<Record<string, unknown>>;
  readonly permissions: Permissions;
  /** False for a lax plugin, which an earlier release has bundled. */
  readonly isStrict?: boolean | undefined;
  readonly grants: InstanceGrants;
  readonly log: Log;
  readonly secrets: readonly string[];
  readonly state: InstanceState;
  readonly daemons: Pick<Daemons, "of">;
  readonly limits: InstanceLimits;
  readonly childEnvironment: Readonly<Record<string, string>>;
  /** The resource, if the plugin is a resource agent. */
  readonly forResource?: string | undefined;
  /** Absent in a transport. */
  readonly cluster?: ClusterReader;
  /** Sets an attribute of this node. Null deletes it. */
  readonly onAttribute: (name: string, value: string | null, dampeningMs?: number) => void;
  /** Null deletes the score. Both setters throw PluginError at the rate limit. */
  readonly onPromotionScore: (score: number | null) => void;
}

/** Pacemaker's INFINITY. */
const MAX_SCORE = 1_000_000;
const MIN_RECHECK_MS = 100;

export function createContext(shared: ContextParts, call: CallParts): HostContext {
  const parts = { ...shared, grants: withResolvedNames(shared.grants, call.signal), isMonitor: call.isMonitor };
  const { permissions, grants, limits, node, resource, cluster: view } = parts;
  const { signal } = call;
  // On a remote node, the deadline moves while the link to the cluster is broken.
  const endsMs = linkWait.postpone(call.endsMs ?? Number.POSITIVE_INFINITY);
  const guard = abortGuard(signal);

  let io: HostIo | undefined;
  const context: { -readonly [Name in keyof HostContext]: HostContext[Name] } = {
    params: parts.params,
    node,
    resource,
    placement: call.placement,
    signal,
    log: parts.log,
    secrets: parts.secrets,
    isStrict: parts.isStrict,
    traceCall: call.traceCall,
    refuseWithheld: (kind, example) => grants.checkKind(kind, example),
    remainingMs: () => Math.max(0, endsMs() - performance.now()),
    sleep: guard((ms: number) => wait(ms, undefined, { signal })),
    state: ownState(parts.state, limits, guard),
    crypto: hostCrypto,
    io: () => (io ??= grantedIo(parts, signal)),
  };

  if (permissions.run !== undefined || permissions.shell === true) context.run = guard(grantedRun(parts, signal));
  const found: Found = new Map();
  if (permissions.daemon !== undefined) context.daemon = grantedDaemon(parts, call, guard, found);
  if (permissions.net !== undefined) {
    context.fetch = guard(grantedFetch(parts, signal));
    context.udp = grantedUdp(grants, signal, parts.log.warn);
  }
  if (permissions.network !== undefined)
    context.network = grantedNetwork({ grants, limits, signal, remainingMs: context.remainingMs }, guard);
  if (permissions.processes !== undefined) context.processes = grantedProcesses(grants, limits, guard, found);
  if (permissions.attributes !== undefined)
    context.attributes = grantedAttributes({ node, view, grants, limits, setAttribute: parts.onAttribute }, guard);
  if (permissions.cluster === true) context.cluster = grantedCluster(view, resource, limits, guard);
  if (permissions.record === true) context.record = grantedRecord(parts, resource, limits, guard);
  if (permissions.schedule === true) context.schedule = grantedSchedule(parts, call, guard);
  if (permissions.promotionScore === true)
    context.promotionScore = guard(async (score: number | undefined) => parts.onPromotionScore(checkScore(score)));

  return context;
}

function grantedSchedule({ resource, limits, onRecheck }: ContextParts, call: CallParts, guard: Guard): Schedule {
  return {
    intervalMs: guard(async () => call.intervalMs ?? 0),
    progress: guard(async (detail: string) => {
      limits.count("cluster");
      call.onProgress?.(detail);
    }),
    recheck: guard(async (afterMs) => {
      limits.count("cluster");
      onRecheck?.(resource, Math.max(MIN_RECHECK_MS, Math.ceil(afterMs)));
    }),
  };
}

function grantedRun(parts: ContextParts & Pick<CallParts, "isMonitor">, callSignal: AbortSignal): Run {
  const { grants, limits, childEnvironment, forResource, isMonitor } = parts;
  return async (program, args = [], options = {}) => {
    grants.check({ kind: "run", program, args });
    await checkProgramOptions(parts, options);

    const { timeoutMs } = options;
    const run = (signal: AbortSignal) =>
      limits.during("run", () =>
        runCommand(program, args, options, { signal, childEnvironment, forResource, isMonitor }),
      );
    if (timeoutMs === undefined) return await run(callSignal);

    const runInTime = (signal: AbortSignal) =>
      run(signal).catch((error: unknown) => {
        callSignal.throwIfAborted();
        throw signal.aborted ? commandTimeout(program, timeoutMs) : error;
      });
    return await withDeadline(timeoutMs, runInTime, callSignal);
  };
}

function grantedFetch({ grants, limits }: ContextParts, signal: AbortSignal): Fetch {
  return async (url, options = {}) => {
    for (const request of httpRequests(url, Object.entries(options.headers ?? {}), options.tls)) {
      await grants.recall?.(request);
      grants.check(request);
    }
    if (options.proxy !== undefined) grants.check(proxyRequest(options.proxy));
    return await limits.during("fetch", () => fetchBuffered(url, options, signal, grants));
  };
}

/** The instance's state without the host's keys. */
function ownState(state: InstanceState, limits: InstanceLimits, guard: Guard): BaseContext<unknown>["state"] {
  const ownKey = (key: string): string => {
    if (key.startsWith(HOST_KEYS)) throw new AgentError("generic", `Keys of ctx.state may not begin with ${HOST_KEYS}`);
    return key;
  };
  return {
    get: guard(async (key: string) => state.get(ownKey(key))),
    set: guard(async (key: string, value: string, options?: { readonly lazy?: boolean }) => {
      limits.count("state");
      if (options?.lazy === true && state.setLazily !== undefined) state.setLazily(ownKey(key), String(value));
      else state.set(ownKey(key), String(value));
    }),
    remove: guard(async (key: string) => {
      limits.count("state");
      state.remove(ownKey(key));
    }),
  };
}

function checkScore(score: number | undefined): number | null {
  if (score === undefined) return null;
  if (!Number.isInteger(score) || Math.abs(score) > MAX_SCORE) {
    throw new AgentError(
      "generic",
      `A promotion score is a whole number between -${MAX_SCORE} and ${MAX_SCORE}, not ${score}.`,
    );
  }
  return score;
}

/** `inspected`: what the call has found through `ctx.processes`. */
function grantedDaemon(parts: ContextParts, call: CallParts, guard: Guard, inspected: Found): GrantedDaemon {
  const { signal, endsMs, placement } = call;
  const { grants, limits, log } = parts;
  const deadlineMs = endsMs === undefined ? undefined : linkWait.postpone(endsMs);
  const daemon = parts.daemons.of(parts.resource, signal, redacting(parts.secrets), parts.forResource);
  const stopCall = () => deadlineMs && { endsMs: deadlineMs(), log };
  // The copies that this call has found and may stop.
  const stoppable: Found = new Map();
  const supervisorIfAdoptable = async (identity: ProcessIdentity) => {
    if (!stoppable.has(keyOf(identity)) && !inspected.has(keyOf(identity)))
      throw new AgentError("generic", `Process ${identity.pid} is not a stoppable copy that this call has found.`);
    const hasDaemon = (await daemon.processes()).length > 0;
    return hasDaemon ? undefined : await supervisorOf(identity, [...stoppable.values()], signal);
  };
  const permitted = async (program: string, args: readonly string[], options: DaemonOptions) => {
    grants.check({ kind: "daemon", program, args });
    for (const request of daemonRequests(options.group, options.limits)) grants.check(request);
    await checkProgramOptions(parts, options);
    if (options.logFile === undefined) return options;
    return { ...options, logFile: await checkPath(grants, "write", options.logFile) };
  };

  return {
    start: guard(async (program, args = [], options = {}) =>
      daemon.start(program, args, await permitted(program, args, options)),
    ),
    check: guard(async (program, args = [], options = {}) =>
      (await import("./daemon-check.ts")).checkDaemonStart(program, await permitted(program, args, options), {
        signal,
        childEnvironment: parts.childEnvironment,
        forResource: parts.forResource,
      }),
    ),
    adopt: guard(() => daemon.adopt()),
    signal: guard((name) => daemon.signal(name)),
    stop: guard((options = {}) => daemon.stop(withSignal(options, log), stopCall())),
    findCopies: guard(async (program, args, addresses, options = {}) => {
      if (program !== "") await permitted(program, args, options);
      for (const address of addresses) grants.check(listenerRequest(address));

      const { findCopies } = await import("./daemon-copies.ts");
      const paths = (options.paths ?? []).filter((path) => succeeds(() => grants.check({ kind: "read", path })));
      const search = { ...options, paths, program, args, addresses, needsData: placement?.isExcluded === true };
      const copies = await limits.during("processes", () => findCopies(search, daemon, signal));
      for (const { identity } of copies.filter(isStoppableCopy)) if (identity) stoppable.set(keyOf(identity), identity);
      return copies;
    }),
    canAdopt: guard(async (identity) => (await supervisorIfAdoptable(identity)) !== undefined),
    adoptCopy: guard(async (identity) => {
      const supervisor = await supervisorIfAdoptable(identity);
      if (supervisor === undefined) return false;

      await daemon.takeOver(identity, supervisor);
      log.info(`Adopted process ${identity.pid}. Its output does not appear here until it is restarted.`);
      return true;
    }),
    stopCopy: guard(async (identity, options = {}) => {
      if (!stoppable.has(keyOf(identity)))
        throw new AgentError("generic", `Process ${identity.pid} is not a stoppable copy that this call has found.`);
      await (await import("./daemon-copies.ts")).stopCopy(identity, withSignal(options, log), signal, stopCall());
    }),
  };
}

/** Normalizes the stop signal. An invalid one must not fail a stop, so it causes a warning, and SIGTERM is sent. */
function withSignal(options: DaemonStop, log: Log): DaemonStop {
  if (options.signal === undefined) return options;
  const signal = stopSignal(options.signal);
  if (signal === undefined)
    log.warn(`${options.signal} is not a signal that stops a program; SIGTERM is sent instead.`);
  return { ...options, signal: signal ?? "SIGTERM" };
}

function keyOf({ pid, startTicks, bootId: boot }: ProcessIdentity): string {
  return `${pid} ${startTicks} ${boot}`;
}

/** `ctx.processes`. Only processes that this call has found by a granted marker or pid can be signalled. */
function grantedProcesses(grants: Grants, limits: InstanceLimits, guard: Guard, known: Found): Processes {
  keepMemoryReader();

  const send = async (identities: readonly ProcessIdentity[], signal: NodeJS.Signals): Promise<void> => {
    for (const identity of identities) {
      if (!known.has(keyOf(identity)))
        throw new AgentError(
          "generic",
          `Process ${identity.pid} was not found by a granted marker or pid in this call, so it is not killed.`,
        );
      if (identity.pid === process.pid)
        throw new AgentError("generic", "That process is this node itself: a node does not fence itself this way.");
    }
    for (const identity of identities) signalProcess(identity, signal);
  };

  return {
    bootId: guard(async () => {
      const boot = bootId();
      if (boot === undefined)
        throw new AgentError("unimplemented", "Processes can be listed only on Linux: there is no /proc here.");
      return boot;
    }),
    find: guard(async (query) => {
      if ("marker" in query) grants.check({ kind: "processes", marker: query.marker });
      const found = await limits.during("processes", () => findProcesses(query));
      if ("marker" in query) for (const identity of found) known.set(keyOf(identity), identity);
      return found;
    }),
    inspect: guard(async (pid) => {
      grants.check(pidRequest(pid));
      const { liveProcess } = await import("../../os/processes/inspect.ts");
      const found = await limits.during("processes", () => liveProcess(pid));
      if (found !== undefined) known.set(keyOf(found.identity), found.identity);
      return found;
    }),
    signal: guard((identity, signal) => send([identity], signal)),
    kill: guard((identities) => send(identities, "SIGKILL")),
  };
}
