// Configuration as code: `import { cluster, resource } from "systole/config"`. These functions only build plain data,
// so a sandbox or a test can load the file. runtime/model/as-code converts that data to a CIB.

import type { Agents, Devices, MetaName, PropertyName } from "./known.ts";

export type { Agents, Devices, MetaName, PropertyName } from "./known.ts";

/** The value of a parameter or an option. */
export type Value = string | number | boolean;
export type Values = Readonly<Record<string, Value>>;

/** Agents that are installed on the nodes, so their parameters have no types here. */
type ForeignAgent = `${"ocf" | "systemd" | "lsb" | "service"}:${string}`;
/** `nginx`, `ocf:heartbeat:IPaddr2`, `systemd:postfix`. */
export type AgentName = keyof Agents | ForeignAgent;
/** `pdu`, `ipmi`, `fence_ipmilan`. */
export type DeviceName = keyof Devices | `fence_${string}`;
type ParametersOf<Name, Known> =
  Name extends PinnedPlugin<string, infer Parameters> ? Parameters : Name extends keyof Known ? Known[Name] : Values;
/** The remaining arguments of `resource` and `fenceDevice`. `parameters` is optional if the agent requires none. */
type Rest<Parameters, Options> =
  Record<never, never> extends Parameters
    ? [parameters?: Parameters, options?: Options]
    : [parameters: Parameters, options?: Options];

/** Meta attributes, as for `systole resource create --meta`. */
export type Meta = Readonly<Partial<Record<MetaName, Value>>>;

/** An element of the configuration. `id`: one of the ids that it defines. */
export interface Part<Id extends string = string> {
  readonly kind: string;
  readonly id?: Id;
}

/** Options of every resource, group and clone. */
export interface CommonOptions {
  readonly meta?: Meta;
  readonly description?: string;
  /** Raw CIB elements, for anything without an option of its own. */
  readonly more?: readonly Part[];
}

/** Options of a primitive resource or a fence device. */
export interface ResourceOptions extends CommonOptions {
  /** Monitor interval. Default: 10s, or 5min for a fence device. `false` disables the monitor. */
  readonly monitor?: string | false;
  /** Operation timeouts, such as `{ start: "60s" }`. Default: those that the agent suggests. */
  readonly timeouts?: Readonly<Record<string, string>>;
  /** All operations with their CIB attributes. Replaces `monitor` and `timeouts`. */
  readonly operations?: readonly Values[];
  /** Node capacity that the resource uses, such as `{ memory: 2048 }`. */
  readonly utilization?: Readonly<Record<string, number>>;
}

/** A file that the cluster keeps on the nodes of a resource. It needs one of `source`, `content` and `base64`. */
export interface FileOptions {
  /** A file in or below the directory of the configuration. */
  readonly source?: string;
  /** Its text. `"secret:kept"` keeps the content that the cluster has. */
  readonly content?: string;
  readonly base64?: string;
  /** `USER` or `USER:GROUP`. Default: `root:root`. */
  readonly owner?: string;
  /** Default: `"0644"`, or `"0600"` for a private file. */
  readonly mode?: string;
  /** Treats the content as a secret. Default: true if it has a private key, is private already, or is new and not for all to read. */
  readonly private?: boolean;
}

/** Options of a service. */
export interface ServiceOptions extends ResourceOptions {
  /** Its files, by their paths on the nodes. */
  readonly files?: Readonly<Record<string, FileOptions>>;
}

/** Options of a bundle. */
export interface BundleOptions<Inner extends string = string> extends CommonOptions {
  readonly image: string;
  /** Default: 1, or `promoted` if that is more. */
  readonly replicas?: number;
  /** Default: 1. More need `firstAddress` if there is a resource inside. */
  readonly replicasPerHost?: number;
  /** How many instances of the resource inside are promoted. */
  readonly promoted?: number;
  /** The resource that the cluster runs in each container. It needs `firstAddress` or `controlPort`. */
  readonly resource?: Part<Inner>;
  /** Default: that of the image, or Systole's daemon if there is a resource inside. */
  readonly command?: string;
  /** As for `podman run --network`. */
  readonly network?: string;
  /** Further options of `podman run`. */
  readonly options?: string;
  /** The IPv4 address of the first replica. The others get the following ones. */
  readonly firstAddress?: string;
  /** The prefix length of these addresses. Default: 32. */
  readonly netmask?: number;
  /** The network interface for these addresses. */
  readonly interface?: string;
  /** The TCP port of the daemon in each container. Default: 3121. */
  readonly controlPort?: number;
  /** Published ports: `80`, `{ port: 80, inside: 8080 }` or `{ range: "7000-7010" }`. */
  readonly ports?: readonly BundlePort[];
  readonly storage?: readonly BundleStorage[];
}

