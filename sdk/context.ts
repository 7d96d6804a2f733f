// The types of `ctx`, the context that every plugin function gets. Its members that do I/O are called capabilities, and
// most exist only if the plugin declares their permission (permissions.ts).
//
// A capability is an asynchronous call with plain data, which the plugin host performs after a permission check, so the
// plugin can run in another process. When `ctx.signal` fires, pending calls reject, and what they started is
// terminated.
//
// A member with the tag `internal` is left out of the published types. The functions of the SDK call it, and a bundle
// contains those, so every node must serve it.

import type { Dollar } from "./dollar.ts";
import type { FileReader, FileWriter } from "./files.ts";
import type { Network } from "./network.ts";
import type { Permissions } from "./permissions.ts";
import type { PreflightResult } from "./preflight-result.ts";
import type { ProcessLimits } from "./process-limits.ts";
import type { CopyOptions, DaemonCopy, ListenAddress, LiveProcess, ProcessIdentity } from "./processes/types.ts";
import type { Shell } from "./shell.ts";
import type { Http, ProgramOptions, Spawn, TcpClient, TcpServer, TlsOptions, UnixClient } from "./streams.ts";

export type { ProcessIdentity };

/** The result of a command. */
export interface RunResult {
  /** Exit code; -1 if a signal terminated it. */
  readonly code: number;
  readonly stdout: string;
  readonly stderr: string;
}

/** Options of `ctx.run`. */
export interface RunOptions extends ProgramOptions {
  /** Written to the command's standard input. */
  readonly input?: string;
  /** Resolves for any exit code. By default a non-zero code rejects with an AgentError that quotes stderr. */
  readonly allowFailure?: boolean;
  /**
   * Terminates the command after this time, and rejects with the system code `ETIMEDOUT`, also with `allowFailure`.
   * Default: the call's deadline.
   */
  readonly timeoutMs?: number;
}

/**
 * `ctx.run`, which needs less memory than `ctx.$`. Use it only in a plugin that must save that memory.
 *
 * Runs a command without a shell, in its own process group, and waits for its exit. Rejects with AgentError:
 * `not-installed` (no such program), `privileges` (not executable), `generic` (non-zero exit code without
 * `allowFailure`, or over 1 MiB of output), `denied`.
 */
export type Run = (program: string, args?: readonly string[], options?: RunOptions) => Promise<RunResult>;

/** Options of `ctx.daemon.start`. */
export interface DaemonOptions {
  readonly env?: Readonly<Record<string, string>>;
  /** Working directory: a parameter's value, or a directory in `permissions.read`. Default `/`. */
  readonly directory?: string;
  /** File to append stdout and stderr to. By default the host keeps their tail in the node's state directory. */
  readonly logFile?: string;
  /** The user to run as, as for `run`. */
  readonly user?: string;
  /** The primary group, in place of the user's own. Needs `permissions.group` and a node that runs as root. */
  readonly group?: string;
  /** Resource limits. Each needs `permissions.limits`. Default: those of the node. */
  readonly limits?: ProcessLimits;
}

/** Options of `ctx.daemon.stop`. */
export interface DaemonStop {
  /** Sent first. Default SIGTERM. */
  readonly signal?: string;
  /**
   * Target of the signal. `group` (default): all processes of the daemon. `leader`: only the started process, for
   * programs that stop their own children, such as PostgreSQL. Remaining processes get the signal after the leader
   * exits.
   */
  readonly to?: "group" | "leader";
  /**
   * Grace period before SIGKILL; 0 kills at once. The default is 5,000, and is renewed for as long as the daemon
   * visibly saves data. Any grace period ends at 80% of the call's remaining time.
   */
  readonly graceMs?: number;
}

/** The state of a daemon. */
export interface DaemonState {
  /** The process, if it is alive. A zombie is not. */
  readonly identity?: ProcessIdentity;
  /** Present while a signal, such as SIGSTOP, has stopped that process. */
  readonly isFrozen?: true;
  /**
   * The pids of processes that outlived the daemon: those in its process group, or with the marker that the host gave
   * it.
   */
  readonly leftBehind: readonly number[];
  /**
   * Set only if `identity` is absent: how the daemon exited, as far as the host knows, with its last lines of output.
   */
  readonly ended?: string;
  /**
   * Set only with `ended`: up to 16 KiB of the daemon's last output, for a program whose last lines do not name the
   * cause. Quote it with `quotedOutput`.
   */
  readonly output?: string;
}

/**
 * The instance's long-running process (at most one), in its own process group and session. It survives a planned
 * restart of Systole: its identity is stored in the instance's state and verified against the live process.
 */
