// What an administrator writes a cluster with: `import { cluster, resource } from "systole/config"`. These functions only note down what was said,
// so a file can be read in a sandbox, and by a test. runtime/model/as-code makes a configuration of it.

import type { Agents, Devices, MetaName, PropertyName } from "./known.ts";

export type { Agents, Devices, MetaName, PropertyName } from "./known.ts";

/** What a parameter or an option can be. */
export type Value = string | number | boolean;
export type Values = Readonly<Record<string, Value>>;

/** Agents that only the machines know. */
type ForeignAgent = `${"ocf" | "systemd" | "lsb" | "service"}:${string}`;
/** `nginx`, `ocf:heartbeat:IPaddr2`, `systemd:postfix`. */
export type AgentName = keyof Agents | ForeignAgent;
/** `pdu`, `ipmi`, `fence_ipmilan`. */
export type DeviceName = keyof Devices | `fence_${string}`;
type ParametersOf<Name, Known> = Name extends keyof Known ? Known[Name] : Values;
/** Parameters can be left out where none is required. */
type Rest<Parameters, Options> =
  Record<never, never> extends Parameters
    ? [parameters?: Parameters, options?: Options]
    : [parameters: Parameters, options?: Options];

/** Meta attributes, as for `systole resource create --meta`. */
export type Meta = Readonly<Partial<Record<MetaName, Value>>>;

/** Something of the configuration. `id`: one of the ids that it brings with it. */
export interface Part<Id extends string = string> {
  readonly kind: string;
  readonly id?: Id;
}

/** What can be said of every resource. */
export interface CommonOptions {
  readonly meta?: Meta;
  readonly description?: string;
  /** What there is no word for: elements as in the CIB. */
  readonly more?: readonly Part[];
}

/** What can be said of a resource besides its parameters. */
export interface ResourceOptions extends CommonOptions {
  /** How often to look whether it runs. 10s if you do not say it, 5min for a fence device. `false`: never. */
  readonly monitor?: string | false;
  /** How long operations may take, such as `{ start: "60s" }`. What you do not say is as the agent suggests. */
  readonly timeouts?: Readonly<Record<string, string>>;
  /** Instead of monitor and timeouts: all operations with their attributes, as in the CIB. */
  readonly operations?: readonly Values[];
  /** What it takes of the capacity of its node, such as `{ memory: 2048 }`. */
  readonly utilization?: Readonly<Record<string, number>>;
}

/** What can be said of an alert. */
export interface AlertOptions {
  /** Recipients: addresses or files. */
  readonly to?: readonly string[];
  /** Only these events. Without it: all but attributes. */
  readonly about?: readonly ("nodes" | "fencing" | "resources" | "attributes")[];
  /** Only failures, as `systole alert add --failures-only`. */
  readonly failuresOnly?: boolean;
  /** Parameters of the plugin or program. */
  readonly parameters?: Values;
  /** Meta attributes, such as `timeout`. */
  readonly meta?: Values;
  readonly description?: string;
  /** What there is no word for: elements as in the CIB. */
  readonly more?: readonly Part[];
}

/** What can be said of a node. What you do not say stays as it is. */
export interface NodeOptions {
  readonly attributes?: Values;
  /** Its capacity, such as `{ memory: 64000 }`. */
  readonly utilization?: Readonly<Record<string, number>>;
}

/** A whole cluster. */
export interface Configuration {
  readonly kind: "cluster";
}

/** Where in the file it was said: for messages. */
function place(): { readonly at?: string } {
  const caller = new Error().stack?.split("\n")[3] ?? "";
  const at = /:(\d+:\d+)\)?$/.exec(caller)?.[1];
  return at === undefined ? {} : { at };
}

/** A misspelt constant is undefined, and would be left out without a word. */
function given(id: string, values: object = {}): object {
  const missing = Object.entries(values).find(([, value]) => value === undefined)?.[0];
  if (missing !== undefined) throw new Error(`${missing} of "${id}" is undefined: give it a value, or leave it out`);
  return values;
}

/** A resource: `resource("web", "nginx", { configuration: "/etc/nginx/site.conf" })`. */
export function resource<const Id extends string, Name extends AgentName>(
  id: Id,
  agent: Name,
  ...[parameters, options]: Rest<ParametersOf<Name, Agents>, ResourceOptions>
): Part<Id> {
  const said = { ...options, kind: "resource", id, agent, parameters: given(id, parameters), ...place() };
  return said;
}

/** A fence device: `fenceDevice("pdu", "pdu", { address: "192.0.2.20", community: "secret:file:/etc/systole/pdu" })`. */
export function fenceDevice<const Id extends string, Name extends DeviceName>(
  id: Id,
  type: Name,
  ...[parameters, options]: Rest<ParametersOf<Name, Devices>, ResourceOptions>
): Part<Id> {
  const said = { ...options, kind: "fence-device", id, agent: type, parameters: given(id, parameters), ...place() };
  return said;
}