/** A port, or a range of ports, that a bundle publishes. */
export type BundlePort = number | { readonly port: number; readonly inside?: number } | { readonly range: string };

/** A directory of the host, mounted at `target`. With `perReplica`, each replica gets a subdirectory of its own. */
export interface BundleStorage {
  readonly source: string;
  readonly target: string;
  readonly perReplica?: boolean;
  /** As for `podman run --volume`, such as `ro`. */
  readonly options?: string;
}

/** Options of an alert. */
export interface AlertOptions<Parameters = Values> {
  /** Recipients: addresses or files. */
  readonly to?: readonly string[];
  /** Event kinds to send. Default: all except attributes. */
  readonly about?: readonly ("nodes" | "fencing" | "resources" | "attributes")[];
  /** Only failures, as `systole alert add --failures-only`. */
  readonly failuresOnly?: boolean;
  /** Problems instead of events, as `systole alert add --problems`. */
  readonly problems?: boolean;
  /** The interval of heartbeats, such as "1min". */
  readonly heartbeat?: string;
  /** Parameters of the plugin or program. */
  readonly parameters?: Parameters;
  /** Meta attributes, such as `timeout`. */
  readonly meta?: Values;
  readonly description?: string;
  /** Raw CIB elements, for anything without an option of its own. */
  readonly more?: readonly Part[];
}

/** Options of a node. Omitted options stay unchanged. */
export interface NodeOptions {
  readonly attributes?: Values;
  /** Its capacity, such as `{ memory: 64000 }`. */
  readonly utilization?: Readonly<Record<string, number>>;
}

/** One exact version of a plugin. */
export interface Pin {
  /** The digest of its bundle, as `systole plugin pack` prints it. */
  readonly sha512: string;
  /**
   * Where to get it if the cluster lacks it: an npm package such as `my-agent@1.2.0`, the HTTPS URL of a tarball,
   * or a path from this file's directory.
   */
  readonly from?: string;
  /** Permissions to withhold, as for `systole plugin approve --without`. If absent, those that are withheld stay so. */
  readonly without?: readonly string[];
  /** Detached signatures, as `systole plugin sign` prints them. */
  readonly signatures?: readonly string[];
}

/**
 * A plugin that `config apply` installs. It takes the place of the name of an agent, a fence device or an alert sink.
 */
export interface PinnedPlugin<Kind extends string = string, Parameters = unknown> extends Pin {
  readonly name: string;
  /** Exists only for the type checker. */
  readonly types?: { readonly kind: Kind; readonly parameters: Parameters };
}

/** What a configuration may write for a parameter with this schema. */
type Written<Schema> = Schema extends { readonly enum: readonly (infer Choice)[] }
  ? Choice
  : Schema extends { readonly type: "boolean" }
    ? boolean
    : Schema extends { readonly type: "integer" | "number" }
      ? number | `${number}${string}`
      : Schema extends { readonly type: "string" | "array" | "object" }
        ? string
        : Value;
/**
 * The parameters of a plugin's type. A packed plugin declares them exactly. The types of a plugin's source do not show
 * defaults, so there all parameters count as optional.
 */
type ParametersIn<Plugin> = Plugin extends { readonly parameters: infer Declared }
  ? Declared
  : Plugin extends { readonly spec: { readonly parameters: { readonly properties: infer Schemas } } }
    ? { readonly [Name in keyof Schemas]?: Written<Schemas[Name]> }
    : Values;
/** A systemd unit also takes references to secrets, which it gets as credentials. */
type Credentials = { readonly [Name: `credential:${string}`]: string };
/** Every fence device also takes the parameters that the cluster reads. */
type ParametersOfDevice<Name> = Name extends PinnedPlugin
  ? ParametersOf<Name, Devices> & { readonly priority?: Value; readonly [OfTheCluster: `pcmk_${string}`]: Value }
  : ParametersOf<Name, Devices>;

/** The configuration of a cluster. */
export interface Configuration {
  readonly kind: "cluster";
}

