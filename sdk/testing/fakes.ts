// A scripted world for plugins: every capability of `ctx` without a machine behind it, and a clock that jumps.
//
// Nothing waits: `ctx.sleep` moves the clock and goes on, and when the clock passes the deadline, `ctx.signal` fires.

import type {
  Attributes,
  BaseContext,
  Capabilities,
  Cluster,
  DaemonState,
  FetchOptions,
  FetchResult,
  Log,
  ProcessIdentity,
  ProcessQuery,
  RunningInstance,
  RunOptions,
  RunResult,
  Schedule,
  State,
  Tcp,
  Udp,
} from "../context.ts";
import { AgentError } from "../errors.ts";
import type { Permissions } from "../permissions.ts";
import { type FakeRecord, fakeRecord } from "./fake-record.ts";

/** What a scripted command answers; what is left out is success and empty. */
export type ScriptedRun = (args: readonly string[], options: RunOptions) => Partial<RunResult>;
/** What a scripted URL answers; what is left out is 200 and empty. Throw for a server that cannot be reached. */
export type ScriptedFetch = (options: FetchOptions) => Partial<FetchResult>;

/** A process of the scripted machine. */
export interface FakeProcess {
  readonly identity: ProcessIdentity;
  readonly environment: Readonly<Record<string, string>>;
}

/** How the world is at first. */
export interface FakeWorldOptions {
  readonly node?: string;
  readonly resource?: string;
  /** Commands by program; a program that is not here is not installed. */
  readonly commands?: Readonly<Record<string, ScriptedRun>>;
  /** Answers by URL; any other cannot be reached. */
  readonly urls?: Readonly<Record<string, ScriptedFetch>>;
  /** What hears bytes, by `ADDRESS:PORT/tcp` or `/udp`; any other cannot be reached. It says nothing. */
  readonly endpoints?: Readonly<Record<string, (bytes: Uint8Array) => void>>;
  /** What answers datagrams, by `ADDRESS:PORT`, each with any number of them. */
  readonly peers?: Readonly<Record<string, (bytes: Uint8Array) => readonly Uint8Array[]>>;
  /** What answers over TCP, by `ADDRESS:PORT`: each piece that it hears with any number of others. It hears an empty piece first; throw then for a server that is down. */
  readonly streams?: Readonly<Record<string, (bytes: Uint8Array) => readonly Uint8Array[]>>;
  /** Files by path. */
  readonly files?: Readonly<Record<string, string>>;
  readonly processes?: readonly FakeProcess[];
  /** The other nodes, with their attributes; none, if not given. */
  readonly others?: Readonly<Record<string, Readonly<Record<string, string>>>>;
  /** Where instances of the clone run. */
  readonly instances?: readonly RunningInstance[];
  /** What `ctx.record` holds. It is not copied: worlds that get the same object share it. */
  readonly record?: FakeRecord;
  /** Programs that can be started as daemons; all, if not given. */
  readonly programs?: readonly string[];
  /** Virtual time until the deadline of each call. Default one minute. */
  readonly timeoutMs?: number;
  /** Nothing can be reached, read or started: everything rejects. */
  readonly dead?: boolean;
}

/** A context with every capability there is, whatever the plugin declares. */
export type FakeContext<Parameters> = BaseContext<Parameters> & Capabilities<Required<Permissions>>;

/** The scripted world and what happened in it. */
export interface FakeWorld {
  /** The context of one call, with every capability there is. `intervalMs`: it is a recurring monitor. */
  context<Parameters>(
    params: Parameters,
    options?: { readonly aborted?: boolean; readonly intervalMs?: number },
  ): FakeContext<Parameters>;
  /** Virtual milliseconds since the beginning. */
  nowMs(): number;
  /** Commands that were run, as one line each. */
  readonly commands: string[];
  /** Lines that were logged, as `LEVEL text`. */
  readonly logged: string[];
  readonly files: Map<string, string>;
  /** Attributes of this node that are set. */
  readonly attributes: Map<string, string>;
  /** The other nodes and their attributes. One that is taken out is offline. */
  readonly others: Map<string, Map<string, string>>;
  /** What `ctx.cluster.instances` answers. */
  readonly instances: RunningInstance[];
  /** Promotion scores that were set, in order. */
  readonly promotionScores: (number | undefined)[];
  readonly record: FakeRecord;
  /** What `ctx.schedule.recheck` was called with, in order. */
  readonly rechecks: number[];
  /** The daemon that lives, with what it was started with. */
  daemon(): { readonly program: string; readonly args: readonly string[] } | undefined;
  /** Signals that the daemon got by `daemon.signal`. */
  readonly signals: string[];
  /** The daemon ends by itself. */
  endDaemon(how: string, leftBehind?: readonly number[]): void;
}

