// Public types of `testCluster`: the setup of a cluster, its faults and its commands. A plugin is described as for the
// SDK's conformance tests: with its parameters, and a fake world that stands in for its machine, device or server.

import type { Configuration } from "systole/config";
import type {
  AlertSinkSpec,
  AnyResourceAgentSpec,
  ArbiterSpec,
  FenceDeviceSpec,
  Plugin,
  ResourceReport,
  UnknownState,
} from "../../sdk/mod.ts";
import type { FakeWorld, TruthfulService, TruthfulWorld } from "../../sdk/testing/mod.ts";

/** A service of the cluster. */
export interface Service {
  readonly agent: Plugin<"resource-agent", AnyResourceAgentSpec<UnknownState>>;
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /**
   * Creates the fake world of the service, for each node and again after each power loss. As for `testResourceAgent`.
   */
  readonly world?: () => FakeWorld | TruthfulService;
  /** Runs on every node and is promoted on one. The clone gets the agent's `cloneMeta`. */
  readonly promotable?: boolean;
  /** Colocation: runs where that service runs (or is promoted), and starts after it. */
  readonly with?: string;
  /** Ordering: starts after that service, on any node. */
  readonly after?: string;
  /** The preferred node. */
  readonly prefers?: string;
}

/** The fence device under test. Its targets are the node names. */
export interface Fencing {
  readonly device: Plugin<"fence-device", FenceDeviceSpec>;
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Creates the fake device, which all nodes reach. Its `power` function decides which nodes lose power. */
  readonly world: () => TruthfulWorld;
}

/** An alert sink under test. */
export interface Recipient {
  readonly sink: Plugin<"alert", AlertSinkSpec>;
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Creates the fake server that receives the alerts. All nodes reach it. */
  readonly world: () => FakeWorld;
}

/** An arbiter under test: the tie-breaker between two equal partitions. */
export interface ClusterArbiter {
  readonly arbiter: Plugin<"arbiter", ArbiterSpec>;
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** Creates the fake server with the register. All nodes reach it, even isolated ones. */
  readonly world: () => FakeWorld;
}

/** The setup of a test cluster. */
export interface ClusterSetup {
  /** Number of nodes, named n1, n2, ... Default 3. */
  readonly nodes?: number;
  /** Names of remote nodes. They run services and have no vote. Each has an outlet at the fence device. */
  readonly remoteNodes?: readonly string[];
  /** Determines all latencies: the same seed gives the same run. Default 1. */
  readonly seed?: number;
  /** By id. */
  readonly resources: Readonly<Record<string, Service>>;
  /** Default: a working power switch. `"watchdog"`: no switch, and each node has a watchdog that resets it. */
  readonly fencing?: Fencing | "watchdog";
  /** By id. */
  readonly alerts?: Readonly<Record<string, Recipient>>;
  readonly arbiter?: ClusterArbiter;
}

/** A test cluster from a file for `systole config apply`. Working dummies replace its services and fence devices. */
export interface ConfiguredCluster {
  /** The default export of the file. */
  readonly configuration: Configuration;
  /** Node names. Default: n1, n2 and n3. */
  readonly nodes?: readonly string[];
  /** As in `ClusterSetup`. */
  readonly seed?: number;
}

/** The role of a service on a node. */
export type Role = "running" | "promoted" | "failed";

/** A function of a resource agent. */
export type Verb = "monitor" | "start" | "stop" | "promote" | "demote" | "notify" | "reload";

/**
 * Options of a command that may demote an instance. If the agent vetoes that, nothing changes, and the command rejects
 * with the `code` "vetoed".
 */
export interface SwitchoverOptions {
  /** As `--force`: skips the veto. */
  readonly force?: boolean;
}

/** A cluster in virtual time. Faults and commands take effect at once; `settle()` waits for the cluster's reaction. */
export interface TestCluster {
  /** Names of the members. */
  readonly nodes: readonly string[];
  /** Names of the remote and guest nodes. Faults and commands take them like members. */
  readonly remoteNodes: readonly string[];
  /** The event log, one line per event. The same seed gives the same log. */
  readonly log: readonly string[];

  /** Cuts the power of the node. */
  kill(node: string): void;
  /** Powers the node on, which starts Systole. */
  boot(node: string): void;
  /** Partitions the node from all others. Its services keep running. */
  isolate(node: string): void;
  /** Ends all network partitions. */
  heal(): void;
  /** Suspends Systole on the node, as under memory pressure. Its services keep running. */
  freeze(node: string): void;
  /** Resumes Systole on a frozen node. */
  thaw(node: string): void;
  /** Crashes the service on that node. Default: where it runs. */
  crash(resource: string, node?: string): void;
  /** Makes the next call of this agent function hang. */
  hang(resource: string, verb: Verb): void;
  /** Makes the next call of this agent function fail. */
  fail(resource: string, verb: Verb): void;

  /** As `systole resource move`. */
  move(resource: string, node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource move --promoted`: moves the promoted role to that node. */
  promote(resource: string, node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource stop`. */
  stop(resource: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource start`. */
  start(resource: string, options?: SwitchoverOptions): Promise<void>;
  /**
   * Simulates a parameter change: the agent reloads, or is restarted if it cannot. A failed reload shows in `report`.
   */
  reload(resource: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole standby`: all services leave the node. */
  standby(node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole online`. */
  online(node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource action`. Resolves with the agent's message, and rejects if the action fails. */
  action(resource: string, name: string, node: string): Promise<string>;

  /** Advances time until the cluster is idle. Rejects if it never settles, or if a service was active on two nodes. */
  settle(): Promise<void>;
  /** Advances virtual time. */
  advance(ms: number): Promise<void>;

  /** The node where the service runs, or where a promotable one is promoted. Undefined if there is none. */
  where(resource: string): string | undefined;
  /** The role of the service on each node where it is active, as in `systole status`. */
  roles(resource: string): Readonly<Record<string, Role>>;
  /** The report of the latest monitor on that node, as in `systole status`; empty if there is none. */
  report(resource: string, node: string): Omit<ResourceReport, "state">;
  /** The value of the service's `ctx.record`. */
  record(resource: string): string | undefined;
  /** The member that holds the connection of a remote node. Undefined if there is none. */
  owner(remoteNode: string): string | undefined;
  /** Whether the node has power. A fenced node has none. */
  isOn(node: string): boolean;
  /** The fake world of the service on that node, with its files and command history. */
  world(resource: string, node: string): FakeWorld;
}
