// Says a configuration in the words of a file. Every word is tried: the element that it makes must be the one that is there. What no word makes is said
// as an element, so nothing is lost.

import { commentText } from "../../kernel/cib/comment.ts";
import { childNamed, childrenNamed, type Element, sameElement } from "../../kernel/cib/element.ts";
import { shortName } from "../agent-names.ts";
import { constraintText } from "../constraint-words.ts";
import { parseIntervalMs } from "../duration.ts";
import { safetyKindOf } from "../safety-state.ts";
import { soundsSecret } from "../secrets.ts";
import { RESOURCE_ELEMENTS } from "../validate/grammar.ts";
import { CLUSTER_PROPERTIES, RESOURCE_META } from "../validate/options.ts";
import { type Agents, elementOf, type KnownAgent, sentenceElement } from "./build.ts";
import {
  type ClusterDocument,
  type Collection,
  FileFault,
  type Part,
  type RawElement,
  type Service,
  type Values,
} from "./document.ts";
import { isHold, isMove, isPlain, isState, KEPT_SECRET, settledElement } from "./settle.ts";

type Value = string | number | boolean;
type Pairs = Readonly<Record<string, string>>;

const RESOURCES = ["configuration", "resources"];

/** JavaScript puts such names before all others. */
const INDEX = /^\d+$/;

/** As people write it: 5 and true without quotes, where that says the same. */
function literalOf(text: string): Value {
  if (text === "true" || text === "false") return text === "true";
  return /^-?\d{1,15}$/.test(text) && `${Number(text)}` === text ? Number(text) : text;
}

function withoutComments(children: readonly Element[]): Element[] {
  return children.filter((child) => commentText(child) === undefined);
}

/** The pairs of the first set that always holds; undefined where one of them cannot be said. */
function firstPairs(
  owner: Element | undefined,
  set: string,
): { readonly set: Element | undefined; readonly pairs: Record<string, string> } {
  const found = childrenNamed(owner, set).find(isPlain);
  const pairs: Record<string, string> = {};
  for (const { attributes } of childrenNamed(found, "nvpair")) {
    const { name, value } = attributes;
    if (name === undefined || value === undefined || INDEX.test(name)) return { set: undefined, pairs: {} };
    pairs[name] = value;
  }
  return { set: found, pairs };
}

const isResource = ({ name }: Element): boolean => RESOURCE_ELEMENTS.some((one) => one === name);
const hasMembers = (values: object): boolean => Object.keys(values).length > 0;

/** Elements whose ids people do not read. */
const NAMELESS = new Set([
  ...["nvpair", "instance_attributes", "meta_attributes", "utilization", "cluster_property_set", "op"],
  ...["rule", "expression", "date_expression", "rsc_expression", "op_expression", "duration", "date_spec"],
  "resource_set",
]);

/** Whether a parameter is a secret that stands there for all to read. */
function isOpenSecret({ parameters }: KnownAgent, name: string, value: string): boolean {
  const type = parameters?.find((one) => one.name === name)?.type;
  return (type === undefined ? soundsSecret(name) : type === "secret") && value !== "" && !value.startsWith("secret:");
}

/** All secrets that stand in a configuration for all to read. */
export function openSecrets(element: Element, agents: Agents, agent: KnownAgent = { timeouts: {} }): string[] {
  const { name = "", value = "", type } = element.attributes;
  if (element.name === "nvpair") return isOpenSecret(agent, name, value) ? [value] : [];
  const own = type === undefined ? agent : agents(element.attributes);
  return element.children.flatMap((child) => openSecrets(child, agents, own));
}

/** In the type that the agent takes, so that the file compiles. */
function parameterValues(pairs: Pairs, agent: KnownAgent): Values {
  const entries = Object.entries(pairs).map(([name, text]): [string, Value] => {
    if (isOpenSecret(agent, name, text)) return [name, KEPT_SECRET];
    const type = agent.parameters?.find((one) => one.name === name)?.type;
    return [name, type === "integer" || type === "number" || type === "boolean" ? literalOf(text) : text];
  });
  return Object.fromEntries(entries);
}

function valuesOf(pairs: Pairs): Values {
  return Object.fromEntries(Object.entries(pairs).map(([name, text]) => [name, literalOf(text)]));
}

/** Monitor and timeouts, as far as they are not what the agent suggests. */
function operationWords(
  operations: Element | undefined,
  { timeouts }: KnownAgent,
): Pick<Service, "monitor" | "timeouts"> {
  const all = childrenNamed(operations, "op").map(({ attributes }) => attributes);
  const monitors = all.filter(({ name, interval }) => name === "monitor" && parseIntervalMs(interval) > 0);
  const first = monitors.find(({ role }) => role === "Promoted") ?? monitors[0];
  const own = all.flatMap(({ name = "", timeout }): [string, string][] =>
    timeout === undefined || timeout === (timeouts[name] ?? (name === "monitor" ? "20s" : undefined))
      ? []
      : [[name, timeout]],
  );
  const said = own.length === 0 ? {} : { timeouts: Object.fromEntries(own) };
  return { monitor: first?.["interval"] ?? false, ...said };
}