export interface Daemon {
  /** Starts the daemon, or returns the running one. Rejects like `run`. Does not wait for readiness. */
  start(program: string, args?: readonly string[], options?: DaemonOptions): Promise<ProcessIdentity>;
  /** @internal For `checkDaemon`. */
  check(program: string, args?: readonly string[], options?: DaemonOptions): Promise<PreflightResult>;
  /** Finds the recorded daemon, also after a restart of Systole. Costs one read below /proc while it is alive. */
  adopt(): Promise<DaemonState>;
  /**
   * Signals only the started process, typically to reload its files. Rejects with AgentError `generic` if it is not
   * running.
   */
  signal(signal: "SIGHUP" | "SIGUSR1" | "SIGUSR2" | "SIGWINCH"): Promise<void>;
  /** Terminates the daemon and all its remaining processes. Resolves when they are gone. Idempotent. */
  stop(options?: DaemonStop): Promise<void>;
  /** @internal For the function `findCopies`. */
  findCopies(
    program: string,
    args: readonly string[],
    addresses: readonly ListenAddress[],
    options?: CopyOptions,
  ): Promise<readonly DaemonCopy[]>;
  /** @internal For the function `stopCopy`. */
  stopCopy(identity: ProcessIdentity, options?: Omit<DaemonStop, "to">): Promise<void>;
  /** Use the function `adoptCopy`, which also checks that a maintenance has come before. */
  adoptCopy?(identity: ProcessIdentity): Promise<boolean>;
}

/** Options of `ctx.fetch`. */
export interface FetchOptions {
  /** Default GET. */
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Optional timeout, shorter than the call's deadline. */
  readonly timeoutMs?: number;
  readonly tls?: TlsOptions;
  /**
   * An HTTP proxy to tunnel through: `http://HOST:PORT` or `https://HOST:PORT`, optionally with `USER:PASSWORD@`. It
   * needs `"proxy URL"` in `permissions.net`, besides the permission for the request. `tls` applies to the target.
   */
  readonly proxy?: string;
}

/** A complete HTTP response. Redirects are returned, not followed. */
export interface FetchResult {
  readonly status: number;
  /** The reason phrase, in which some servers explain an error. Always present on a node; optional in fakes. */
  readonly statusText?: string;
  /** Names in lower case; several values are joined by ", ". */
  readonly headers: Readonly<Record<string, string>>;
  readonly text: string;
}

/**
 * `ctx.fetch`, for a request through a proxy. Otherwise use the global `fetch`.
 *
 * Sends an HTTP or HTTPS request. Rejects with AgentError `generic` (unreachable, malformed, over 1 MiB), `denied`.
 */
export type Fetch = (url: string, options?: FetchOptions) => Promise<FetchResult>;

/** Selects processes. */
export type ProcessQuery =
  /**
   * Processes with `NAME=value` in their environment, and their descendants unless these have another value for NAME.
   */
  | { readonly marker: string }
  /** Those of these processes that are still alive. */
  | { readonly identities: readonly ProcessIdentity[] };

/** Processes of this machine. */
export interface Processes {
  /**
   * Returns live processes, without zombies. A scan takes a few milliseconds and can miss the child of a process that
   * forks and exits meanwhile: scan twice before you conclude that none is left.
   */
  find(query: ProcessQuery): Promise<readonly ProcessIdentity[]>;
  /** Sends SIGKILL, never to a reused pid. A process that has already exited is no error. */
  kill(identities: readonly ProcessIdentity[]): Promise<void>;
  /** Like `kill`, with another signal. */
  signal(identity: ProcessIdentity, signal: "SIGTERM" | "SIGINT" | "SIGQUIT" | "SIGHUP" | "SIGCONT"): Promise<void>;
  /** @internal For `inspectProcess`. */
  inspect(pid: number): Promise<LiveProcess | undefined>;
  /** This machine's boot id. Two nodes with the same one share a machine. */
  bootId(): Promise<string>;
}

/** A bound UDP socket. */
export interface UdpSocket {
  /** The bound port. */
  readonly port: number;
  /** Does not block. Datagrams may be lost, and errors are only logged. */
  send(bytes: Uint8Array, address: string, port: number): void;
  /** Idempotent. */
  close(): Promise<void>;
}

/** A multicast group, and the interface on which to join it. */
export interface UdpGroup {
  /** IPv4. */
  readonly address: string;
  /** Interface name, such as `eth0`. */
  readonly device: string;
}

/** The local address of a UDP socket, with its multicast and broadcast options. */
export interface UdpLocal {
  /** IPv4 or IPv6. */
  readonly address: string;
  /** 0 picks a free port. */
  readonly port: number;
  /** Multicast groups to join. `permissions.net` must allow each of them with the port. */
  readonly groups?: readonly UdpGroup[];
  /**
   * Outgoing interface for IPv4 broadcast and multicast, such as `eth0`. With it, `send` to 255.255.255.255 reaches
   * that interface's network. While the interface has no address or no link, nothing is sent, and that is logged.
   */
  readonly device?: string;
  /** Multicast TTL. Default 1. */
  readonly hops?: number;
}