/** The cluster for which a file is read. A default export that is a function gets it, and returns the configuration. */
export interface Site {
  /** The name of the cluster. */
  readonly name: string;
  /** The value of `--host`. Absent if the command runs on a node. */
  readonly host?: string | undefined;
}

/** The caller's source position, for error messages. */
function sourcePosition(): { readonly at?: string } {
  // Line 3 of the stack, after its heading, this function and the builder that has called it, is the user's file.
  const caller = new Error().stack?.split("\n")[3] ?? "";
  const at = /:(\d+:\d+)\)?$/.exec(caller)?.[1];
  return at === undefined ? {} : { at };
}

/** Rejects undefined values: a misspelled constant would otherwise be dropped silently. */
function requireDefined(id: string, values: unknown = {}): unknown {
  const missing = Object.entries(Object(values)).find(([, value]) => value === undefined)?.[0];
  if (missing !== undefined) throw new Error(`${missing} of "${id}" is undefined: give it a value, or leave it out`);
  return values;
}

/**
 * Pins a plugin. For typed parameters, import its type, which runs none of its code:
 * `import type Lamp from "lamp"; const lamp = plugin<typeof Lamp>("lamp", { from: "lamp@1.2.0", sha512: "sha512-..."
 * })`.
 */
export function plugin<Plugin extends { readonly kind: string } = { readonly kind: never }>(
  name: string,
  pin: Pin,
): PinnedPlugin<Plugin["kind"], ParametersIn<Plugin>> {
  return { ...pin, name, ...sourcePosition() };
}

/**
 * The members that name a part's agent: its name under `key`, and for a pinned plugin also the pin, so that the plugin
 * need not be listed under `plugins`.
 */
function named(key: string, agent: string | PinnedPlugin): object {
  return typeof agent === "object" ? { [key]: agent.name, plugin: agent } : { [key]: agent };
}

/** A resource: `resource("web", "nginx", { configuration: "/etc/nginx/site.conf" })`. */
export function resource<const Id extends string, Name extends AgentName | PinnedPlugin<"resource-agent">>(
  id: Id,
  agent: Name,
  ...[parameters, options]: Rest<ParametersOf<Name, Agents> & Credentials, ServiceOptions>
): Part<Id> {
  const part = {
    ...options,
    kind: "resource",
    id,
    ...named("agent", agent),
    parameters: requireDefined(id, parameters),
    ...sourcePosition(),
  };
  return part;
}

/**
 * A fence device: `fenceDevice("plugs", "shelly", { password: "secret:cluster:plugs", pcmk_host_map: "n1:plug1" })`.
 */
export function fenceDevice<const Id extends string, Name extends DeviceName | PinnedPlugin<"fence-device">>(
  id: Id,
  type: Name,
  ...[parameters, options]: Rest<ParametersOfDevice<Name>, ResourceOptions>
): Part<Id> {
  const part = {
    ...options,
    kind: "fence-device",
    id,
    ...named("agent", type),
    parameters: requireDefined(id, parameters),
    ...sourcePosition(),
  };
  return part;
}

/** Resources that run on one node, and start in this order. */
export function group<const Id extends string, Inner extends string>(
  id: Id,
  members: readonly Part<Inner>[],
  options?: CommonOptions,
): Part<Id | Inner> {
  const part = { ...options, kind: "group", id, members, ...sourcePosition() };
  return part;
}

/** A resource or a group that runs on every node. */
export function clone<const Id extends string, Inner extends string>(
  id: Id,
  member: Part<Inner>,
  options?: CommonOptions,
): Part<Id | Inner> {
  const part = { ...options, kind: "clone", id, members: [member], ...sourcePosition() };
  return part;
}

/** A clone with one promoted instance. */
export function promotable<const Id extends string, Inner extends string>(
  id: Id,
  member: Part<Inner>,
  options?: CommonOptions,
): Part<Id | Inner> {
  const part = { ...options, kind: "promotable", id, members: [member], ...sourcePosition() };
  return part;
}

/**
 * Podman containers: `bundle("web", { image: "localhost/web:1", replicas: 2, firstAddress: "192.0.2.30", ports: [80]
 * })`.
 */
export function bundle<const Id extends string, Inner extends string = never>(
  id: Id,
  options: BundleOptions<Inner>,
): Part<Id | Inner> {
  requireDefined(id, options);
  const part = { ...options, kind: "bundle", id, ...sourcePosition() };
  return part;
}

