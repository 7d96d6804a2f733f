// The words of a story: what a cluster has, and what can happen to it. Services and fence devices are described as for the kits that check them alone.

import type { Configuration } from "systole/config";
import type {
  AlertSinkSpec,
  AnyResourceAgentSpec,
  ArbiterSpec,
  FenceDeviceSpec,
  Plugin,
  ResourceReport,
} from "../../sdk/mod.ts";
import type { FakeWorld, TruthfulService, TruthfulWorld } from "../../sdk/testing/mod.ts";

/** A service of the cluster. */
export interface Service {
  readonly agent: Plugin<"resource-agent", AnyResourceAgentSpec>;
  /** Parameters that have no default. */
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** The machine under the service: a new one for each node, and after each loss of power. As for `testResourceAgent`. */
  readonly world?: () => FakeWorld | TruthfulService;
  /** It runs on every node, and is promoted on one. The clone gets the `cloneMeta` of its agent. */
  readonly promotable?: boolean;
  /** Runs where that service runs (or is promoted), and starts after it. */
  readonly with?: string;
  /** Starts after that service, wherever it runs. */
  readonly after?: string;
  /** The node that it prefers. */
  readonly prefers?: string;
}

/** What switches nodes off. Its targets are the names of the nodes. */
export interface Fencing {
  readonly device: Plugin<"fence-device", FenceDeviceSpec>;
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** The device that all nodes reach. What it says of `power` is what happens to the nodes. */
  readonly world: () => TruthfulWorld;
}

/** Who is told of what happens. */
export interface Recipient {
  readonly sink: Plugin<"alert", AlertSinkSpec>;
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** The server that takes the alerts. All nodes reach it. */
  readonly world: () => FakeWorld;
}

/** A third vote for two halves. */
export interface ClusterArbiter {
  readonly arbiter: Plugin<"arbiter", ArbiterSpec>;
  readonly parameters?: Readonly<Record<string, unknown>>;
  /** The server that keeps the register. All nodes reach it, also those that are cut off from the others. */
  readonly world: () => FakeWorld;
}

/** @deprecated Use `ClusterArbiter`. */
export type ThirdVote = ClusterArbiter;

/** A cluster to tell a story with. */
export interface ClusterSetup {
  /** Default 3. They are called n1, n2, ... */
  readonly nodes?: number;
  /** The same seed gives the same story; others differ in how long everything takes. Default 1. */
  readonly seed?: number;
  /** By id. */
  readonly resources: Readonly<Record<string, Service>>;
  /** Without it, there is a power switch that works. `"watchdog"`: there is none, and each node has a watchdog that resets it. */
  readonly fencing?: Fencing | "watchdog";
  /** By id. */
  readonly alerts?: Readonly<Record<string, Recipient>>;
  readonly arbiter?: ClusterArbiter;
}

/** A cluster as a file for `systole config apply` describes it. Stand-ins play its services and fence devices, and all of them work. */
export interface ConfiguredCluster {
  /** What the file exports by default. */
  readonly configuration: Configuration;
  /** Their names. Default: n1, n2 and n3. */
  readonly nodes?: readonly string[];
  /** As in `ClusterSetup`. */
  readonly seed?: number;
}

/** What a service is on a node. */
export type Role = "running" | "promoted" | "failed";

/** A function of a resource agent. */
export type Verb = "monitor" | "start" | "stop" | "promote" | "demote" | "notify" | "reload";

/** Of a command that may demote an instance. If its agent vetoes that, nothing changes, and the command rejects with the `code` "vetoed". */
export interface SwitchoverOptions {
  /** As `--force`: the agent is not asked. */
  readonly force?: boolean;
}

/** A cluster in virtual time. What happens to it begins at once; `calm()` waits for what follows from it. */
export interface TestCluster {
  /** Names of the nodes. */
  readonly nodes: readonly string[];
  /** What has happened, a line each. The same seed gives the same lines. */
  readonly log: readonly string[];

  /** The node loses its power, with everything on it. */
  kill(node: string): void;
  /** The node gets power, and Systole starts there. */
  boot(node: string): void;
  /** The node and the others do not hear each other any more. Its services go on. */
  isolate(node: string): void;
  /** The network is whole again. */
  heal(): void;
  /** Systole stands still on the node, as on a machine without memory. Its services go on. */
  freeze(node: string): void;
  /** Systole moves again there. */
  thaw(node: string): void;
  /** The service dies by itself, on that node or where it is. */
  crash(resource: string, node?: string): void;
  /** The next call of this function of the agent never ends. */
  hang(resource: string, verb: Verb): void;
  /** The next call of this function of the agent fails. */
  fail(resource: string, verb: Verb): void;

  /** As `systole resource move`. */
  move(resource: string, node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource move --promoted`: the promoted instance goes to that node. */
  promote(resource: string, node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource stop`. */
  stop(resource: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource start`. */
  start(resource: string, options?: SwitchoverOptions): Promise<void>;
  /** As a change of a parameter, though the values stay: the agent reloads, or is restarted if it cannot. A failed reload shows in `report`. */
  reload(resource: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole standby`: all services leave the node. */
  standby(node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole online`. */
  online(node: string, options?: SwitchoverOptions): Promise<void>;
  /** As `systole resource action`. Resolves with the agent's sentence, and rejects if the action fails. */
  action(resource: string, name: string, node: string): Promise<string>;

  /** Lets time pass until the cluster has nothing left to do. Throws when it does not come to rest, and when a service was active twice. */
  settle(): Promise<void>;
  /** Lets so many milliseconds pass. */
  advance(ms: number): Promise<void>;

  /** The node where the service runs; of a promotable one, where it is promoted. Undefined: nowhere. */
  where(resource: string): string | undefined;
  /** What the service is on each node where it is something, as `systole status` shows it. */
  roles(resource: string): Readonly<Record<string, Role>>;
  /** What the latest monitor on that node has reported, as `systole status` shows it; empty if nothing. */
  report(resource: string, node: string): Omit<ResourceReport, "state">;
  /** What `ctx.record` of the service holds. */
  record(resource: string): string | undefined;
  /** Whether the node has power: a node that was fenced has none. */
  isOn(node: string): boolean;
  /** The machine under the service on that node: its files, the commands that it ran. */
  world(resource: string, node: string): FakeWorld;
  /** @deprecated Use `log`. */
  readonly story: readonly string[];
  /** @deprecated Use `isolate`. */
  cut(node: string): void;
  /** @deprecated Use `heal`. */
  mend(): void;
  /** @deprecated Use `settle`. */
  calm(): Promise<void>;
  /** @deprecated Use `advance`. */
  pass(ms: number): Promise<void>;
}