/** Resources that run on one node, and start in this order. */
export function group<const Id extends string, Inner extends string>(
  id: Id,
  members: readonly Part<Inner>[],
  options?: CommonOptions,
): Part<Id | Inner> {
  const said = { ...options, kind: "group", id, members, ...place() };
  return said;
}

/** A resource or a group that runs on every node. */
export function clone<const Id extends string, Inner extends string>(
  id: Id,
  member: Part<Inner>,
  options?: CommonOptions,
): Part<Id | Inner> {
  const said = { ...options, kind: "clone", id, members: [member], ...place() };
  return said;
}

/** The same, with one instance promoted. */
export function promotable<const Id extends string, Inner extends string>(
  id: Id,
  member: Part<Inner>,
  options?: CommonOptions,
): Part<Id | Inner> {
  const said = { ...options, kind: "promotable", id, members: [member], ...place() };
  return said;
}

/** An alert: `alert("ops", "webhook", { to: ["https://hooks.example.net/systole"] })`. `path` names a plugin or a program. */
export function alert(id: string, path: string, options: AlertOptions = {}): Part {
  const said = { ...options, kind: "alert", id, path, parameters: given(id, options.parameters), ...place() };
  return said;
}

/** An element as it stands in the CIB, for what there is no word for. */
export function element<const Id extends string = never, Inner extends string = never>(
  name: string,
  attributes: Values & { readonly id?: Id } = {},
  children: readonly Part<Inner>[] = [],
): Part<Id | Inner> {
  const said = { kind: "element", name, attributes: given(name, attributes), children, ...place() };
  return said;
}

type Between = "with" | "apart-from" | "before" | "after";
type Placing = "prefers" | "avoids" | "never-on" | "only-on" | "with-ticket" | "rule";
type Action = "start" | "stop" | "promote" | "demote";
/** The first words: no resource is named later, and a rule may be longer than the compiler can follow. */
type Head<Text extends string, Words extends string[] = []> = Words["length"] extends 7
  ? Words
  : Text extends `${infer Word} ${infer Rest}`
    ? Head<Rest, [...Words, Word]>
    : [...Words, Text];

/** Shown by the editor below a constraint that cannot be. */
interface Wrong<Why extends string> {
  readonly problem: Why;
}
type Bare<Words> = Words extends ["promoted", ...infer Rest]
  ? Rest
  : Words extends [Action, "of", ...infer Rest]
    ? Rest
    : Words;
type Known<Words, Id extends string> = Words extends [infer Who extends string, ...unknown[]]
  ? string extends Who
    ? unknown
    : Who extends Id
      ? unknown
      : Wrong<`there is no resource ${Who}`>
  : Wrong<"a constraint is a sentence such as: web with db">;
type Judged<Words, Id extends string> = Words extends [string, infer Verb, ...infer Others]
  ? Verb extends Between
    ? Known<Words, Id> & Known<Bare<Others>, Id>
    : Verb extends Placing
      ? Known<Words, Id>
      : Wrong<"its verb is none of with, apart-from, before, after, prefers, avoids, never-on, only-on, with-ticket, rule">
  : Wrong<"a constraint is a sentence such as: web with db">;
/** A text that is only known when the file is read is checked then. */
type Checked<Said, Id extends string> = Said extends string
  ? string extends Said | Id
    ? unknown
    : Judged<Bare<Head<Said>>, Id>
  : unknown;

/** What a cluster consists of. */
export interface Content<Id extends string, Constraints extends readonly (string | Part)[]> {
  readonly resources?: readonly Part<Id>[];
  /** Sentences as for `systole constraint add`, such as "web with db". */
  readonly constraints?: Constraints & { readonly [Index in keyof Constraints]: Checked<Constraints[Index], Id> };
  /** Who is notified of events, as for `systole alert add`. */
  readonly alerts?: readonly Part[];
  /** As for `systole property set`. */
  readonly properties?: Readonly<Partial<Record<PropertyName, Value>>>;
  /** Meta attributes of all resources that say nothing else, as for `systole defaults set`. */
  readonly defaults?: Meta;
  /** By name. */
  readonly nodes?: Readonly<Record<string, NodeOptions>>;
  /** What there is no word for: sections as in the CIB. */
  readonly more?: readonly Part<Id>[];
}

/** The cluster. Export it by default. */
export function cluster<Id extends string, const Constraints extends readonly (string | Part)[]>(
  content: Content<Id, Constraints>,
): Configuration {
  return { ...content, kind: "cluster" };
}