/** UDP sockets, under `permissions.net`. */
export interface Udp {
  /** Binds a socket. Rejects with AgentError `generic` (with address and reason), `denied`. */
  bind(local: UdpLocal, receive: (bytes: Uint8Array, address: string, port: number) => void): Promise<UdpSocket>;
  /**
   * Resolves a host name that `permissions.net` allows with this port. Sockets of this call may then send to its
   * addresses. Rejects with AgentError `generic` (unknown name), `denied`. Always present on a node; optional in fakes.
   */
  resolve?(host: string, port: number): Promise<readonly string[]>;
}

/** Node attributes, for rules, operators and the other instances of a clone. */
export interface Attributes {
  /**
   * The committed value on that node (default: this one); undefined if unset. A recent `set` may not be visible yet.
   */
  get(name: string, node?: string): Promise<string | undefined>;
  /**
   * Sets an attribute of this node until the node leaves. With `dampeningMs`, the cluster waits that long for the other
   * nodes' values and commits all together, so nothing moves to a node that is about to report the same.
   */
  set(name: string, value: string, options?: { readonly dampeningMs?: number }): Promise<void>;
  remove(name: string): Promise<void>;
}

/** A node of the cluster. */
export interface ClusterNode {
  readonly name: string;
  /** Whether it is a cluster member now, or a remote node that is connected. */
  readonly online: boolean;
  /** Present for a remote or guest node. It runs resources, but has no vote. */
  readonly remote?: true;
  /** Present while the node is in maintenance, also after `stop --keep-services`. Its resources are not monitored. */
  readonly maintenance?: true;
  /**
   * For a node that went offline unexpectedly: when this node lost it, in `Date.now()` time. Absent if this node did
   * not observe that.
   */
  readonly lostAtMs?: number;
}

/** An instance of a clone, and its node. */
export interface CloneInstance {
  /** Its `ctx.resource`: `db`, or `db:0` in a `globally-unique` clone. */
  readonly instance: string;
  readonly node: string;
}

/** A running instance of a clone. */
export interface RunningInstance extends CloneInstance {
  /** As reported by `monitor`. */
  readonly role: "running" | "promoted";
}

/** This node's view of the cluster. */
export interface Cluster {
  /** All members, and the remote nodes on which this resource runs or may run. Sorted by name. */
  nodes(): Promise<readonly ClusterNode[]>;
  /**
   * The running instances of this clone, including this one, sorted by node. An instance that is still starting is not
   * listed. One on a lost node stays listed until that node is fenced.
   */
  instances(): Promise<readonly RunningInstance[]>;
}

/**
 * One text that all instances of a resource share, in the replicated configuration. It survives a restart of all nodes,
 * and `undo`, `restore` and `apply` never roll it back. `cib recover` and a restore onto new machines remove it,
 * because it could then be outdated, unless the agent has `siteDefaultsParameter` and the resource is not cloned. Each
 * change is written to every node's disk, so use the record for facts that rarely change.
 */
export interface SharedRecord {
  /** The last committed value that this node knows; undefined if it was never written. */
  get(): Promise<string | undefined>;
  /**
   * Compare and swap; `value` has at most 16 KiB. True: it is committed. False: the record was not `expected`. Either
   * way `get` is up to date afterwards. Rejects with AgentError `generic`: at once without quorum, and within 5 s if
   * the outcome is unknown. On a remote node, the wait for a broken link is added.
   */
  replace(expected: string | undefined, value: string): Promise<boolean>;
}

/** The monitor schedule of this instance. */
export interface Schedule {
  /** The interval of a recurring monitor; 0 in a probe and in any other call. */
  intervalMs(): Promise<number>;
  /**
   * Runs the next recurring monitor after this delay (at least 100 ms), unless it is due earlier. For tracking work in
   * progress.
   */
  recheck(afterMs: number): Promise<void>;
  /**
   * Says in a few words what a pending start waits for. The status shows that beside the operation;
   * an empty text removes it. Has no effect in other operations. Nodes of 0.4.0 lack this function.
   */
  progress?(detail: string): Promise<void>;
}

/** Legacy ciphers that the sandbox's `node:crypto` lacks. */
export type Cipher = "des-cbc" | "aes-128-cfb" | "aes-192-cfb" | "aes-256-cfb";

