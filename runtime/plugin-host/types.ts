// The interface between a node and its plugin host, which performs the calls of agents, fence devices, alert sinks and
// the arbiter. README.md defines the terms, such as instance, start record, pinned and plugin lock.

import type {
  ClusterNode,
  ResourcePaths,
  RunningInstance,
  RunResult,
  TransportConnection,
  TransportPeer,
  TransportProvides,
  TransportViewSink,
} from "../../sdk/mod.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { Timers } from "../kernel/driver.ts";
import type { EventCode } from "../kernel/event-codes.ts";
import type { OwnedFile } from "../model/files/parameters.ts";
import type { KINDS, SandboxedKind } from "../model/plugin-kinds.ts";
import type { PluginDescription } from "../model/plugins/schema.ts";
import type { StrayFinding, StrayQuestion } from "../model/records/preflight/strays.ts";
import type { PreflightFinding } from "../model/records/preflight/suppliers.ts";
import type { FilesRequest, Survey } from "../model/records/preflight/survey.ts";
import type { SurveyCall } from "../model/records/preflight/targets.ts";
import type { DropIn, PluginsStatus } from "../model/status/schema.ts";
import type { Diagnostic } from "../model/validate/diagnostic.ts";
import type { AgentCall, CalledKind, CallId, PluginCalls } from "../services/calls.ts";
import type { DeviceUse } from "../services/fencer/types.ts";
import type { StartRecord } from "../services/start-records/records.ts";
import type { BootMemory } from "./calls/boot-memory.ts";
import type { TracedCalls } from "./calls/recorder.ts";
import type { Audit } from "./capabilities/audit.ts";
import type { DaemonOutput } from "./capabilities/daemons.ts";
import type { Manifest } from "./catalogue/manifest.ts";
import type { ReadSecret } from "./catalogue/secret-references.ts";
import type { DropInBundle } from "./drop-ins/bundle.ts";
import type { SignatureRules } from "./trust/signature.ts";
import type { FetchedBundle, PluginTrust } from "./trust/types.ts";

/** A line that a plugin has logged. Its secrets are already redacted. */
export interface PluginLogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly text: string;
  /** The plugin that wrote the line: `agents/dummy`, `fence/process-power`, `comms/udp`. */
  readonly plugin?: string;
  /** The resource or fence device of the call. */
  readonly resource?: string;
  /** For a line without a call, such as one of `console`: the resource that has caused it, as far as is known. */
  readonly origin?: string;
}

/** An event for the status: an unusable plugin, a denial, a hung call. */
export interface PluginEvent {
  /** plugin: a plugin failed or hangs; denied: a capability was refused. */
  readonly kind: "plugin" | "denied";
  readonly code: EventCode;
  readonly text: string;
  readonly severity: "info" | "warning" | "error";
  readonly resource?: string;
  /** The plugin whose version has taken over, or cannot run. Messages between nodes do not carry it. */
  readonly plugin?: string;
}

export interface PluginReference {
  readonly kind: SandboxedKind;
  readonly name: string;
}

export interface ArbiterSetting {
  readonly plugin: string;
  readonly parameters: Readonly<Record<string, string>>;
}

export interface SandboxPolicy {
  /** Refuse to run plugins without Deno. */
  readonly requireSandbox: boolean;
  /** The plugins' user if this node runs as root. Default: nobody. */
  readonly uid?: number;
  /** Use bubblewrap where it works. Default: true. */
  readonly wall?: boolean;
  /** Path of Deno, or "none" for Node.js. Default: the binary of the package `deno`. */
  readonly deno?: string;
}

/** The value of a resource's parameter in the configuration. */
export type ConfiguredValue = (resource: string, parameter: string) => string | undefined;

type Awaitable<Value> = Value | Promise<Value>;

/** Reads the cluster's state for plugins. A remote node has to ask a member. */
export interface ClusterReader {
  /** The members, and the remote nodes that concern the resource. */
  nodes(resource: string): Awaitable<readonly ClusterNode[]>;
  /** The instances of the resource's clone. */
  instances(resource: string): Awaitable<readonly RunningInstance[]>;
  /** Never a promise for the host's own node. */
  attribute(node: string, name: string): Awaitable<string | undefined>;
  /** The committed record of the resource (`ctx.record`). Absent where records cannot be kept. */
  record?(resource: string): Awaitable<string | undefined>;
  /** The names of the parameters that the configuration sets for single operations of the resource. */
  operationParameters?(resource: string): ReadonlySet<string>;
  /** When the resource got its id, if that is recorded (model/records/creations.ts). */
  createdEpochMs?(resource: string): number | undefined;
}

