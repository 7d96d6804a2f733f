// The fake world: an in-memory environment for plugins, with every capability of `ctx` and a virtual clock.
//
// `ctx.sleep` advances the clock without waiting. `ctx.signal` fires when the clock passes the deadline.

import type {
  Attributes,
  BaseContext,
  Capabilities,
  Cluster,
  DaemonState,
  Log,
  ProcessIdentity,
  ProcessQuery,
  RunningInstance,
  Schedule,
  State,
} from "../context.ts";
import { AgentError } from "../errors.ts";
import type { Permissions } from "../permissions.ts";
import type { PreflightResult } from "../preflight-result.ts";
import { createDollar } from "../standard/zx/dollar.ts";
import { FakeFileSystem } from "./fake-files.ts";
import { fakeHttp, type ScriptedFetch, type ScriptedOrigin } from "./fake-http.ts";
import { fakePrograms, type ScriptedRun } from "./fake-programs.ts";
import { type FakeRecord, fakeRecord } from "./fake-record.ts";
import { type FakeListeners, fakeSockets, type ScriptedNetwork } from "./fake-sockets.ts";

export type { ScriptedFetch, ScriptedRun };

/** A process in a fake world. */
export interface FakeProcess {
  readonly identity: ProcessIdentity;
  readonly environment: Readonly<Record<string, string>>;
}

/** The initial state of a fake world. */
export interface FakeWorldOptions extends ScriptedNetwork {
  readonly node?: string;
  readonly resource?: string;
  /**
   * Scripted commands by program; all others are not installed. `ctx.shell` runs `bash` or `sh` with `-c` and the
   * script.
   */
  readonly commands?: Readonly<Record<string, ScriptedRun>>;
  /** Scripted URLs, also over a Unix socket; all others are unreachable. */
  readonly urls?: Readonly<Record<string, ScriptedFetch>>;
  /**
   * Whole HTTP servers by origin, such as `https://api.example.net`. They get the requests that `urls` does not have.
   */
  readonly origins?: Readonly<Record<string, ScriptedOrigin>>;
  /** Files by path. */
  readonly files?: Readonly<Record<string, string>>;
  readonly processes?: readonly FakeProcess[];
  /** The other nodes, with their attributes. Default: none. */
  readonly others?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** The running instances of the clone. */
  readonly instances?: readonly RunningInstance[];
  /** The content of `ctx.record`. It is not copied, so several worlds can share it. */
  readonly record?: FakeRecord;
  /** Programs that can be started as daemons. Default: all. */
  readonly programs?: readonly string[];
  /** Virtual time until the deadline of each call. Default one minute. */
  readonly timeoutMs?: number;
  /** Makes every capability reject. */
  readonly dead?: boolean;
}

/** A context with every capability, whatever the plugin declares. */
export type FakeContext<Parameters> = BaseContext<Parameters> & Capabilities<Required<Permissions>>;

/** An in-memory environment for a plugin, which records what the plugin did. */
export interface FakeWorld {
  /** Creates the context of one call. `intervalMs` makes it a recurring monitor. */
  context<Parameters>(
    params: Parameters,
    options?: { readonly aborted?: boolean; readonly intervalMs?: number },
  ): FakeContext<Parameters>;
  /** Elapsed virtual time. */
  nowMs(): number;
  /** The commands that were run, one line each. */
  readonly commands: string[];
  /** Log lines, as `LEVEL text`. */
  readonly logged: string[];
  readonly files: Map<string, string>;
  /** Attributes of this node. */
  readonly attributes: Map<string, string>;
  /** The other nodes and their attributes. A removed node is offline. */
  readonly others: Map<string, Map<string, string>>;
  /** The result of `ctx.cluster.instances`. */
  readonly instances: RunningInstance[];
  /** Promotion scores that were set, in order. */
  readonly promotionScores: (number | undefined)[];
  readonly record: FakeRecord;
  /** The arguments of `ctx.schedule.recheck`, in order. */
  readonly rechecks: number[];
  /** The command line of the running daemon. */
  daemon(): { readonly program: string; readonly args: readonly string[] } | undefined;
  /** Signals sent by `daemon.signal`. */
  readonly signals: string[];
  /** Simulates an unexpected exit of the daemon. */
  endDaemon(how: string, leftBehind?: readonly number[]): void;
}

const BOOT_ID = "00000000-0000-4000-8000-000000000000";
/** In virtual time. It applies when a test sets no `timeoutMs`. */
const DEFAULT_TIMEOUT_MS = 60_000;
const TICKS_PER_WORLD = 1_000;
let worlds = 0;