const BOOT_ID = "00000000-0000-4000-8000-000000000000";
const DEFAULT_TIMEOUT_MS = 60_000;
const TICKS_OF_A_WORLD = 1_000;
let worlds = 0;
/** What a socket gets that asks for any port. */
const FAKE_PORT = 49_152;

function deadWorld(): never {
  throw new AgentError("generic", "Nothing can be reached (a dead world).");
}

interface Surroundings {
  readonly options: FakeWorldOptions;
  readonly world: FakeWorld;
  readonly daemon: FakeDaemon;
  readonly processes: FakeProcess[];
  readonly record: Map<string, string>;
  /** Throws when the call is over or the world is dead; else lets one turn pass, as every real capability does. */
  readonly guard: () => Promise<void>;
}

/** The one daemon of the instance. */
interface FakeDaemon {
  living:
    | { readonly program: string; readonly args: readonly string[]; readonly identity: ProcessIdentity }
    | undefined;
  ended: string | undefined;
  leftBehind: readonly number[];
  started: number;
  /** Another number in each world: a process of one is never taken for that of another. */
  readonly bornTicks: number;
}

function fakeRun({ options, world, guard }: Surroundings) {
  return async (program: string, args: readonly string[] = [], how: RunOptions = {}): Promise<RunResult> => {
    await guard();
    world.commands.push([program, ...args].join(" "));
    const command = options.commands?.[program];
    if (command === undefined)
      throw new AgentError("not-installed", `The program ${program} is not installed on this node.`);
    const result = { code: 0, stdout: "", stderr: "", ...command(args, how) };
    if (result.code !== 0 && how.allowFailure !== true)
      throw new AgentError("generic", `${program} failed with exit code ${result.code}: ${result.stderr}`);
    return result;
  };
}

function fakeFetch({ options, guard }: Surroundings) {
  return async (url: string, how: FetchOptions = {}): Promise<FetchResult> => {
    await guard();
    const answer = options.urls?.[url];
    if (answer === undefined) throw new AgentError("generic", `${url} cannot be reached (ECONNREFUSED).`);
    return { status: 200, headers: {}, text: "", ...answer(how) };
  };
}

function fakeUdp({ options, guard }: Surroundings): Udp {
  return {
    async bind({ port }, receive) {
      await guard();
      return {
        port: port === 0 ? FAKE_PORT : port,
        send(bytes, address, to) {
          options.endpoints?.[`${address}:${to}/udp`]?.(bytes);
          for (const answer of options.peers?.[`${address}:${to}`]?.(bytes) ?? []) receive(answer, address, to);
        },
        close: async () => undefined,
      };
    },
  };
}

function fakeTcp({ options, guard }: Surroundings): Tcp {
  return {
    async connect({ host, port }) {
      await guard();
      const answers = options.streams?.[`${host}:${port}`];
      const hear = options.endpoints?.[`${host}:${port}/tcp`];
      const waiting: Uint8Array[] = [];
      if (hear === undefined && answers === undefined)
        throw new AgentError("generic", `${host}:${port} cannot be reached (ECONNREFUSED).`);
      answers?.(new Uint8Array());
      return {
        async read() {
          await guard();
          return waiting.shift();
        },
        async write(bytes) {
          await guard();
          hear?.(bytes);
          waiting.push(...(answers?.(bytes) ?? []));
        },
        close: async () => undefined,
      };
    },
  };
}

function fakeDaemon({ options, world, daemon, guard }: Surroundings) {
  return {
    async start(program: string, args: readonly string[] = []): Promise<ProcessIdentity> {
      await guard();
      if (daemon.living !== undefined) return daemon.living.identity;
      if (daemon.leftBehind.length > 0)
        throw new AgentError("generic", `Pids ${daemon.leftBehind.join(", ")} are left behind.`);
      if (options.programs?.includes(program) === false)
        throw new AgentError("not-installed", `The program ${program} is not installed on this node.`);
      daemon.started += 1;
      daemon.living = {
        program,
        args,
        identity: { pid: 1_000 + daemon.started, startTicks: daemon.bornTicks + daemon.started, bootId: BOOT_ID },
      };
      daemon.ended = undefined;
      return daemon.living.identity;
    },
    async adopt(): Promise<DaemonState> {
      await guard();
      if (daemon.living !== undefined) return { identity: daemon.living.identity, leftBehind: [] };
      return { leftBehind: daemon.leftBehind, ...(daemon.ended === undefined ? {} : { ended: daemon.ended }) };
    },
    async signal(signal: string): Promise<void> {
      await guard();
      if (daemon.living === undefined) throw new AgentError("generic", "It does not run.");
      world.signals.push(signal);
    },
    async stop(): Promise<void> {
      await guard();
      Object.assign(daemon, { living: undefined, ended: undefined, leftBehind: [] });
    },
  };
}

function fakeFiles({ world, guard }: Surroundings) {
  return {
    async readText(path: string): Promise<string | undefined> {
      await guard();
      return world.files.get(path);
    },
    async writeText(path: string, text: string): Promise<void> {
      await guard();
      world.files.set(path, text);
    },
    async remove(path: string): Promise<void> {
      await guard();
      world.files.delete(path);
    },
  };
}