/** A reader that is backed by the CIB. */
export interface ClusterView extends ClusterReader {
  nodes(resource: string): readonly ClusterNode[];
  instances(resource: string): readonly RunningInstance[];
  attribute(node: string, name: string): string | undefined;
  record?(resource: string): string | undefined;
}

/** What the instances of plugins need from their node. */
export interface NodeAccess {
  readonly nodeName: string;
  /** Variables for every child process besides SYSTOLE_NODE, such as SYSTOLE_POWER_DOMAIN. */
  readonly childEnvironment: Readonly<Record<string, string>>;
  readonly log: (line: PluginLogLine) => void;
  readonly onEvent: (event: PluginEvent) => void;
  /** Sets a node attribute, such as the promotion score `master-RESOURCE`. Null deletes it. */
  readonly onAttribute: (name: string, value: string | null, dampeningMs?: number) => void;
  /** Reads a secret of the cluster. Without this function, `secret:cluster:NAME` cannot be resolved. */
  readonly readSecret?: ReadSecret | undefined;
  /** Reads the contents of a resource's files, in their order. Undefined for one that the node cannot get. */
  readonly readContents?: (files: readonly OwnedFile[], resource: string) => Promise<(Uint8Array | undefined)[]>;
  /** The revisions of a secret of the cluster that this node stores, the current one first. */
  readonly storedSecrets?: (name: string) => readonly { readonly revision: string; readonly value: string }[];
  /** Keeps copies of the state files until the next reboot, in case the state directory is lost. */
  readonly bootMemory?: BootMemory;
  /** Answers `ctx.cluster`, which is refused without this reader. */
  readonly cluster?: ClusterReader;
  /**
   * Replaces a resource's record if it still has the `expected` value. `resource` is the instance's id (`db:0`). When
   * the promise resolves, `cluster.record` is up to date. It rejects if there is no quorum, or the outcome is unknown.
   */
  readonly replaceRecord?: (resource: string, expected: string | undefined, value: string) => Promise<boolean>;
  /** Receives what is known about a service, shortly before a call of its agent times out. */
  readonly onDiagnosis?: (callId: number, text: string) => void;
  /**
   * Requests the instance's next recurring monitor after this time (at least 100 ms, except for an event), unless it is
   * due earlier.
   */
  readonly onRecheck?: (resource: string, afterMs: number, isEvent?: boolean) => void;
}

export interface PluginHostOptions extends NodeAccess {
  /** The node's state directory. The plugin host writes below `plugins/` in it. */
  readonly stateDirectory: string;
  /** Additional plugins: paths (`./my-agent.ts`, or absolute) or npm package names. */
  readonly plugins: readonly string[];
  /** Like `plugins`, but these get full trust if they ask for it. Only the node's configuration file may set this. */
  readonly trustedPlugins?: readonly string[];
  /** Base of relative paths and package names: the directory of the configuration file. */
  readonly pluginsBase: string;
  /** Plugins in this directory are offered for approval. */
  readonly dropInDirectory?: string;
  /** Directories of allowed alert programs. */
  readonly alertFolders?: readonly string[];
  /** Directories of fence agents (`fence_NAME`). */
  readonly fenceFolders?: readonly string[];
  /** Directories of OCF agents, with a subdirectory per provider. */
  readonly agentFolders?: readonly string[];
  /** Variables for installed agents, such as a proxy. */
  readonly agentEnvironment?: Readonly<Record<string, string>>;
  /** The node's control socket, for the cluster tools of installed agents. */
  readonly socket?: string;
  readonly arbiter?: ArbiterSetting;
  /** Systole's version, for alert programs. */
  readonly version?: string;
  readonly sandbox: SandboxPolicy;
  /** Supported plugin API versions. Default: this release's. */
  readonly apis?: readonly number[];
  readonly audit?: Pick<Audit, "write">;
  /** Signature policy for the plugins of the lock. Default: off. */
  readonly signatures?: SignatureRules;
  /** Fetches a bundle from another node. */
  readonly fetchBundle?: (sha512: string) => Promise<FetchedBundle>;
  /**
   * Translates the parameters of an OCF agent just before it runs, for the containers of bundles. A rejection fails the
   * call.
   */
  readonly ocfParameters?: (call: AgentCall, context: OcfContext) => Promise<AgentCall["parameters"]>;
  /** The timers that decide when an idle agent's process exits. Default: the real ones. */
  readonly timers?: Pick<Timers, "after" | "nowMs">;
}

