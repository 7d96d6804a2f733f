// What a plugin can do: the capabilities of `ctx`, each there only when declared (see permissions.ts).
//
// Every capability is an asynchronous call with plain data in and out, performed by the host after one grant check; so the
// plugin may just as well live in another process. All of them obey the call's deadline by themselves: once `ctx.signal`
// has fired they reject, and what they had started is ended.

import type { Dollar } from "./dollar.ts";
import type { FileReader, FileWriter } from "./files.ts";
import type { Permissions } from "./permissions.ts";
import type { Http, ProgramOptions, Shell, Spawn, TcpClient, TcpServer, TlsOptions, UnixClient } from "./streams.ts";

/** A process that cannot be mistaken for another: a pid alone can be used again, with start time and boot id it cannot. */
export interface ProcessIdentity {
  readonly pid: number;
  /** Clock ticks between boot and the process's start (field 22 of /proc/PID/stat). */
  readonly startTicks: number;
  /** /proc/sys/kernel/random/boot_id at that time. */
  readonly bootId: string;
}

/** How a command ended. */
export interface RunResult {
  /** Exit code; -1 when it was ended by a signal. */
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** How to run a command. */
export interface RunOptions extends ProgramOptions {
  /** Written to the command's standard input. */
  readonly input?: string;
  /** Resolve whatever the exit code is. Otherwise a code other than 0 rejects with an AgentError that quotes stderr. */
  readonly allowFailure?: boolean;
}

/**
 * Runs a command without a shell, in a process group of its own, and waits for its end.
 * Rejects with AgentError: `not-installed` (no such program), `privileges` (not executable), `generic` (exit code other
 * than 0 without allowFailure, more than 1 MiB of output), `denied`.
 */
export type Run = (program: string, args?: readonly string[], options?: RunOptions) => Promise<RunResult>;

/** How to start a daemon. */
export interface DaemonOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Working directory: the value of a parameter, or a folder that `permissions.read` has; `/` if not given. */
  readonly directory?: string;
  /** File for stdout and stderr, appended to; without it the host keeps the last part in the node's state directory. */
  readonly logFile?: string;
  /** The user that it runs as, as for `run`. */
  readonly user?: string;
}

/** How to stop a daemon. */
export interface DaemonStop {
  /** Sent first. Default SIGTERM. */
  readonly signal?: string;
  /**
   * Who gets this signal. `group` (the default): all processes of the daemon. `leader`: the process that was started, alone, for programs that
   * end their children themselves, such as PostgreSQL. What the leader leaves behind gets the signal after its end.
   */
  readonly to?: "group" | "leader";
  /** After this many milliseconds, SIGKILL. Default 5,000; 0 kills at once. */
  readonly graceMs?: number;
}

/** What is known of a daemon. */
export interface DaemonState {
  /** The process, if it lives; a zombie does not. */
  readonly identity?: ProcessIdentity;
  /** Processes that the daemon left behind when it ended: still of its group or carrying its marker. */
  readonly leftBehind: readonly number[];
  /** When there is no identity: how it ended as far as the host knows, with the last lines that it printed. */
  readonly ended?: string;
}

/**
 * A long-lived process of this instance (one at most), started by the host in a process group and session of its own.
 * It survives a planned restart of Systole; its identity is kept in the instance's state and proven against the live process.
 */
export interface Daemon {
  /** Starts it, or returns the one that lives already. Rejects like `run`; returns before the program is ready for work. */
  start(program: string, args?: readonly string[], options?: DaemonOptions): Promise<ProcessIdentity>;
  /** Finds the recorded daemon again, whoever started it. Cheap: one read below /proc while it lives. */
  adopt(): Promise<DaemonState>;
  /** Sends a signal to the process that was started, alone: to make it reload its files. Rejects with AgentError `generic` if it does not run. */
  signal(signal: "SIGHUP" | "SIGUSR1" | "SIGUSR2" | "SIGWINCH"): Promise<void>;
  /** Ends it and everything it left behind. Resolves when all of it is gone, also when there was nothing. */
  stop(options?: DaemonStop): Promise<void>;
}

/** A request over HTTP. */
export interface FetchOptions {
  /** Default GET. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Shorter than the call's own deadline, if wanted; milliseconds. */
  readonly timeoutMs?: number;
  readonly tls?: TlsOptions;
}

/** An answer over HTTP, whole. Redirects are not followed: their status and `location` are the answer. */
export interface FetchResult {
  readonly status: number;
  /** Names in lower case; several values are joined by ", ". */
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
}

/** Asks over HTTP or HTTPS. Rejects with AgentError `generic` (unreachable, more than 1 MiB, broken), `denied`. */
export type Fetch = (url: string, options?: FetchOptions) => Promise<FetchResult>;

