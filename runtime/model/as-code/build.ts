// Builds CIB elements from a configuration file. It shares its builders with `resource create` and `constraint add`, so
// both give the same result.

import { childNamed, type Element, element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { type AgentAttributes, parseAgentName, parseFenceAgentName } from "../agent-names.ts";
import type { PortMapping, StorageMapping } from "../cib/container-options.ts";
import { writtenOperations } from "../cib/resources.ts";
import type { CloneMeta } from "../clone-requirements.ts";
import {
  adviceOf,
  advisedId,
  type DefaultTimeout,
  defaultTimeouts,
  shortDefaultCautions,
  underDefaults,
} from "../edits/advised-timeouts.ts";
import { FAILURES_ONLY, HEARTBEAT, PROBLEMS } from "../edits/alert-kinds.ts";
import { constraintOf } from "../edits/constraint-add.ts";
import { expanded } from "../edits/constraint-replica.ts";
import { calledTimeouts, operationsOf } from "../edits/create.ts";
import { pairSet } from "../edits/new-elements.ts";
import { findAnyNode, nodeEntry, resourcePlaces } from "../edits/plan.ts";
import { parameterRecord, renamesIn } from "../records/renamed-parameters.ts";
import { GRAMMAR } from "../validate/grammar.ts";
import {
  type Alert,
  type Bundle,
  type ClusterDocument,
  type Collection,
  ConfigFileError,
  type Part,
  type RawElement,
  type Service,
  type Values,
} from "./document.ts";
import { type LostSecret, withKeptSecrets } from "./kept-secrets.ts";
import { generatedId, reconcile } from "./reconcile.ts";

/** Default monitor intervals, as in the commands. */
const MONITOR = { resource: "10s", "fence-device": "5min" } as const;

/** Agent metadata; empty for an unknown agent. */
export interface KnownAgent {
  /** Advised timeouts, by operation. */
  readonly timeouts: Readonly<Record<string, string>>;
  readonly parameters?: readonly { readonly name: string; readonly type: string; readonly renamedTo?: string }[];
  readonly cloneMeta?: CloneMeta;
  /** Timeouts from op_defaults, which override the advised ones. */
  readonly defaultTimeout?: DefaultTimeout;
}
export type Agents = (agent: AgentAttributes) => KnownAgent;

/** Adds the op_defaults of these sections to each agent's metadata. */
export function underOperationDefaults(agents: Agents, sections: readonly Element[]): Agents {
  const sets = sections.flatMap(({ name, children }) => (name === "op_defaults" ? children : []));
  const defaultTimeout = defaultTimeouts(element("configuration", {}, [element("op_defaults", {}, sets)]));
  return (agent) => ({ ...agents(agent), defaultTimeout });
}

type Pairs = readonly (readonly [string, string])[];

const pairsOf = (values: Values = {}): Pairs => Object.entries(values).map(([name, value]) => [name, `${value}`]);

function optionSet(owner: string, kind: string, values: Values | undefined): Element[] {
  return pairSet(kind, `${owner}-${kind}`, pairsOf(values), generatedId);
}

/**
 * Builds the element for a part of the file. `around`: the kind of the enclosing group or clone, which decides the
 * default operations.
 */
export function elementOf(part: Part, agents: Agents, around?: Collection["kind"]): Element {
  if (part.kind === "element") return rawElement(part, agents, part.name);
  if (part.kind === "alert") return alert(part, agents);
  if (part.kind === "bundle") return bundle(part, agents);
  return "members" in part ? collection(part, agents) : service(part, agents, around);
}

function service(part: Service, agents: Agents, around: Collection["kind"] | undefined): Element {
  const { id, description, kind, monitor = MONITOR[kind], at } = part;
  if (part.operations !== undefined && (part.monitor ?? part.timeouts) !== undefined) {
    throw new ConfigFileError(
      `${kind} "${id}" has operations, and also monitor or timeouts: put them all in operations`,
      at,
    );
  }

  const agent = kind === "resource" ? parseAgentName(part.agent) : parseFenceAgentName(part.agent);
  const clone = around === "clone" || around === "promotable" ? around : undefined;
  const { timeouts: advice, defaultTimeout = () => undefined } = agents(agent);
  const timeouts = { timeouts: part.timeouts ?? {}, advised: calledTimeouts(advice, clone) };
  const newResource = { id, agent, ...timeouts, ...(clone && { clone }), ...(monitor !== false && { monitor }) };
  const usual = operationsOf(newResource, generatedId).map((one) => underDefaults(one, agent, defaultTimeout));

  const more = part.more.map((one) => inner(one, agents, id));
  const given = part.operations?.map((one) => operation(id, one));
  // Operations with nested options are given as raw elements.
  const operations = given ?? (more.some(({ name }) => name === "operations") ? [] : usual);

  return element("primitive", { id, ...agent, description }, [
    ...optionSet(id, "instance_attributes", part.parameters),
    ...optionSet(id, "meta_attributes", part.meta),
    ...optionSet(id, "utilization", part.utilization),
    ...(operations.length === 0 ? [] : [element("operations", {}, operations)]),
    ...more,
  ]);
}

function operation(owner: string, given: Values): Element {
  return element("op", { id: generatedId(`${owner}-${given["name"]}`), ...Object.fromEntries(pairsOf(given)) });
}

function collection(part: Collection, agents: Agents): Element {
  const { id, description, kind, at } = part;
  if (kind !== "group" && part.members.length !== 1)
    throw new ConfigFileError(`${kind} "${id}" must have one member`, at);
  const given = { ...(kind === "promotable" && { promotable: true }), ...part.meta };
  const needed = kind === "group" ? [] : neededMeta(part, agents).filter(([name]) => !Object.hasOwn(given, name));
  const meta = { ...given, ...Object.fromEntries(needed) };
  return element(kind === "group" ? "group" : "clone", { id, description }, [
    ...optionSet(id, "meta_attributes", meta),
    ...part.members.map((member) => elementOf(member, agents, kind)),
    ...part.more.map((one) => inner(one, agents, id)),
  ]);
}

function bundle(part: Bundle, agents: Agents): Element {
  const { id, description, image, network, options, ports = [], storage = [] } = part;
  const podman = element("podman", {
    image,
    replicas: part.replicas?.toString(),
    "replicas-per-host": part.replicasPerHost?.toString(),
    "promoted-max": part.promoted?.toString(),
    "run-command": part.command,
    network,
    options,
  });
  const addresses = {
    "ip-range-start": part.firstAddress,
    "host-netmask": part.netmask?.toString(),
    "host-interface": part.interface,
    "control-port": part.controlPort?.toString(),
  };
  const published = ports.map((port) => portMapping(id, port));
  const mounts = storage.map((mount) => storageMapping(id, mount));
  const sections = [podman, element("network", addresses, published), element("storage", {}, mounts)];

  return element("bundle", { id, description }, [
    ...optionSet(id, "meta_attributes", part.meta),
    ...sections.filter(({ attributes, children }) => Object.keys(attributes).length + children.length > 0),
    ...part.members.map((member) => elementOf(member, agents, surroundingOf("bundle", [podman]))),
    ...part.more.map((one) => inner(one, agents, id)),
  ]);
}

function portMapping(owner: string, given: PortMapping): Element {
  const { port, inside, range }: { port?: number; inside?: number; range?: string } =
    typeof given === "number" ? { port: given } : given;
  const id = generatedId(`${owner}-port-${port ?? range}`);
  return element("port-mapping", { id, port: port?.toString(), "internal-port": inside?.toString(), range });
}

function storageMapping(owner: string, { source, target, perReplica, options }: StorageMapping): Element {
  const from = { [perReplica === true ? "source-dir-root" : "source-dir"]: source };
  return element("storage-mapping", { id: generatedId(`${owner}-storage`), ...from, "target-dir": target, options });
}

function alert(part: Alert, agents: Agents): Element {
  const { id, description, to = [], about = [], failuresOnly = false, problems = false, heartbeat } = part;
  // A program path contains a directory, so a bare name is a plugin.
  const path = /[/:]/.test(part.path) ? part.path : `systole:${part.path}`;
  const meta = {
    ...(failuresOnly && { [FAILURES_ONLY]: true }),
    ...(problems && { [PROBLEMS]: true }),
    ...(heartbeat !== undefined && { [HEARTBEAT]: heartbeat }),
    ...part.meta,
  };
  const kinds = about.map((kind) => element(`select_${kind}`));
  return element("alert", { id, path, description }, [
    ...optionSet(id, "instance_attributes", part.parameters),
    ...optionSet(id, "meta_attributes", meta),
    ...(kinds.length === 0 ? [] : [element("select", {}, kinds)]),
    ...to.map((value) => element("recipient", { id: generatedId(`${id}-recipient`), value })),
    ...part.more.map((one) => inner(one, agents, id)),
  ]);
}

/** The meta attributes that a clone's agents require. Raw elements are taken literally and add none. */
function neededMeta(part: Part, agents: Agents): Pairs {
  if (part.kind === "element") return [];
  if ("members" in part) return part.members.flatMap((member) => neededMeta(member, agents));
  return part.kind === "resource" ? Object.entries(agents(parseAgentName(part.agent)).cloneMeta ?? {}) : [];
}

function inner(part: Part, agents: Agents, owner: string, around?: Collection["kind"]): Element {
  return part.kind === "element" ? rawElement(part, agents, owner) : elementOf(part, agents, around);
}

/** Generates missing ids from the owner's id. */
function rawElement({ name, attributes, children }: RawElement, agents: Agents, owner: string): Element {
  const given = Object.fromEntries(pairsOf(attributes));
  const { id, name: label = name } = given;
  const built = needsId(name, given) ? `${owner}-${label}` : undefined;
  const own = id ?? built ?? owner;
  const all = built === undefined ? given : { id: generatedId(built), ...given };
  const rawChildren = children.filter((child) => child.kind === "element");
  const around = surroundingOf(name, rawChildren);
  const content = children.map((child) => inner(child, agents, own, around));
  return element(name, all, content);
}

/**
 * How a bundle counts for the default operations of its resource: as a clone, or a promotable clone. Undefined for any
 * other element.
 */
export function surroundingOf(
  name: string,
  children: readonly Pick<RawElement, "attributes">[],
): Collection["kind"] | undefined {
  if (name !== "bundle") return undefined;
  return children.some(({ attributes }) => Number(attributes["promoted-max"]) > 0) ? "promotable" : "clone";
}

function needsId(name: string, given: Readonly<Record<string, string>>): boolean {
  const rule = Object.hasOwn(GRAMMAR, name) ? GRAMMAR[name] : undefined;
  if (rule === undefined || given["id"] !== undefined || given["id-ref"] !== undefined) return false;
  return rule.required["id"]?.defines === true || rule.oneAttributeOf?.some((names) => names.includes("id")) === true;
}

/**
 * The <node> elements for the file's `nodes`. `around` has the sections that tell which nodes exist: the running nodes,
 * and the resources of the file, which define its remote nodes.
 */
function nodeElements({ nodes = {} }: ClusterDocument, around: readonly Element[]): Element[] {
  const cib = element("cib", {}, [element("configuration", {}, around)]);
  return Object.entries(nodes).map(([name, { attributes, utilization }]) => {
    const node = findAnyNode(cib, name);
    if ("refused" in node) throw new ConfigFileError(`nodes: ${node.refused}`);
    const identity = node.element === undefined ? nodeEntry(node).attributes : { id: node.id, uname: node.name };
    return element("node", identity, [
      ...pairSet("instance_attributes", `nodes-${node.id}`, pairsOf(attributes), generatedId),
      ...optionSet(`nodes-${node.id}`, "utilization", utilization),
    ]);
  });
}

/** @throws ConfigFileError if the text is invalid, or names a resource or node that `cib` lacks */
export function parseConstraintElements(given: string, cib: Element): Element[] {
  const sentences = expanded(cib, given);
  const results = "refused" in sentences ? [sentences] : sentences.map((sentence) => constraintOf(cib, sentence));
  return results.map((found) => {
    if ("refused" in found) throw new ConfigFileError(`constraint "${given}": ${found.refused}`);
    return withGeneratedIds(found);
  });
}

/** Each constraint is checked against the earlier ones, which it may contradict. */
function constraintElements({ constraints }: ClusterDocument, agents: Agents, around: readonly Element[]): Element[] {
  const built: Element[] = [];
  for (const given of constraints) {
    const sections = [...around, element("constraints", {}, built)];
    const cib = element("cib", {}, [element("configuration", {}, sections)]);
    built.push(...(typeof given === "string" ? parseConstraintElements(given, cib) : [elementOf(given, agents)]));
  }
  return built;
}

function withGeneratedIds({ name, attributes, children }: Element): Element {
  const { id } = attributes;
  return {
    name,
    attributes: id === undefined ? attributes : { ...attributes, id: generatedId(id) },
    children: children.map(withGeneratedIds),
  };
}

/** Applies the file to the running <configuration>. Throws `ConfigFileError` for an invalid file. */
export function configurationOf(
  document: ClusterDocument,
  cib: Element,
  known: Agents,
): ReturnType<typeof reconcile> & { readonly lost: readonly LostSecret[] } {
  const raw = document.more.map((part) => elementOf(part, known));
  const agents = underOperationDefaults(known, raw);
  const running = childNamed(cib, "configuration") ?? element("configuration");

  const resources = document.resources.map((part) => elementOf(part, agents));
  const nodes = childNamed(running, "nodes") ?? element("nodes");
  const around = [nodes, element("resources", {}, resources), ...raw.filter(({ name }) => name === "tags")];
  const sections = new Map([
    ["crm_config", pairSet("cluster_property_set", "cib-bootstrap-options", pairsOf(document.properties), generatedId)],
    ["nodes", nodeElements(document, around)],
    ["resources", resources],
    ["constraints", constraintElements(document, agents, around)],
    ["rsc_defaults", optionSet("rsc_defaults", "meta_attributes", document.defaults)],
    ["alerts", (document.alerts ?? []).map((part) => elementOf(part, agents))],
  ]);
  for (const { name, children } of raw) sections.set(name, [...(sections.get(name) ?? []), ...children]);

  const isThere = ([name, children]: readonly [string, readonly Element[]]): boolean =>
    children.length > 0 || childNamed(running, name) !== undefined;
  const wanted = [...sections].filter(isThere).map(([name, children]) => element(name, {}, children));

  const { element: complete, lost } = withKeptSecrets(element("configuration", {}, wanted), running, (owner) =>
    renamesOf(owner, cib, agents),
  );
  return { ...reconcile(complete, running), lost };
}

/**
 * The renamed parameters of a resource's agent. A plugin version from before a rename does not know the later names, so
 * the cluster's record of them is the fallback.
 */
function renamesOf({ attributes }: Element, cib: Element, agents: Agents): ReadonlyMap<string, string> {
  const { provider, type } = attributes;
  if (type === undefined) return new Map();

  const declared = renamesIn(agents(attributes).parameters ?? []);
  return declared.size > 0 || provider !== "systole" ? declared : parameterRecord(cib, type).renames;
}

/** Warns if the default timeout is shorter than an agent advises. */
export function shortDefaultWarnings(cib: Element, agents: Agents): string[] {
  const primitives = [...resourcePlaces(cib).values()].flatMap(({ element: primitive }) => {
    if (primitive.name !== "primitive") return [];
    const { timeouts } = agents(primitive.attributes);
    const operations = writtenOperations(primitive).flatMap((one) => {
      const { id = "", name = "", timeout } = one.attributes;
      return timeout === undefined ? [withAttributes(one, { id: advisedId(id, adviceOf(one) ?? timeouts[name]) })] : [];
    });
    return [withChildren(primitive, [element("operations", {}, operations)])];
  });
  const defaults = defaultTimeouts(childNamed(cib, "configuration"));
  return shortDefaultCautions(
    primitives,
    defaults,
    'write timeouts: { stop: "DURATION" } in the options of its resource',
  );
}