function deadWorld(): never {
  throw new AgentError("generic", "Nothing can be reached (a dead world).");
}

interface FakeDeps {
  readonly options: FakeWorldOptions;
  readonly world: FakeWorld;
  readonly daemon: FakeDaemon;
  readonly processes: FakeProcess[];
  readonly record: Map<string, string>;
  readonly fileSystem: FakeFileSystem;
  readonly listeners: FakeListeners;
  readonly signal: AbortSignal;
  /** Throws when the call is aborted or the world is dead. Otherwise it yields, as every real capability does. */
  readonly guard: () => Promise<void>;
}

interface FakeDaemon {
  running:
    | { readonly program: string; readonly args: readonly string[]; readonly identity: ProcessIdentity }
    | undefined;
  ended: string | undefined;
  leftBehind: readonly number[];
  started: number;
  /** Differs between worlds, so that their processes never have the same identity. */
  readonly baseTicks: number;
}

function fakeDaemon({ options, world, daemon, guard }: FakeDeps) {
  return {
    async start(program: string, args: readonly string[] = []): Promise<ProcessIdentity> {
      await guard();
      if (daemon.running !== undefined) return daemon.running.identity;
      if (daemon.leftBehind.length > 0)
        throw new AgentError("generic", `Pids ${daemon.leftBehind.join(", ")} are left behind.`);
      if (options.programs?.includes(program) === false)
        throw new AgentError("not-installed", `The program ${program} is not installed on this node.`);

      daemon.started += 1;
      daemon.running = {
        program,
        args,
        identity: { pid: 1_000 + daemon.started, startTicks: daemon.baseTicks + daemon.started, bootId: BOOT_ID },
      };
      daemon.ended = undefined;
      return daemon.running.identity;
    },
    async check(program: string): Promise<PreflightResult> {
      await guard();
      if (options.programs?.includes(program) !== false) return "ready";
      return { notReady: `The program ${program} is not installed.`, cause: "local" };
    },
    async adopt(): Promise<DaemonState> {
      await guard();
      if (daemon.running !== undefined) return { identity: daemon.running.identity, leftBehind: [] };
      return { leftBehind: daemon.leftBehind, ...(daemon.ended === undefined ? {} : { ended: daemon.ended }) };
    },
    async signal(signal: string): Promise<void> {
      await guard();
      if (daemon.running === undefined) throw new AgentError("generic", "It does not run.");
      world.signals.push(signal);
    },
    async stop(): Promise<void> {
      await guard();
      Object.assign(daemon, { running: undefined, ended: undefined, leftBehind: [] });
    },
  };
}

function fakeProcesses({ processes, guard }: FakeDeps) {
  const same = (a: ProcessIdentity, b: ProcessIdentity): boolean => a.pid === b.pid && a.startTicks === b.startTicks;
  return {
    bootId: () => guard().then(() => BOOT_ID),
    async find(query: ProcessQuery): Promise<readonly ProcessIdentity[]> {
      await guard();
      if ("identities" in query)
        return query.identities.filter((wanted) => processes.some(({ identity }) => same(identity, wanted)));
      const [name = "", ...value] = query.marker.split("=");
      return processes
        .filter(({ environment }) => environment[name] === value.join("="))
        .map(({ identity }) => identity);
    },
    async kill(identities: readonly ProcessIdentity[]): Promise<void> {
      await guard();
      const kept = processes.filter(({ identity }) => !identities.some((wanted) => same(identity, wanted)));
      processes.splice(0, processes.length, ...kept);
    },
  };
}

const DEFAULT_NODE = "node1";

function fakeCluster({ options, world, guard }: FakeDeps): Cluster {
  return {
    async nodes() {
      await guard();
      const self = options.node ?? DEFAULT_NODE;
      const names = new Set([self, ...Object.keys(options.others ?? {}), ...world.others.keys()]);
      const isOnline = (name: string): boolean => name === self || world.others.has(name);
      return [...names].sort().map((name) => ({ name, online: isOnline(name) }));
    },
    instances: () => guard().then(() => [...world.instances]),
  };
}

function fakeAttributes({ options, world, guard }: FakeDeps): Attributes {
  return {
    async get(name, node) {
      await guard();
      const isOwn = node === undefined || node === (options.node ?? DEFAULT_NODE);
      return (isOwn ? world.attributes : world.others.get(node))?.get(name);
    },
    set: (name, value) => guard().then(() => void world.attributes.set(name, value)),
    remove: (name) => guard().then(() => void world.attributes.delete(name)),
  };
}