/** Which processes are meant. */
export type ProcessQuery =
  /** Those whose environment has `NAME=value`, and their descendants (unless these carry another value of NAME). */
  | { readonly marker: string }
  /** Those that are still what they were. */
  | { readonly identities: readonly ProcessIdentity[] };

/** Processes of this machine. */
export interface Processes {
  /**
   * Those that live now, by pid; zombies do not live. A look takes a few milliseconds, and a process that forks and ends
   * meanwhile can hide its child from it: look twice before you conclude that nothing is left.
   */
  find(query: ProcessQuery): Promise<readonly ProcessIdentity[]>;
  /** SIGKILL to each that is still the same process (never to a reused pid). Gone already is no error. */
  kill(identities: readonly ProcessIdentity[]): Promise<void>;
  /** This machine's boot id: two nodes that read the same one are on the same machine. */
  bootId(): Promise<string>;
}

/** A bound UDP socket. */
export interface UdpSocket {
  /** The port that it got. */
  readonly port: number;
  /** Returns at once; loss is legal, and an error is a line in the log. */
  send(bytes: Uint8Array, address: string, port: number): void;
  /** May be called twice. */
  close(): Promise<void>;
}

/** A multicast group, and the interface on which to hear it. */
export interface UdpGroup {
  /** IPv4. */
  readonly address: string;
  /** Its name, such as `eth0`. */
  readonly device: string;
}

/** Where a socket is, and what it can do besides talking to single machines. */
export interface UdpLocal {
  /** IPv4 or IPv6. */
  readonly address: string;
  /** 0: any. */
  readonly port: number;
  /** Groups that it hears as well. `permissions.net` needs each of them with the port. */
  readonly groups?: readonly UdpGroup[];
  /**
   * The interface that broadcast and multicast go out of, such as `eth0`; IPv4. With it, `send` to 255.255.255.255 reaches all machines of the
   * interface's network. While the interface has no address or no cable, nothing goes out, and the log says so.
   */
  readonly device?: string;
  /** How many routers may pass multicast on, and one; 1 if not given. */
  readonly hops?: number;
}

/** UDP. */
export interface Udp {
  /** Binds. Rejects with AgentError `generic` naming address and reason; `denied`. */
  bind(local: UdpLocal, receive: (bytes: Uint8Array, address: string, port: number) => void): Promise<UdpSocket>;
  /**
   * The IP addresses of a host name that `permissions.net` has with this port. Sockets of this call may then send to them. Rejects with
   * AgentError `generic` (no such name); `denied`. A node always has it; a fake network need not.
   */
  resolve?(host: string, port: number): Promise<readonly string[]>;
}

/** Attributes of nodes in the cluster, for rules, for people and for the other instances of a clone. */
export interface Attributes {
  /**
   * The value on that node (this one if not given), as the cluster has written it down; undefined if it is not set. What was set a moment ago
   * may not be there yet.
   */
  get(name: string, node?: string): Promise<string | undefined>;
  /**
   * Sets an attribute of this node. It lasts until the node leaves. With `dampeningMs`, the cluster waits so long for the values of the other nodes, and
   * then takes them all at once: so nothing moves to a node that is about to say the same.
   */
  set(name: string, value: string, options?: { readonly dampeningMs?: number }): Promise<void>;
  remove(name: string): Promise<void>;
}

/** A node of the cluster. */
export interface ClusterNode {
  readonly name: string;
  /** It takes part in the cluster now. */
  readonly online: boolean;
  /** Present while the node itself is in maintenance, also after `stop --keep-services`: what runs there is not monitored. */
  readonly maintenance?: true;
  /** Of an offline node that did not leave on purpose: when this node lost it, as `Date.now()` counts. Absent if this node did not see that. */
  readonly lostAtMs?: number;
}

/** An instance of a clone, and where it is. */
export interface CloneInstance {
  /** As the instance itself has it in `ctx.resource`: `db`, or with its number (`db:0`) where the clone is `globally-unique`. */
  readonly instance: string;
  readonly node: string;
}

/** An instance that runs. */
export interface RunningInstance extends CloneInstance {
  /** In the words of `monitor`. */
  readonly role: "running" | "promoted";
}

/** The cluster as this node sees it. */
export interface Cluster {
  /** All nodes, sorted by name. */
  nodes(): Promise<readonly ClusterNode[]>;
  /**
   * Where the instances of this clone run, this one among them, sorted by node. One that is just being started is not there yet. One on a node that
   * was lost stays until the cluster knows that the node is off.
   */
  instances(): Promise<readonly RunningInstance[]>;
}