function fakeProcesses({ processes, guard }: Surroundings) {
  const same = (a: ProcessIdentity, b: ProcessIdentity): boolean => a.pid === b.pid && a.startTicks === b.startTicks;
  return {
    async bootId(): Promise<string> {
      await guard();
      return BOOT_ID;
    },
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

/** The own node, where a test does not name it. */
const OWN_NODE = "node1";

function fakeCluster({ options, world, guard }: Surroundings): Cluster {
  return {
    async nodes() {
      await guard();
      const names = new Set([options.node ?? OWN_NODE, ...Object.keys(options.others ?? {}), ...world.others.keys()]);
      const isOnline = (name: string): boolean => name === (options.node ?? OWN_NODE) || world.others.has(name);
      return [...names].sort().map((name) => ({ name, online: isOnline(name) }));
    },
    async instances() {
      await guard();
      return [...world.instances];
    },
  };
}

function fakeAttributes({ options, world, guard }: Surroundings): Attributes {
  return {
    async get(name, node) {
      await guard();
      const isOwn = node === undefined || node === (options.node ?? OWN_NODE);
      return (isOwn ? world.attributes : world.others.get(node))?.get(name);
    },
    async set(name, value) {
      await guard();
      world.attributes.set(name, value);
    },
    async remove(name) {
      await guard();
      world.attributes.delete(name);
    },
  };
}

function fakeState({ record, guard }: Surroundings): State {
  return {
    async get(key) {
      await guard();
      return record.get(key);
    },
    async set(key, value) {
      await guard();
      record.set(key, value);
    },
    async remove(key) {
      await guard();
      record.delete(key);
    },
  };
}

function fakeSchedule({ world, guard }: Surroundings, intervalMs: number): Schedule {
  return {
    intervalMs: () => guard().then(() => intervalMs),
    recheck: (afterMs) => guard().then(() => void world.rechecks.push(afterMs)),
  };
}

function fakeLog(lines: string[]): Log {
  const at = (level: string) => (text: string) => void lines.push(`${level} ${text}`);
  return { debug: at("debug"), info: at("info"), warn: at("warn"), error: at("error") };
}

function fakeCapabilities(around: Surroundings, intervalMs: number): Capabilities<Required<Permissions>> {
  const { world, guard } = around;
  return {
    run: fakeRun(around),
    fetch: fakeFetch(around),
    daemon: fakeDaemon(around),
    fs: fakeFiles(around),
    processes: fakeProcesses(around),
    udp: fakeUdp(around),
    tcp: fakeTcp(around),
    attributes: fakeAttributes(around),
    cluster: fakeCluster(around),
    record: fakeRecord(world.record, guard),
    schedule: fakeSchedule(around, intervalMs),
    promotionScore: (score: number | undefined) => guard().then(() => void world.promotionScores.push(score)),
  };
}

/** Makes a world. One world is one node's instance: what its calls do adds up. */
export function createFakeWorld(options: FakeWorldOptions = {}): FakeWorld {
  worlds += 1;
  const daemon: FakeDaemon = {
    ...{ living: undefined, ended: undefined, leftBehind: [], started: 0 },
    bornTicks: worlds * TICKS_OF_A_WORLD,
  };
  const record = new Map<string, string>();
  const processes = [...(options.processes ?? [])];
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
    const around: Surroundings = { options, world, daemon, processes, record, guard };
    return {
      params,
      node: options.node ?? OWN_NODE,
      resource: options.resource ?? "resource1",
      signal: controller.signal,
      log: fakeLog(world.logged),
      state: fakeState(around),
      crypto: { encrypt: async () => deadWorld(), decrypt: async () => deadWorld() },
      remainingMs: () => Math.max(0, deadlineMs - clockMs),
      async sleep(ms) {
        controller.signal.throwIfAborted();
        await Promise.resolve();
        clockMs += Math.max(0, ms);
        if (clockMs >= deadlineMs) controller.abort(new Error("The deadline has passed."));
        controller.signal.throwIfAborted();
      },
      ...fakeCapabilities(around, intervalMs),
    };
  };
  const world: FakeWorld = {
    context,
    nowMs: () => clockMs,
    commands: [],
    logged: [],
    files: new Map(Object.entries(options.files ?? {})),
    attributes: new Map(),
    others: new Map(Object.entries(options.others ?? {}).map(([name, set]) => [name, new Map(Object.entries(set))])),
    instances: [...(options.instances ?? [])],
    promotionScores: [],
    signals: [],
    record: options.record ?? {},
    rechecks: [],
    daemon: () => daemon.living,
    endDaemon(how, leftBehind = []) {
      Object.assign(daemon, { living: undefined, ended: how, leftBehind });
    },
  };
  return world;
}
