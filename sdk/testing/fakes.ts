// The fake world: an in-memory environment for plugins, with every capability of `ctx` and a virtual clock.
//
// `ctx.sleep` advances the clock without waiting. `ctx.signal` fires when the clock passes the deadline.

import type {
  Attributes,
  BaseContext,
  Capabilities,
  Cluster,
  Log,
  RunningInstance,
  Schedule,
  State,
} from "../context.ts";
import { AgentError } from "../errors.ts";
import type { Permissions } from "../permissions.ts";
import { createDollar } from "../standard/zx/dollar.ts";
import { FakeFileSystem } from "./fake-files.ts";
import { fakeHttp, type ScriptedFetch, type ScriptedOrigin } from "./fake-http.ts";
import { type FakeInterface, fakeInterface, fakeInterfaces } from "./fake-interfaces.ts";
import { asProcess, type FakeDaemon, type FakeProcess, fakeDaemon, fakeProcesses } from "./fake-processes.ts";
import { fakePrograms, type ScriptedRun } from "./fake-programs.ts";
import { type FakeRecord, fakeRecord } from "./fake-record.ts";
import { type FakeListeners, fakeSockets, type ScriptedNetwork } from "./fake-sockets.ts";

export type { FakeProcess, ScriptedFetch, ScriptedRun };

/** The initial state of a fake world. */
export interface FakeWorldOptions extends ScriptedNetwork {
  readonly node?: string;
  readonly resource?: string;
  /**
   * Scripted commands by program; all others are not installed. A script of `$` runs `bash` or `sh` with `-c` and the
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
  /** The interfaces of `ctx.network` by name, such as `{ eth0: { addresses: ["192.0.2.1/24"] } }`. Default: none. */
  readonly interfaces?: Readonly<Record<string, Partial<FakeInterface>>>;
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
  /**
   * Creates the context of one call. `intervalMs` makes the call a recurring monitor. If the world has no `timeoutMs`,
   * `defaultTimeoutMs` can lengthen the default of one minute.
   */
  context<Parameters>(
    params: Parameters,
    options?: { readonly aborted?: boolean; readonly intervalMs?: number; readonly defaultTimeoutMs?: number },
  ): FakeContext<Parameters>;
  /** Elapsed virtual time. */
  nowMs(): number;
  /** The commands that were run, one line each. */
  readonly commands: string[];
  /** Log lines, as `LEVEL text`. */
  readonly logged: string[];
  readonly files: Map<string, string>;
  /** The interfaces of `ctx.network`, by name. */
  readonly interfaces: Map<string, FakeInterface>;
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
  /** Makes `ctx.daemon.adopt` report the running daemon as frozen. */
  freezeDaemon(): void;
  /** Turns the running daemon into a copy that was started by hand. `daemon()` still shows it. */
  disownDaemon(): void;
  /** The processes besides the daemon. */
  readonly processes: FakeProcess[];
}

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
  /** The content of `ctx.state`. */
  readonly record: Map<string, string>;
  readonly fileSystem: FakeFileSystem;
  readonly listeners: FakeListeners;
  readonly signal: AbortSignal;
  /** Throws when the call is aborted or the world is dead. Otherwise it yields, as every real capability does. */
  readonly guard: () => Promise<void>;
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
    network: fakeInterfaces(world.interfaces, guard),
    processes: fakeProcesses(deps),
    attributes: fakeAttributes(deps),
    cluster: fakeCluster(deps),
    record: fakeRecord(world.record, guard),
    schedule: fakeSchedule(deps, intervalMs),
    promotionScore: (score: number | undefined) => guard().then(() => void world.promotionScores.push(score)),
  };
}

function daemonControls(
  daemon: FakeDaemon,
  processes: FakeProcess[],
): Pick<FakeWorld, "daemon" | "endDaemon" | "freezeDaemon" | "disownDaemon"> {
  let disowned: FakeDaemon["running"];
  const disownedAt = () => processes.findIndex(({ identity }) => identity === disowned?.identity);
  return {
    daemon: () => daemon.running ?? (disownedAt() < 0 ? undefined : disowned),
    endDaemon(how, leftBehind = []) {
      if (daemon.running === undefined && disownedAt() >= 0) processes.splice(disownedAt(), 1);
      else Object.assign(daemon, { running: undefined, ended: how, leftBehind });
    },
    freezeDaemon() {
      daemon.frozen = daemon.running?.identity;
    },
    disownDaemon() {
      if (daemon.running === undefined) return;
      disowned = daemon.running;
      daemon.running = undefined;
      processes.push(asProcess(disowned));
    },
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
    { aborted = false, intervalMs = 0, defaultTimeoutMs = 0 } = {},
  ): FakeContext<Parameters> => {
    const controller = new AbortController();
    const deadlineMs = clockMs + (options.timeoutMs ?? Math.max(DEFAULT_TIMEOUT_MS, defaultTimeoutMs));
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
    interfaces: new Map(Object.entries(options.interfaces ?? {}).map(([name, one]) => [name, fakeInterface(one)])),
    attributes: new Map(),
    others: new Map(Object.entries(options.others ?? {}).map(([name, set]) => [name, new Map(Object.entries(set))])),
    instances: [...(options.instances ?? [])],
    promotionScores: [],
    signals: [],
    record: options.record ?? {},
    rechecks: [],
    processes,
    ...daemonControls(daemon, processes),
  };
  return world;
}