/**
 * One text that all instances of a resource share, in the replicated configuration. It survives a restart of all nodes, and `undo`, `restore` and
 * `apply` never roll it back. Each change is written to every node's disk: keep it for facts that change rarely.
 */
export interface SharedRecord {
  /** As far as this node has seen it committed; undefined if it was never written. */
  get(): Promise<string | undefined>;
  /**
   * Compare and swap; `value` has at most 16 KiB. True: it is committed. False: the record was not `expected`. Either way `get` is up to date
   * afterwards. Rejects with AgentError `generic`: at once without quorum, and within 5 s if the outcome is unknown.
   */
  replace(expected: string | undefined, value: string): Promise<boolean>;
}

/** When this instance is monitored. */
export interface Schedule {
  /** In a recurring monitor, its interval; 0 in a probe and in every other call. */
  intervalMs(): Promise<number>;
  /** Runs the next recurring monitor after this time (at least 100 ms), if it is not due earlier. For work that is under way. */
  recheck(afterMs: number): Promise<void>;
}

/** Ciphers of old devices that a plugin's own `node:crypto` does not have. */
export type Cipher = "des-cbc" | "aes-128-cfb" | "aes-192-cfb" | "aes-256-cfb";

/** What `node:crypto` lacks in the sandbox. Nothing is padded. Rejects with AgentError `generic`: wrong lengths. */
export interface HostCrypto {
  encrypt(cipher: Cipher, key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Promise<Uint8Array>;
  decrypt(cipher: Cipher, key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Promise<Uint8Array>;
}

/** A small store of this instance on this node: it survives restarts of Systole, not the loss of the node's state directory. */
export interface State {
  get(key: string): Promise<string | undefined>;
  /** All values of an instance together hold at most 64 KiB. */
  set(key: string, value: string): Promise<void>;
  remove(key: string): Promise<void>;
}

/** Lines for the node's log, marked with plugin and instance. Secrets are redacted. */
export interface Log {
  debug(text: string): void;
  info(text: string): void;
  warn(text: string): void;
  error(text: string): void;
}

/** What every call has. */
export interface BaseContext<Parameters> {
  /** Validated parameters, defaults filled in. */
  readonly params: Parameters;
  /** Name of the node on which the plugin runs. */
  readonly node: string;
  /** Id of the resource (of a clone's instance with its number, `db:0`) or of the fence device. */
  readonly resource: string;
  /** Fires at the call's deadline, or when the call is no longer wanted. */
  readonly signal: AbortSignal;
  readonly log: Log;
  readonly state: State;
  readonly crypto: HostCrypto;
  /** Milliseconds until the signal fires; Infinity where no time is set. For what a device is told to do within a time. */
  remainingMs(): number;
  /** Resolves after `ms` milliseconds; rejects when the signal fires. */
  sleep(ms: number): Promise<void>;
}

type Has<P, Kind extends keyof Permissions> = P extends { readonly [K in Kind]: NonNullable<Permissions[Kind]> }
  ? true
  : false;
type If<Condition, Members> = Condition extends true ? Members : unknown;

/** The capabilities that these permissions give. */
export type Capabilities<P> = If<Has<P, "run">, { readonly run: Run; readonly spawn: Spawn; readonly $: Dollar }> &
  If<Has<P, "shell">, { readonly shell: Shell; readonly spawn: Spawn; readonly $: Dollar }> &
  If<Has<P, "daemon">, { readonly daemon: Daemon }> &
  If<Has<P, "net">, { readonly fetch: Fetch; readonly http: Http; readonly udp: Udp; readonly tcp: TcpClient }> &
  If<Has<P, "listen">, { readonly tcp: TcpServer }> &
  If<Has<P, "unix">, { readonly unix: UnixClient; readonly http: Http }> &
  If<Has<P, "read">, { readonly fs: FileReader }> &
  If<Has<P, "write">, { readonly fs: FileWriter }> &
  If<Has<P, "attributes">, { readonly attributes: Attributes }> &
  If<Has<P, "processes">, { readonly processes: Processes }> &
  If<Has<P, "cluster">, { readonly cluster: Cluster }> &
  If<Has<P, "record">, { readonly record: SharedRecord }> &
  If<Has<P, "schedule">, { readonly schedule: Schedule }> &
  If<
    Has<P, "promotionScore">,
    {
      /**
       * How well suited this node is for promotion (-1,000,000 to 1,000,000; above 0 allows it; `undefined` takes it back).
       * Becomes the node attribute `master-RESOURCE`. The host takes it back by itself after a stop.
       */
      readonly promotionScore: (score: number | undefined) => Promise<void>;
    }
  >;

/** What a plugin's functions receive: parameters, deadline, log, state, and what was declared. */
export type Context<Parameters, P> = BaseContext<Parameters> & Capabilities<P>;
