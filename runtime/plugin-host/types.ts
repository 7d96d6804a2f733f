// What the node's host asks of the plugin host, and what it hears from it.

import type {
  ClusterNode,
  RunningInstance,
  TransportConnection,
  TransportPeer,
  TransportProvides,
  TransportViewSink,
} from "../../sdk/mod.ts";
import type { Element } from "../kernel/cib/element.ts";
import type { KINDS, SandboxedKind } from "../model/plugin-kinds.ts";
import type { DropIn, PluginsStatus } from "../model/status/schema.ts";
import type { Problem } from "../model/validate/problem.ts";
import type { CalledKind, CallId, PluginCalls } from "../services/calls.ts";
import type { DeviceUse } from "../services/fencer/terms.ts";
import type { CallNews } from "./calls/watch.ts";
import type { Audit } from "./capabilities/audit.ts";
import type { PluginDescription } from "./catalogue/description.ts";
import type { DropInBundle } from "./drop-ins/bundle.ts";
import type { SignatureRules } from "./trust/signature.ts";
import type { PluginTrust } from "./trust/types.ts";

/** A line for the node's log; secrets are already blotted out. */
export interface PluginLogLine {
  readonly level: "debug" | "info" | "warn" | "error";
  readonly text: string;
  /** `agents/dummy`, `fence/process-power`, `comms/udp`. */
  readonly plugin?: string;
  /** The resource or fence device for which the plugin was at work. */
  readonly resource?: string;
}

/** Something that belongs into the status: a plugin that cannot be used, a denial, a call that hangs. */
export interface PluginEvent {
  /** plugin: a plugin failed or hangs; denied: a capability was refused. */
  readonly kind: "plugin" | "denied";
  readonly code: string;
  /** One sentence: what, because of what, what to do. */
  readonly text: string;
  readonly severity: "info" | "warning" | "error";
  readonly resource?: string;
}

/** A plugin that runs in a process of its own, by its name. */
export interface PluginReference {
  readonly kind: SandboxedKind;
  readonly name: string;
}

/** Which plugin the arbiter is, and its parameters. */
export interface ArbiterSetting {
  readonly plugin: string;
  readonly parameters: Readonly<Record<string, string>>;
}

/** How plugins are to be held, as the operator wants it. */
export interface SandboxPolicy {
  /** No plugin runs where there is no Deno. */
  readonly requireSandbox: boolean;
  /** Who plugins run as, when this node runs as root; "nobody" if not given. */
  readonly uid?: number;
  /** Whether to put bubblewrap around plugins where it is installed and works; true if not given. */
  readonly wall?: boolean;
  /** The program of Deno, "none" for a Node child process; if not given, the one that the package `deno` brings. */
  readonly deno?: string;
}

/** Who knows the cluster: a node reads its CIB. */
export interface ClusterView {
  nodes(): readonly ClusterNode[];
  /** Of the clone that the resource is an instance of. */
  instances(resource: string): readonly RunningInstance[];
  attribute(node: string, name: string): string | undefined;
  /** The committed record of the resource (`ctx.record`). Absent where records cannot be kept. */
  record?(resource: string): string | undefined;
}

/** How the plugin host is set up. */
export interface PluginHostOptions {
  readonly nodeName: string;
  /** The node's own folder; the plugin host writes below `plugins/` in it. */
  readonly stateDirectory: string;
  /** Plugins besides those of the release: paths of files (`./my-agent.ts`, absolute ones) or names of npm packages. */
  readonly plugins: readonly string[];
  /** Likewise; these get full trust if they ask for it. From the node's configuration file, and from nowhere else. */
  readonly trustedPlugins?: readonly string[];
  /** Relative paths and package names in `plugins` count from here (the folder of the configuration file). */
  readonly pluginsBase: string;
  /** Plugins that are put here are offered for approval; there is no such directory if not given. */
  readonly dropInDirectory?: string;
  /** Folders whose programs may be told of alerts; none, if not given. */
  readonly alertFolders?: readonly string[];
  /** Where fence agents (`fence_NAME`) lie; nowhere if not given. */
  readonly fenceFolders?: readonly string[];
  /** Where OCF agents lie, in a folder for each provider; nowhere if not given. */
  readonly agentFolders?: readonly string[];
  /** The node's control socket, by which OCF agents ask it something. */
  readonly socket?: string;
  /** The arbiter that this node's configuration names. */
  readonly arbiter?: ArbiterSetting;
  /** Of Systole, for those programs. */
  readonly version?: string;
  /** Put into the environment of every process that is started here, besides SYSTOLE_NODE, such as SYSTOLE_POWER_DOMAIN. */
  readonly childEnvironment: Readonly<Record<string, string>>;
  readonly sandbox: SandboxPolicy;
  /** Versions of the plugin API that run here; those of this release (trust/api-version.ts) if not given. */
  readonly apis?: readonly number[];
  /** Hears of every use of a permission. */
  readonly audit?: Pick<Audit, "write">;
  /** What this node asks of the signatures of plugins that the cluster agrees on; nothing, if not given. */
  readonly signatures?: SignatureRules;
  /** The bytes of that digest from another node of the cluster; undefined when no other node gives them. */
  readonly fetchBundle?: (sha512: string) => Promise<Uint8Array | undefined>;
  readonly log: (line: PluginLogLine) => void;
  readonly onEvent: (event: PluginEvent) => void;
  /** A node attribute that an agent sets or (null) takes back: the promotion score `master-RESOURCE`. */
  readonly onAttribute: (name: string, value: string | null, dampeningMs?: number) => void;
  /** What plugins may know of the cluster; they are refused, if not given. */
  readonly cluster?: ClusterView;
  /**
   * Compare and swap of a resource's record; `resource` is the instance's id (`db:0`). When it resolves, `cluster.record` is up to date. Rejects,
   * with a sentence, without quorum and when the outcome is unknown.
   */
  readonly replaceRecord?: (resource: string, expected: string | undefined, value: string) => Promise<boolean>;
  /** The next recurring monitor of the instance is wanted after this time (100 ms at least), unless it is due earlier. */
  readonly onRecheck?: (resource: string, afterMs: number) => void;
}