function fakeState({ record, guard }: FakeDeps): State {
  return {
    get: (key) => guard().then(() => record.get(key)),
    set: (key, value) => guard().then(() => void record.set(key, value)),
    remove: (key) => guard().then(() => void record.delete(key)),
  };
}

function fakeSchedule({ world, guard }: FakeDeps, intervalMs: number): Schedule {
  return {
    intervalMs: () => guard().then(() => intervalMs),
    recheck: (afterMs) => guard().then(() => void world.rechecks.push(afterMs)),
  };
}

function fakeLog(lines: string[]): Log {
  const at = (level: string) => (text: string) => void lines.push(`${level} ${text}`);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

function fakeCapabilities(deps: FakeDeps, intervalMs: number): Capabilities<Required<Permissions>> {
  const { options, world, guard, signal } = deps;
  const programs = fakePrograms(options, world.commands, guard);
  const fs = deps.fileSystem.capability(guard);
  return {
    ...programs,
    // The fake world denies nothing, so no denial can fail the call.
    $: createDollar({ ...programs, fs, log: fakeLog(world.logged) }, () => undefined),
    ...fakeHttp(options, guard),
    ...fakeSockets(options, deps.listeners, guard, signal),
    daemon: fakeDaemon(deps),
    fs,
    processes: fakeProcesses(deps),
    attributes: fakeAttributes(deps),
    cluster: fakeCluster(deps),
    record: fakeRecord(world.record, guard),
    schedule: fakeSchedule(deps, intervalMs),
    promotionScore: (score: number | undefined) => guard().then(() => void world.promotionScores.push(score)),
  };
}

/** Creates a fake world. It models one instance on one node, and keeps its state between calls. */
export function createFakeWorld(options: FakeWorldOptions = {}): FakeWorld {
  worlds += 1;
  const daemon: FakeDaemon = {
    running: undefined,
    ended: undefined,
    leftBehind: [],
    started: 0,
    baseTicks: worlds * TICKS_PER_WORLD,
  };
  const record = new Map<string, string>();
  const processes = [...(options.processes ?? [])];
  const files = new Map(Object.entries(options.files ?? {}));
  const fileSystem = new FakeFileSystem(files, () => clockMs);
  const listeners: FakeListeners = new Map();
  let clockMs = 0;

  const context = <Parameters>(
    params: Parameters,
    { aborted = false, intervalMs = 0 } = {},
  ): FakeContext<Parameters> => {
    const controller = new AbortController();
    const deadlineMs = clockMs + (options.timeoutMs ?? DEFAULT_TIMEOUT_MS);
    if (aborted) controller.abort(new Error("The call was aborted."));
    const guard = async (): Promise<void> => {
      controller.signal.throwIfAborted();
      await Promise.resolve();
      if (options.dead === true) deadWorld();
    };

    const { signal } = controller;
    const deps: FakeDeps = { options, world, daemon, processes, record, fileSystem, listeners, signal, guard };
    return {
      params,
      node: options.node ?? DEFAULT_NODE,
      resource: options.resource ?? "resource1",
      signal,
      log: fakeLog(world.logged),
      state: fakeState(deps),
      crypto: { encrypt: async () => deadWorld(), decrypt: async () => deadWorld() },
      remainingMs: () => Math.max(0, deadlineMs - clockMs),
      async sleep(ms) {
        controller.signal.throwIfAborted();
        await Promise.resolve();
        clockMs += Math.max(0, ms);
        if (clockMs >= deadlineMs) controller.abort(new Error("The deadline has passed."));
        controller.signal.throwIfAborted();
      },
      ...fakeCapabilities(deps, intervalMs),
    };
  };

  const world: FakeWorld = {
    context,
    nowMs: () => clockMs,
    commands: [],
    logged: [],
    files,
    attributes: new Map(),
    others: new Map(Object.entries(options.others ?? {}).map(([name, set]) => [name, new Map(Object.entries(set))])),
    instances: [...(options.instances ?? [])],
    promotionScores: [],
    signals: [],
    record: options.record ?? {},
    rechecks: [],
    daemon: () => daemon.running,
    endDaemon(how, leftBehind = []) {
      Object.assign(daemon, { running: undefined, ended: how, leftBehind });
    },
  };
  return world;
}