/** An id is only told where something refers to it. */
function operationValues({ attributes: { id = "", ...attributes } }: Element, wanted: ReadonlySet<string>): Values {
  return valuesOf(wanted.has(id) ? { id, ...attributes } : attributes);
}

class Describer {
  readonly #agents: Agents;
  /** Ids that something refers to. */
  readonly #wanted = new Set<string>();

  constructor(configuration: Element, agents: Agents) {
    this.#agents = agents;
    const collect = ({ attributes, children }: Element): void => {
      for (const [name, value] of Object.entries(attributes)) if (name !== "id") this.#wanted.add(value);
      children.forEach(collect);
    };
    collect(configuration);
  }

  part(element: Element, around?: Collection["kind"]): Part {
    const worded =
      element.name === "primitive"
        ? this.#services(element)
        : element.name === "group" || (element.name === "clone" && element.children.filter(isResource).length === 1)
          ? [this.#collection(element)]
          : [];
    const found = worded.find((part) => this.#makes(part, element, RESOURCES, around));
    return found ?? this.raw(element, RESOURCES, this.#agents(element.attributes));
  }

  #makes(part: Part, element: Element, above: readonly string[], around?: Collection["kind"]): boolean {
    return sameElement(settledElement(elementOf(part, this.#agents, around), element, above), element);
  }

  /** Operations are said in words, else by their attributes, else as elements. */
  #services(primitive: Element): Service[] {
    const { id = "", description } = primitive.attributes;
    const agent = shortName(primitive.attributes);
    if (agent === undefined) return [];
    const kind = primitive.attributes["class"] === "stonith" ? "fence-device" : "resource";
    const known = this.#agents(primitive.attributes);
    const parameters = firstPairs(primitive, "instance_attributes");
    const options = this.#options(primitive);
    const said = [parameters.set, ...options.sets];
    const operations = childNamed(primitive, "operations");
    const rest = withoutComments(primitive.children).filter((child) => !said.includes(child) && child !== operations);
    const inPrimitive = [...RESOURCES, "primitive"];
    const more = rest.map((child) => this.raw(child, inPrimitive, known));
    const common: Omit<Service, "more"> = {
      kind,
      ...{ id, agent, parameters: parameterValues(parameters.pairs, known) },
      ...(description !== undefined && { description }),
      ...options.values,
    };
    const attributes = withoutComments(operations?.children ?? []).map((one) => operationValues(one, this.#wanted));
    const elements = operations === undefined ? [] : [this.raw(operations, inPrimitive)];
    return [
      { ...common, ...operationWords(operations, known), more },
      { ...common, operations: attributes, more },
      { ...common, more: [...more, ...elements] },
    ];
  }

  #options(owner: Element): {
    readonly values: { meta?: Values; utilization?: Values };
    readonly sets: readonly (Element | undefined)[];
  } {
    const meta = firstPairs(owner, "meta_attributes");
    const isKnown = Object.keys(meta.pairs).every((name) => Object.hasOwn(RESOURCE_META, name));
    const own = isKnown ? valuesOf(meta.pairs) : {};
    const utilization = firstPairs(owner, "utilization");
    const values = {
      ...(hasMembers(own) && { meta: own }),
      ...(hasMembers(utilization.pairs) && { utilization: valuesOf(utilization.pairs) }),
    };
    return { values, sets: [isKnown ? meta.set : undefined, utilization.set] };
  }

  #collection(element: Element): Collection {
    const { id = "", description } = element.attributes;
    const { values, sets } = this.#options(element);
    const { promotable, ...others } = values.meta ?? {};
    const kind = element.name === "group" ? "group" : promotable === true ? "promotable" : "clone";
    const meta = kind === "promotable" ? others : (values.meta ?? {});
    const rest = withoutComments(element.children).filter((child) => !isResource(child) && !sets.includes(child));
    return {
      ...{ kind, id },
      ...(description !== undefined && { description }),
      ...(hasMembers(meta) && { meta }),
      members: element.children.filter(isResource).map((child) => this.part(child, kind)),
      more: rest.map((child) => this.raw(child, [...RESOURCES, element.name])),
    };
  }

  /** As it stands there. Ids that nobody refers to are left out where that says the same. */
  raw(element: Element, above: readonly string[], agent: KnownAgent = { timeouts: {} }): RawElement {
    const short = this.#element(element, agent, (id) => this.#wanted.has(id));
    return this.#makes(short, element, above) ? short : this.#element(element, agent, () => true);
  }

  #element(element: Element, agent: KnownAgent, needs: (id: string) => boolean): RawElement {
    const { name: option = "", value = "" } = element.attributes;
    const isHidden = element.name === "nvpair" && isOpenSecret(agent, option, value);
    const attributes = Object.entries(element.attributes).flatMap(([name, text]): [string, Value][] => {
      if (name === "id" && !needs(text) && NAMELESS.has(element.name)) return [];
      return [[name, isHidden && name === "value" ? KEPT_SECRET : literalOf(text)]];
    });
    const children = withoutComments(element.children).map((child) =>
      isResource(child) ? this.part(child) : this.#element(child, agent, needs),
    );
    return { kind: "element", name: element.name, attributes: Object.fromEntries(attributes), children };
  }
}

/** Those that the file is to say: commands and the cluster itself look after the others. */
function withoutState(set: Element): Element {
  if (set.name !== "cluster_property_set" || !isPlain(set)) return set;
  const children = set.children.filter(({ attributes }) => !isState(set.name, attributes["name"]));
  return children.length === set.children.length ? set : { ...set, children };
}

/** A section of options: what has words, and the rest. */
function optionSection(
  section: Element | undefined,
  known: object,
): { readonly values: Values; readonly rest: readonly Element[] } {
  const sets = withoutComments(section?.children ?? [])
    .filter((set) => !isHold(set))
    .map(withoutState)
    .filter(({ children }) => children.length > 0);
  const first = firstPairs({ name: "", attributes: {}, children: sets }, sets[0]?.name ?? "");
  const isKnown = Object.keys(first.pairs).every((name) => Object.hasOwn(known, name));
  const rest = sets.filter((set) => !isKnown || set !== first.set);
  return { values: isKnown ? valuesOf(first.pairs) : {}, rest };
}

/** What people have set of nodes. Standby and maintenance are for a time, and safety state is the cluster's. */
function nodeWords(nodes: Element | undefined): NonNullable<ClusterDocument["nodes"]> {
  const entries = childrenNamed(nodes, "node").flatMap((node) => {
    const { standby, maintenance, ...all } = firstPairs(node, "instance_attributes").pairs;
    const attributes = Object.fromEntries(
      Object.entries(all).filter(([name]) => safetyKindOf("node", name) === undefined),
    );
    const { pairs } = firstPairs(node, "utilization");
    const said = {
      ...(hasMembers(attributes) && { attributes: valuesOf(attributes) }),
      ...(hasMembers(pairs) && { utilization: valuesOf(pairs) }),
    };
    return hasMembers(said) ? [[node.attributes["uname"] ?? "", said] as const] : [];
  });
  return Object.fromEntries(entries);
}

const WORDED = new Set(["crm_config", "nodes", "resources", "constraints", "rsc_defaults"]);

/** A cluster's configuration in the words of a file. */
export function describeConfiguration(cib: Element, agents: Agents): ClusterDocument {
  const configuration = childNamed(cib, "configuration") ?? { name: "configuration", attributes: {}, children: [] };
  const describer = new Describer(configuration, agents);
  const section = (name: string): Element | undefined => childNamed(configuration, name);
  const properties = optionSection(section("crm_config"), CLUSTER_PROPERTIES);
  const defaults = optionSection(section("rsc_defaults"), RESOURCE_META);
  const nodes = nodeWords(section("nodes"));
  const places = {
    ...cib,
    children: [{ ...configuration, children: configuration.children.filter(({ name }) => name !== "constraints") }],
  };
  const constraint = (element: Element): string | Part => {
    const above = ["configuration", "constraints"];
    const sentence = constraintText(element);
    try {
      const made = settledElement(sentenceElement(sentence, places), element, above);
      if (sameElement(made, element)) return sentence;
    } catch (error) {
      if (!(error instanceof FileFault)) throw error;
    }
    return describer.raw(element, above);
  };
  const left = [
    ...[{ name: "crm_config", attributes: {}, children: properties.rest }],
    ...[{ name: "rsc_defaults", attributes: {}, children: defaults.rest }],
    ...configuration.children.filter(({ name }) => !WORDED.has(name)),
  ];
  return {
    ...(hasMembers(properties.values) && { properties: properties.values }),
    ...(hasMembers(defaults.values) && { defaults: defaults.values }),
    ...(hasMembers(nodes) && { nodes }),
    resources: withoutComments(section("resources")?.children ?? []).map((element) => describer.part(element)),
    constraints: withoutComments(section("constraints")?.children ?? [])
      .filter((one) => !isMove(one))
      .map(constraint),
    more: withoutComments(left)
      .filter(({ children }) => children.length > 0)
      .map((element) => describer.raw(element, ["configuration"])),
  };
}