/** Legacy ciphers, run by the host without padding. Rejects with AgentError `generic` for invalid lengths. */
export interface HostCrypto {
  encrypt(cipher: Cipher, key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Promise<Uint8Array>;
  decrypt(cipher: Cipher, key: Uint8Array, iv: Uint8Array, bytes: Uint8Array): Promise<Uint8Array>;
}

/** A small key-value store of this instance, in the node's state directory. It survives restarts of Systole. */
export interface State {
  get(key: string): Promise<string | undefined>;
  /**
   * An instance can store at most 64 KiB in total. Only a change is written to the disk. Use `lazy` for a value that
   * changes at each monitor, such as a time: it is written only with another change, or when the node stops. So after a
   * crash, `get` may return an earlier value.
   */
  set(key: string, value: string, options?: { readonly lazy?: boolean }): Promise<void>;
  remove(key: string): Promise<void>;
}

/** Writes to the node's log, tagged with plugin and instance. Secrets are redacted. */
export interface Log {
  debug(text: string): void;
  info(text: string): void;
  warn(text: string): void;
  error(text: string): void;
}

/** What the configuration says about a resource on this node, at the time of the call. */
export interface Placement {
  /**
   * True if the resource is deleted, or its constraints keep it off this node for good. A similar server on this node
   * is then another service. Moves, standby, and rules on dates or transient attributes do not count.
   */
  readonly isExcluded: boolean;
  /**
   * True in a monitor if the resource is unmanaged, in maintenance or deleted. The agent must then leave a running
   * service as it is.
   */
  readonly isUnmanaged: boolean;
  /**
   * Set while the resource is unmanaged or in maintenance, and in the probes and the first operation afterwards, but
   * not in the monitor that verifies that operation. What the agent finds may then be an administrator's work.
   */
  readonly wasUnmanaged?: true;
  /**
   * Set in a monitor while this node may not start resources, as without quorum. Another node may be taking the
   * resource over, so the agent must not draw clients to this one.
   */
  readonly lacksQuorum?: true;
  /**
   * The virtual IPs that groups and mandatory colocations tie to the resource, unless they could be meant for another
   * server.
   */
  readonly virtualIps: readonly string[];
  /** Only for a systemd unit: the sum of its timeouts for stop and start. */
  readonly restartTimeoutMs?: number;
  /**
   * Only for an agent with the trait `singlePrimary`: set if the resource is not promotable. No instance will become
   * the primary, so an instance that would have to wait for one should fail.
   */
  readonly isNeverPromoted?: true;
}

/** The part of `ctx` that needs no permission. */
export interface BaseContext<Parameters> {
  /** Validated parameters, defaults filled in. */
  readonly params: Parameters;
  /** Name of the node on which the plugin runs. */
  readonly node: string;
  /** Id of the resource or fence device. A clone instance has its number, as in `db:0`. */
  readonly resource: string;
  /** What the configuration says about this resource. Set only in the operations of a resource agent. */
  readonly placement?: Placement | undefined;
  /** Fires at the call's deadline, or when the call is cancelled. */
  readonly signal: AbortSignal;
  readonly log: Log;
  readonly state: State;
  readonly crypto: HostCrypto;
  /** Milliseconds until the deadline; Infinity if there is none. For passing a timeout on to a device. */
  remainingMs(): number;
  /** Resolves after `ms` milliseconds; rejects when the signal fires. */
  sleep(ms: number): Promise<void>;
}

/** Whether the permissions `P` declare this kind. */
type Has<P, Kind extends keyof Permissions> = P extends { readonly [K in Kind]: NonNullable<Permissions[Kind]> }
  ? true
  : false;
type If<Condition, Members> = Condition extends true ? Members : unknown;

/** The capabilities that these permissions grant. */
export type Capabilities<P> = If<Has<P, "run">, { readonly run: Run; readonly spawn: Spawn; readonly $: Dollar }> &
  If<
    Has<P, "shell">,
    {
      /** @internal For `$` and `node:child_process`. */
      readonly shell: Shell;
      readonly spawn: Spawn;
      readonly $: Dollar;
    }
  > &
  If<Has<P, "daemon">, { readonly daemon: Daemon }> &
  If<
    Has<P, "net">,
    {
      readonly fetch: Fetch;
      /** @internal For the global `fetch` and `node:http`. */
      readonly http: Http;
      readonly udp: Udp;
      readonly tcp: TcpClient;
    }
  > &
  If<Has<P, "listen">, { readonly tcp: TcpServer }> &
  If<Has<P, "network">, { readonly network: Network }> &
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
       * Sets this node's promotion score, from -1,000,000 to 1,000,000. A positive score allows promotion, and
       * `undefined` removes it. It is stored in the node attribute `master-RESOURCE`. The host removes it after a stop.
       */
      readonly promotionScore: (score: number | undefined) => Promise<void>;
    }
  >;

/** The `ctx` of a plugin function: parameters, deadline, log, state and the declared capabilities. */
export type Context<Parameters, P> = BaseContext<Parameters> & Capabilities<P>;