/** A plugin that is used here, and whether its process is there. */
export interface UsedPlugin {
  /** `ocf:systole:dummy`, `stonith:systole:dummy`. */
  readonly plugin: string;
  /** starting: for the first time or again; refused: it cannot be used, see `problem`. */
  readonly state: "running" | "starting" | "refused";
  /** Why it is refused, in sentences. */
  readonly problem?: string;
  /** Of a resource agent: the meta attributes that its clones need. */
  readonly cloneMeta?: Readonly<Record<string, string>>;
}

/** A call under way; or one that was aborted and answered while the plugin has still not come back. */
export interface CallInFlight {
  readonly kind: (typeof KINDS)[SandboxedKind]["call"];
  /** Counts the calls of the node's life. */
  readonly id: number;
  /** Id of the resource, device, or recipient of alerts. */
  readonly subject: string;
  /** `ocf:systole:process`, `systole:process-power`, `systole:webhook`, the path of a program that is told of alerts. */
  readonly plugin: string;
  readonly verb: string;
  readonly ageMs: number;
  readonly timeoutMs: number;
  /** Aborted and answered, but the plugin has not come back: it hangs. */
  readonly overdue: boolean;
}

/** Performs single calls of plugins, and reports exactly one outcome for each. */
export interface PluginHost {
  /** Never rejects, and takes no longer than the call's time. `mayDefer`: the caller understands the answer StillStarting. */
  call<Kind extends CalledKind>(
    kind: Kind,
    call: PluginCalls[Kind]["call"],
    options?: { readonly mayDefer: boolean },
  ): Promise<PluginCalls[Kind]["outcome"]>;
  /** The outcome of the call comes at once, as unknown or as an error; an id that is not under way is ignored. */
  abort(kind: CalledKind, id: CallId, why: string): void;
  /** Fences are using these devices, here or on another node: monitors keep off their BMCs. Replaces the list before it. */
  devicesInUse(uses: readonly DeviceUse[]): void;
  /** Whether this fence agent switches no power, and cuts nodes off from their storage; undefined if it cannot be asked here. Never rejects. */
  cutsOff(type: string): Promise<boolean | undefined>;
  /** Every plugin that was found, sorted by kind and name; loads them, so as to tell what is wrong. */
  list(): Promise<readonly PluginDescription[]>;
  /** By `ocf:systole:NAME` (agents), `stonith:systole:NAME` (fence devices), `systole:NAME` (those and alert sinks), or plain NAME (all kinds); empty if there is none. */
  describe(name: string): Promise<readonly PluginDescription[]>;
  /** " Did you mean …?" for a name that `describe` does not know, or nothing. */
  hintFor(name: string): Promise<string>;
  /** What in a <configuration> could not run on this node. */
  check(configuration: Element): Promise<readonly Problem[]>;
  /** Names of the parameters that hold secrets, of all that a <configuration> uses. */
  secretNames(configuration: Element): Promise<ReadonlySet<string>>;
  /** The parameters of the arbiter that this node's configuration names, without secrets. */
  shownArbiter(setting: ArbiterSetting): Promise<ArbiterSetting>;
  /** Starts the processes of these plugins, if they do not run: when one is needed, it may be in the midst of a failover. */
  keepReady(used: readonly PluginReference[]): void;
  inFlight(): readonly CallInFlight[];
  /** What a plugin did here after the call of that number, for its author; waits a while for news. */
  callsAfter(kind: SandboxedKind, name: string, after?: number): Promise<CallNews>;
  /** For the status: how plugins are held here, and which of those in use run. */
  status(): PluginsStatus;
  /** The plugins that the cluster agrees on. */
  readonly trust: PluginTrust;
  /** For `systole dev`: runs the present files of an entry of `trustedPlugins`. It grants nothing. Rejects with PluginError. */
  reloadTrusted(path: string): Promise<PluginReference>;
  /** The plugins in this node's drop-in directory. */
  readonly dropIns: {
    /** Scans the directory first. */
    list(): Promise<DropIn[]>;
    bundle(file: string): DropInBundle | undefined;
  };
  /** Aborts what is under way. Daemons stay (a planned restart adopts them), unless told otherwise. */
  close(options?: { readonly stopDaemons?: boolean }): Promise<void>;
}

/** What it takes to open a transport (`openTransport` in transports.ts); it runs in the pulse's thread. */
export interface OpenTransportOptions {
  /** Name of the transport: `udp`. */
  readonly name: string;
  /** Its settings from the node's configuration: JSON values, validated against the transport's schema here. */
  readonly parameters: Readonly<Record<string, unknown>>;
  readonly self: TransportPeer;
  readonly peers: readonly TransportPeer[];
  readonly sink: TransportViewSink;
  readonly plugins: readonly string[];
  readonly trustedPlugins?: readonly string[] | undefined;
  readonly pluginsBase: string;
  readonly stateDirectory: string;
  readonly log: (line: PluginLogLine) => void;
  /** Fires when the node goes down. */
  readonly signal: AbortSignal;
}

/** An open transport and what it promises. */
export interface OpenedTransport {
  readonly connection: TransportConnection;
  readonly provides: TransportProvides;
}