/**
 * The state of a plugin in use. `running`: it takes calls, even if its process has exited for being idle. `starting`:
 * its process is being started or restarted. `refused`: it cannot be used, and `problem` says why.
 */
export type UsedPlugin = PluginsStatus["used"][number];

/** A running call, or an aborted one whose plugin has not returned. */
export interface CallInFlight {
  readonly kind: (typeof KINDS)[SandboxedKind]["call"];
  /** Sequence number since the node's start. */
  readonly id: number;
  /** Id of the resource, device or alert recipient. */
  readonly subject: string;
  /** `ocf:systole:process`, `systole:process-power`, `systole:webhook`, or the path of an alert program. */
  readonly plugin: string;
  readonly verb: string;
  readonly ageMs: number;
  readonly timeoutMs: number;
  /** The call is hung: it has an outcome, but the plugin has not returned. */
  readonly overdue: boolean;
}

export interface PreflightCall extends Pick<AgentCall, "resource" | "parameters" | "meta"> {
  /** The resource runs here, so the agent's `restartCheck` is called instead. */
  readonly isRunning?: boolean;
  /**
   * Lets the check write the resource's files. In a `round`, a standby gets them for good. A `trial` ends with the
   * former files. Without this, the check sees what is on the disk.
   */
  readonly files?: "round" | "trial";
  /** Default: the agent's advice, or 20 s. */
  readonly timeoutMs?: number;
}

export interface StrayCall extends Pick<AgentCall, "resource" | "parameters" | "meta"> {
  readonly scope: StrayQuestion;
}

export interface CheckedPath {
  readonly kind: Exclude<keyof ResourcePaths, "user" | "contentUser" | "dataUser" | "images" | "incomplete">;
  /** As declared, and so comparable between nodes. */
  readonly path: string;
  /** With its links resolved at the time of the check. A reader must follow no link in it. */
  readonly realPath: string;
  /** It is outside the agent's read permission. */
  readonly isRestricted?: true;
}

export interface PathsFinding {
  /** Sorted by kind and path. */
  readonly paths: readonly CheckedPath[];
  readonly user?: string;
  readonly contentUser?: string;
  readonly dataUser?: string;
  readonly images?: Readonly<Record<string, string>>;
  /** Why `paths` may lack entries. The list is complete only if there is no problem. */
  readonly problems: readonly string[];
  /** The most serious of `problems`: the call has failed, or a data path had to be left out. */
  readonly failure?: string;
}