/**
 * An alert: `alert("ops", "webhook", { to: ["https://hooks.example.net/systole"] })`. `path` names a plugin or a
 * program.
 */
export function alert<Path extends string | PinnedPlugin<"alert">>(
  id: string,
  path: Path,
  options: AlertOptions<ParametersOf<Path, unknown>> = {},
): Part {
  const part = {
    ...options,
    kind: "alert",
    id,
    ...named("path", path),
    parameters: requireDefined(id, options.parameters),
    ...sourcePosition(),
  };
  return part;
}

/** A raw CIB element, for anything without a function of its own. */
export function element<const Id extends string = never, Inner extends string = never>(
  name: string,
  attributes: Values & { readonly id?: Id } = {},
  children: readonly Part<Inner>[] = [],
): Part<Id | Inner> {
  const part = { kind: "element", name, attributes: requireDefined(name, attributes), children, ...sourcePosition() };
  return part;
}

type RelationVerb = "with" | "apart-from" | "before" | "after";
type LocationVerb = "prefers" | "avoids" | "last-resort-on" | "never-on" | "only-on" | "with-ticket" | "rule";
type Action = "start" | "stop" | "promote" | "demote";
/**
 * The first seven words of a constraint, which the types below check at compile time. Resources occur only there, and a
 * long rule would exceed the compiler's recursion limit.
 */
type Head<Text extends string, Words extends string[] = []> = Words["length"] extends 7
  ? Words
  : Text extends `${infer Word} ${infer Rest}`
    ? Head<Rest, [...Words, Word]>
    : [...Words, Text];

/** The type error that an editor shows for an invalid constraint. */
interface ConstraintError<Why extends string> {
  readonly problem: Why;
}
/** The words without a leading role ("promoted") or action ("start of"). */
type Bare<Words> = Words extends ["promoted" | "unpromoted", ...infer Rest]
  ? Rest
  : Words extends [Action, "of", ...infer Rest]
    ? Rest
    : Words;
/** `unknown`, which accepts anything, if the first word is the id of a resource; otherwise an error. */
type Known<Words, Id extends string> = Words extends [infer Who extends string, ...unknown[]]
  ? string extends Who
    ? unknown
    : Who extends Id
      ? unknown
      : ConstraintError<`there is no resource ${Who}`>
  : ConstraintError<"a constraint is a sentence such as: web with db">;
type CheckVerb<Words, Id extends string> = Words extends [string, infer Verb, ...infer Others]
  ? Verb extends RelationVerb
    ? Known<Words, Id> & Known<Bare<Others>, Id>
    : Verb extends LocationVerb
      ? Known<Words, Id>
      : ConstraintError<"its verb is none of with, apart-from, before, after, prefers, avoids, last-resort-on, never-on, only-on, with-ticket, rule">
  : ConstraintError<"a constraint is a sentence such as: web with db">;
/** A string that is not a literal is checked when the file is loaded. */
type Checked<Said, Id extends string> = Said extends string
  ? string extends Said | Id
    ? unknown
    : CheckVerb<Bare<Head<Said>>, Id>
  : unknown;

/** The sections of a cluster configuration. */
export interface Content<Id extends string, Constraints extends readonly (string | Part)[]> {
  /** Plugins to install, besides those that the resources and alerts use as `plugin(...)`. */
  readonly plugins?: readonly PinnedPlugin[];
  readonly resources?: readonly Part<Id>[];
  /** Sentences as for `systole constraint add`, such as "web with db". */
  readonly constraints?: Constraints & { readonly [Index in keyof Constraints]: Checked<Constraints[Index], Id> };
  /** Alerts, as for `systole alert add`. */
  readonly alerts?: readonly Part[];
  /** As for `systole property set`. */
  readonly properties?: Readonly<Partial<Record<PropertyName, Value>>>;
  /** Default meta attributes of all resources, as for `systole defaults set`. */
  readonly defaults?: Meta;
  /** By name. */
  readonly nodes?: Readonly<Record<string, NodeOptions>>;
  /** Raw CIB sections, for anything without an option of its own. */
  readonly more?: readonly Part<Id>[];
}

/** Defines the cluster. Make it the default export. */
export function cluster<Id extends string, const Constraints extends readonly (string | Part)[]>(
  content: Content<Id, Constraints>,
): Configuration {
  return { ...content, kind: "cluster" };
}