/** Performs single calls of plugins, and reports exactly one outcome for each. */
export interface PluginHost {
  /**
   * Performs one call. Never rejects, and resolves by the call's deadline. With `mayDefer`, the outcome may be
   * StillStarting, which tells the caller to repeat the call.
   */
  call<Kind extends CalledKind>(
    kind: Kind,
    call: PluginCalls[Kind]["call"],
    options?: { readonly mayDefer: boolean },
  ): Promise<PluginCalls[Kind]["outcome"]>;
  /** Checks whether a resource could start here. Never rejects, changes nothing, and is not listed as a call. */
  preflight(call: PreflightCall): Promise<PreflightFinding>;
  /** Asks whether a resource that is stopped here runs nevertheless. Otherwise like `preflight`. */
  findStray(call: StrayCall): Promise<StrayFinding>;
  /** The paths that the agent declares; undefined if it has no such function. Otherwise like `preflight`. */
  paths(call: PreflightCall): Promise<PathsFinding | undefined>;
  /** Where the resource's data lies, and on request its files; undefined without any. Otherwise like `preflight`. */
  survey(call: SurveyCall, files?: FilesRequest): Promise<Survey | undefined>;
  /** Resolves the call at once, as unknown or as an error. An unknown id is ignored. */
  abort(kind: CalledKind, id: CallId, why: string): void;
  /**
   * Reserves the BMCs of the devices that fences are using, here or on another node, so that monitors avoid them. Each
   * list replaces the previous one.
   */
  devicesInUse(uses: readonly DeviceUse[]): void;
  /** Whether this agent fences storage rather than power. Undefined if it is unavailable here. Never rejects. */
  cutsOff(type: string): Promise<boolean | undefined>;
  /** Loads all plugins to report their problems. Sorted by kind and name. */
  list(): Promise<readonly PluginDescription[]>;
  /**
   * Describes the plugins of a name: `ocf:systole:NAME` (agents), `stonith:systole:NAME` (fence devices),
   * `systole:NAME` (those and alert sinks), or plain NAME (all kinds). Empty if there is none.
   */
  describe(name: string): Promise<readonly PluginDescription[]>;
  /** " Did you mean …?" for a name that `describe` does not know, or nothing. */
  hintFor(name: string): Promise<string>;
  /**
   * Finds what in a <configuration> cannot run on this node. `transport` is the name of the cluster's backend. Each of
   * `candidates` is checked in place of the current plugin of its name. `hasOlderNodes`: a node may still run the
   * previous release.
   */
  check(
    configuration: Element,
    transport?: string,
    candidates?: readonly Manifest[],
    hasOlderNodes?: boolean,
  ): Promise<readonly Diagnostic[]>;
  /** Names of the secret parameters in a <configuration>. */
  secretNames(configuration: Element): Promise<ReadonlySet<string>>;
  /** Replaces the arbiter that calls go to. */
  useArbiter(setting: ArbiterSetting | undefined): void;
  /** Reads the register of an arbiter that need not be in use. Never rejects. */
  readArbiter(setting: ArbiterSetting): Promise<PluginCalls["arbiter"]["outcome"]>;
  /** The arbiter setting, redacted. */
  shownArbiter(setting: ArbiterSetting): Promise<ArbiterSetting>;
  /** Starts these plugins early, because their first call may come during a failover. */
  keepReady(used: readonly PluginReference[]): void;
  /** Starts the agents that have exited for being idle, because resources may soon move to this node. Never rejects. */
  expectResources(): Promise<void>;
  /** Whether a call for this resource would have to start its agent's process. */
  isIdle(resource: AgentCall["resource"]): boolean;
  /** The resources that have a start record. */
  startedResources(): readonly AgentCall["resource"][];
  startRecords(): readonly (readonly [string, StartRecord])[];
  /** The parameters of the start records, by instance, with their references unresolved. */
  startedParameters(): ReadonlyMap<string, AgentCall["parameters"]>;
  /** The revisions of secrets that a start record pins, or a running call may pin. */
  neededSecrets(): ReadonlySet<string>;
  /**
   * Updates the start records after a parameter's value has moved into a secret of the cluster, or out of one, without
   * changing (calls/moved-secrets.ts).
   */
  followMovedSecrets(configuredValue: ConfiguredValue): Promise<void>;
  readonly output: DaemonOutput;
  /** Deletes the old output of instances that are not configured. Never rejects. */
  expireOutput(isConfigured: (instance: string) => boolean): Promise<void>;
  inFlight(): readonly CallInFlight[];
  /** Long poll for a plugin's traced calls after the cursor, for `systole dev`. */
  callsAfter(kind: SandboxedKind, name: string, after?: number): Promise<TracedCalls>;
  status(): PluginsStatus;
  /** The plugins of the cluster's lock. */
  readonly trust: PluginTrust;
  /**
   * Restarts an entry of `trustedPlugins` from its current files, for `systole dev`. It grants no new trust. Rejects
   * with PluginError.
   */
  reloadTrusted(path: string): Promise<PluginReference>;
  readonly dropIns: {
    /** Scans the drop-in directory, and lists the plugins in it. */
    list(): Promise<DropIn[]>;
    bundle(file: string): DropInBundle | undefined;
  };
  /** Aborts all calls. By default daemons keep running, for a restarted node to adopt. */
  close(options?: { readonly stopDaemons?: boolean }): Promise<void>;
}

/** Options of `openTransport` (transports.ts), which runs in the network thread. */
export interface OpenTransportOptions {
  /** Name of the transport: `udp`. */
  readonly name: string;
  /** JSON values from the node's configuration. They are validated here against the transport's schema. */
  readonly parameters: Readonly<Record<string, unknown>>;
  readonly self: TransportPeer;
  readonly peers: readonly TransportPeer[];
  readonly sink: TransportViewSink;
  readonly plugins: readonly string[];
  readonly trustedPlugins?: readonly string[] | undefined;
  readonly pluginsBase: string;
  readonly stateDirectory: string;
  readonly log: (line: PluginLogLine) => void;
  /** Fires when the node shuts down. */
  readonly signal: AbortSignal;
}

export interface OpenedTransport {
  readonly connection: TransportConnection;
  readonly provides: TransportProvides;
}

export interface OcfContext {
  /** For a monitor: the configured parameters, if they differ from those of the start. */
  readonly configured: AgentCall["parameters"] | undefined;
  /** Runs a program within the call's deadline. Resolves whatever its exit code is. */
  run(program: string, args: readonly string[]): Promise<RunResult>;
  warn(text: string): void;
}
