// Exports a configuration as a `ClusterDocument` (document.ts), from which text.ts prints a TypeScript file. An element
// has a high-level form, such as `resource(...)`, and a raw form, `element(...)`, which mirrors the XML. Each
// high-level form is built again (build.ts) and compared with the original element. If they differ, the raw form is
// exported, so nothing is lost.

import {
  childNamed,
  childrenNamed,
  type Element,
  element as newElement,
  sameElement,
} from "../../kernel/cib/element.ts";
import { shortName } from "../agent-names.ts";
import { containerOptions } from "../cib/container-options.ts";
import { isComment } from "../cib/elements.ts";
import { isResource, writtenOperations } from "../cib/resources.ts";
import { constraintText } from "../constraint-text.ts";
import { adviceOf } from "../edits/advised-timeouts.ts";
import { ALERT_KINDS, FAILURES_ONLY, HEARTBEAT, PROBLEMS } from "../edits/alert-kinds.ts";
import { referencedIds } from "../records/agent-written.ts";
import { CLUSTER_PROPERTIES, RESOURCE_META } from "../validate/options.ts";
import { parseIntervalMs } from "../values/duration.ts";
import {
  type Agents,
  elementOf,
  type KnownAgent,
  parseConstraintElements,
  surroundingOf,
  underOperationDefaults,
} from "./build.ts";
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
import { hasKeptSecret, withKeptSecrets, withoutSecrets } from "./kept-secrets.ts";
import { reconcileElement } from "./reconcile.ts";
import { intentOf, isPlain } from "./state.ts";

type Value = string | number | boolean;
type Pairs = Readonly<Record<string, string>>;

const RESOURCES = ["configuration", "resources"];
const CONSTRAINTS = ["configuration", "constraints"];
const ALERTS = ["configuration", "alerts"];
/** The property set that takes precedence by its id. */
const BOOTSTRAP = "cib-bootstrap-options";

/** Converts numbers and booleans to unquoted literals where that is lossless. */
function literalOf(text: string): Value {
  if (text === "true" || text === "false") return text === "true";
  return /^-?\d{1,15}$/.test(text) && `${Number(text)}` === text ? Number(text) : text;
}

function withoutComments(children: readonly Element[]): Element[] {
  return children.filter((child) => !isComment(child));
}

/** An attribute set that is exported as an object. */
interface PlainSet {
  readonly set: Element | undefined;
  readonly pairs: Pairs;
}

const NO_SET: PlainSet = { set: undefined, pairs: {} };

const hasMembers = (values: object): boolean => Object.keys(values).length > 0;

/** Elements whose ids are omitted from the export. */
const NAMELESS = new Set([
  ...["nvpair", "instance_attributes", "meta_attributes", "utilization", "cluster_property_set", "op"],
  ...["rule", "expression", "date_expression", "rsc_expression", "op_expression", "duration", "date_spec"],
  "resource_set",
]);

/** Uses the agent's parameter types, so that the file compiles. */
function parameterValues(pairs: Pairs, agent: KnownAgent): Values {
  const entries = Object.entries(pairs).map(([name, text]): [string, Value] => {
    const type = agent.parameters?.find((one) => one.name === name)?.type;
    return [name, type === "integer" || type === "number" || type === "boolean" ? literalOf(text) : text];
  });
  return Object.fromEntries(entries);
}

function valuesOf(pairs: Pairs): Values {
  return Object.fromEntries(Object.entries(pairs).map(([name, text]) => [name, literalOf(text)]));
}

/** The monitor interval, and the timeouts that differ from the agent's advice. */
function operationOptions(
  primitive: Element,
  { timeouts, defaultTimeout }: KnownAgent,
): Pick<Service, "monitor" | "timeouts"> {
  const operations = writtenOperations(primitive);
  const all = operations.map(({ attributes }) => attributes);
  const monitors = all.filter(({ name, interval }) => name === "monitor" && parseIntervalMs(interval) > 0);
  const first = monitors.find(({ role }) => role === "Promoted") ?? monitors[0];
  const own = operations.flatMap((operation): [string, string][] => {
    const { name = "", timeout } = operation.attributes;
    const isAdvised = timeout === (timeouts[name] ?? (name === "monitor" ? "20s" : undefined));
    // An explicit timeout that equals the advice must still override a default.
    const isImplied =
      isAdvised && adviceOf(operation) !== undefined && defaultTimeout?.(primitive.attributes, operation) === undefined;
    return timeout === undefined || isImplied ? [] : [[name, timeout]];
  });
  const given = own.length === 0 ? {} : { timeouts: Object.fromEntries(own) };
  return { monitor: first?.["interval"] ?? false, ...given };
}

/** The attributes of an operation. The id is kept only if it is in `wanted`, the referenced ids. */
function operationValues({ attributes: { id = "", ...attributes } }: Element, wanted: ReadonlySet<string>): Values {
  return valuesOf(wanted.has(id) ? { id, ...attributes } : attributes);
}

class Exporter {
  readonly #agents: Agents;
  /** Referenced ids. High-level forms have no ids, so these elements are exported raw. */
  readonly #referenced: ReadonlySet<string>;

  constructor(configuration: Element, agents: Agents) {
    this.#agents = underOperationDefaults(agents, configuration.children);
    this.#referenced = referencedIds(configuration);
  }

  #referencedIn({ attributes: { id = "" }, children }: Element): string[] {
    return [
      ...(this.#referenced.has(id) ? [id] : []),
      ...withoutComments(children).flatMap((child) => this.#referencedIn(child)),
    ];
  }

  #isReferenced(element: Element): boolean {
    return this.#referencedIn(element).length > 0;
  }

  /** The first set of this name, if an object can represent it and `known` has all its keys. */
  #firstPairs(owner: Element | undefined, name: string, known?: object): PlainSet {
    const set = childNamed(owner, name);
    if (set === undefined || !isPlain(set) || this.#isReferenced(set)) return NO_SET;
    const pairs: Record<string, string> = {};
    for (const { attributes } of childrenNamed(set, "nvpair")) {
      const { name, value, "id-ref": other } = attributes;
      if (name === undefined || value === undefined || other !== undefined) return NO_SET;
      if (Object.hasOwn(pairs, name) || (known !== undefined && !Object.hasOwn(known, name))) return NO_SET;
      pairs[name] = value;
    }
    return { set, pairs };
  }

  /** Exports a resource in its best form that loses nothing. `around`: the kind of the enclosing group or clone. */
  part(element: Element, around?: Collection["kind"]): Part {
    const found = this.#forms(element).find((part) => this.#roundTrips(part, element, RESOURCES, around));
    return found ?? this.raw(element, RESOURCES);
  }

  /** Candidate forms of a resource, best first. */
  #forms(element: Element): Part[] {
    const { name, children } = element;
    if (name === "primitive") return this.#services(element);
    if (name === "bundle") return childNamed(element, "podman") === undefined ? [] : [this.#bundle(element)];
    const isCollection = name === "group" || (name === "clone" && children.filter(isResource).length === 1);
    return isCollection ? [this.#collection(element)] : [];
  }

  /** Whether building `part` again gives `element`, with its referenced ids and its secrets. */
  #roundTrips(part: Part, element: Element, above: readonly string[], around?: Collection["kind"]): boolean {
    const rebuilt = elementOf(part, this.#agents, around);
    const keepsIds = this.#referencedIn(rebuilt).length === this.#referencedIn(element).length;
    const keepsSecrets = withKeptSecrets(rebuilt, element).lost.length === 0;
    return keepsIds && keepsSecrets && sameElement(reconcileElement(rebuilt, element, above), element);
  }

  /** Candidate forms, best first: operations as options, as attributes, as raw elements. */
  #services(primitive: Element): Service[] {
    const { id = "", description } = primitive.attributes;
    const agent = shortName(primitive.attributes);
    if (agent === undefined) return [];

    const kind = primitive.attributes["class"] === "stonith" ? "fence-device" : "resource";
    const known = this.#agents(primitive.attributes);
    const parameters = this.#firstPairs(primitive, "instance_attributes");
    const options = this.#options(primitive);
    const given = [parameters.set, ...options.sets];
    const operations = childNamed(primitive, "operations");
    const rest = withoutComments(primitive.children).filter((child) => !given.includes(child) && child !== operations);
    const inPrimitive = [...RESOURCES, "primitive"];
    const more = rest.map((child) => this.raw(child, inPrimitive));

    const common: Omit<Service, "more"> = {
      kind,
      id,
      agent,
      parameters: parameterValues(parameters.pairs, known),
      ...(description !== undefined && { description }),
      ...options.values,
    };

    const attributes = withoutComments(operations?.children ?? []).map((one) => operationValues(one, this.#referenced));
    const elements = operations === undefined ? [] : [this.raw(operations, inPrimitive)];
    return [
      { ...common, ...operationOptions(primitive, known), more },
      { ...common, operations: attributes, more },
      { ...common, more: [...more, ...elements] },
    ];
  }

  #options(owner: Element): {
    readonly values: { meta?: Values; utilization?: Values };
    readonly sets: readonly (Element | undefined)[];
  } {
    const meta = this.#firstPairs(owner, "meta_attributes", RESOURCE_META);
    const own = valuesOf(meta.pairs);
    const utilization = this.#firstPairs(owner, "utilization");
    const values = {
      ...(hasMembers(own) && { meta: own }),
      ...(hasMembers(utilization.pairs) && { utilization: valuesOf(utilization.pairs) }),
    };
    return { values, sets: [meta.set, utilization.set] };
  }

  #collection(element: Element): Collection {
    const { id = "", description } = element.attributes;
    const { values, sets } = this.#options(element);
    const { promotable, ...others } = values.meta ?? {};
    const kind = element.name === "group" ? "group" : promotable === true ? "promotable" : "clone";
    const meta = kind === "promotable" ? others : (values.meta ?? {});
    const rest = withoutComments(element.children).filter((child) => !isResource(child) && !sets.includes(child));
    return {
      kind,
      id,
      ...(description !== undefined && { description }),
      ...(hasMembers(meta) && { meta }),
      members: element.children.filter(isResource).map((child) => this.part(child, kind)),
      more: rest.map((child) => this.raw(child, [...RESOURCES, element.name])),
    };
  }

  #bundle(element: Element): Bundle {
    const { id = "", description } = element.attributes;
    const meta = this.#firstPairs(element, "meta_attributes", RESOURCE_META);
    const given = [meta.set, ...["podman", "network", "storage"].map((name) => childNamed(element, name))];
    const rest = withoutComments(element.children).filter((child) => !isResource(child) && !given.includes(child));
    const around = surroundingOf(element.name, element.children);
    return {
      kind: "bundle",
      id,
      ...(description !== undefined && { description }),
      ...containerOptions(element),
      meta: valuesOf(meta.pairs),
      members: element.children.filter(isResource).map((child) => this.part(child, around)),
      more: rest.map((child) => this.raw(child, [...RESOURCES, element.name])),
    };
  }

  alert(element: Element): Part {
    const { id = "", path = "", description } = element.attributes;
    const parameters = this.#firstPairs(element, "instance_attributes");
    const meta = this.#firstPairs(element, "meta_attributes");
    const { [HEARTBEAT]: heartbeat, ...pairs } = meta.pairs;
    const flags = [FAILURES_ONLY, PROBLEMS].filter((name) => pairs[name] === "true");

    const selected = childNamed(element, "select");
    const about = (selected?.children ?? []).flatMap(({ name }) =>
      ALERT_KINDS.filter((kind) => name === `select_${kind}`),
    );
    const isSimple = selected?.children.every(({ children }) => children.length === 0) === true && about.length > 0;

    const recipients = childrenNamed(element, "recipient");
    const isAddress = (one: Element): boolean =>
      one.children.length === 0 && one.attributes["description"] === undefined && !this.#isReferenced(one);
    const addresses = recipients.every(isAddress) && recipients.filter(hasKeptSecret).length <= 1 ? recipients : [];

    const given = [parameters.set, meta.set, isSimple ? selected : undefined, ...addresses];
    const rest = withoutComments(element.children).filter((child) => !given.includes(child));
    const part: Alert = {
      kind: "alert",
      id,
      path: path.replace(/^systole:/, ""),
      ...(description !== undefined && { description }),
      to: addresses.map(({ attributes }) => attributes["value"] ?? ""),
      about: isSimple ? about : [],
      failuresOnly: flags.includes(FAILURES_ONLY),
      ...(flags.includes(PROBLEMS) && { problems: true }),
      ...(heartbeat !== undefined && { heartbeat }),
      parameters: parameterValues(parameters.pairs, { timeouts: {} }),
      meta: valuesOf(Object.fromEntries(Object.entries(pairs).filter(([name]) => !flags.includes(name)))),
      more: rest.map((child) => this.raw(child, [...ALERTS, "alert"])),
    };
    return this.#roundTrips(part, element, ALERTS) ? part : this.raw(element, ALERTS);
  }

  /** Exports a constraint as text if parsing that text after the earlier constraints reproduces it. */
  constraints(configuration: Element): (string | Part)[] {
    const others = configuration.children.filter(({ name }) => name !== "constraints");
    const all = withoutComments(childNamed(configuration, "constraints")?.children ?? []);
    const earlier: Element[] = [];
    const sections = [...others, newElement("constraints", {}, earlier)];
    const cib = newElement("cib", {}, [newElement("configuration", {}, sections)]);
    const given = (constraint: Element): string | Part => {
      const sentence = constraintText(constraint);
      try {
        const rebuilt = parseConstraintElements(sentence, cib).map((one) =>
          reconcileElement(one, constraint, CONSTRAINTS),
        );
        if (rebuilt.every((one) => sameElement(one, constraint)) && !this.#isReferenced(constraint)) return sentence;
      } catch (error) {
        if (!(error instanceof ConfigFileError)) throw error;
      }
      return this.raw(constraint, CONSTRAINTS);
    };
    return all.map((constraint) => {
      const part = given(constraint);
      earlier.push(constraint);
      return part;
    });
  }

  /** Splits an options section into plain values and the remainder. */
  options(section: Element, known: object): { readonly values: Values; readonly rest: Element } {
    const sets = withoutComments(section.children);
    const [first] = sets;
    // Plain values become the set BOOTSTRAP, which must not gain precedence over another set.
    const mayLead = section.name !== "crm_config" || sets.length === 1 || first?.attributes["id"] === BOOTSTRAP;
    const { set, pairs } =
      first !== undefined && mayLead && !hasKeptSecret(first) ? this.#firstPairs(section, first.name, known) : NO_SET;
    const typed = hasMembers(pairs) ? set : undefined;
    return { values: valuesOf(pairs), rest: { ...section, children: sets.filter((one) => one !== typed) } };
  }

  /**
   * Exports an element as it is written. Omits unreferenced ids where that is lossless. Secrets keep their ids, by
   * which they are restored.
   */
  raw(element: Element, above: readonly string[]): RawElement {
    const short = this.#element(element, (id) => this.#referenced.has(id) || id === BOOTSTRAP);
    return this.#roundTrips(short, element, above) ? short : this.#element(element, () => true);
  }

  #element(element: Element, needs: (id: string) => boolean): RawElement {
    const attributes = Object.entries(element.attributes).flatMap(([name, text]): [string, Value][] => {
      if (name === "id" && !needs(text) && NAMELESS.has(element.name) && !hasKeptSecret(element)) return [];
      return [[name, literalOf(text)]];
    });
    const children = withoutComments(element.children).map((child) =>
      isResource(child) ? this.part(child, surroundingOf(element.name, element.children)) : this.#element(child, needs),
    );
    return { kind: "element", name: element.name, attributes: Object.fromEntries(attributes), children };
  }
}

/**
 * The values of a node's first set without a rule, score or id-ref. Its other sets stay in the cluster, like the node
 * itself.
 */
function nodeValues(node: Element, name: string): Values {
  const values = new Map<string, string | undefined>();
  for (const { attributes } of childrenNamed(childrenNamed(node, name).find(isPlain), "nvpair")) {
    const { name = "", value, "id-ref": other } = attributes;
    if (!values.has(name)) values.set(name, other === undefined ? value : undefined);
  }
  return Object.fromEntries(
    [...values].flatMap(([name, text]) => (text === undefined ? [] : [[name, literalOf(text)]])),
  );
}

function nodeOptions(nodes: Element): NonNullable<ClusterDocument["nodes"]> {
  const entries = childrenNamed(nodes, "node").flatMap((node) => {
    const attributes = nodeValues(node, "instance_attributes");
    const utilization = nodeValues(node, "utilization");
    const given = { ...(hasMembers(attributes) && { attributes }), ...(hasMembers(utilization) && { utilization }) };
    return hasMembers(given) ? [[node.attributes["uname"] ?? "", given] as const] : [];
  });
  return Object.fromEntries(entries);
}

const TYPED_SECTIONS = new Set(["crm_config", "nodes", "resources", "constraints", "rsc_defaults", "alerts"]);

export function describeConfiguration(
  cib: Element,
  agents: Agents,
  secretNames: ReadonlySet<string> = new Set(),
): ClusterDocument {
  const intent = intentOf(childNamed(cib, "configuration") ?? newElement("configuration"));
  const { configuration } = withoutSecrets(intent, agents, secretNames);
  const exporter = new Exporter(configuration, agents);
  const section = (name: string): Element => childNamed(configuration, name) ?? newElement(name);

  const properties = exporter.options(section("crm_config"), CLUSTER_PROPERTIES);
  const defaults = exporter.options(section("rsc_defaults"), RESOURCE_META);
  const nodes = nodeOptions(section("nodes"));
  const alerts = withoutComments(section("alerts").children).map((element) => exporter.alert(element));
  const left = [
    properties.rest,
    defaults.rest,
    ...configuration.children.filter(({ name }) => !TYPED_SECTIONS.has(name)),
  ];

  return {
    ...(hasMembers(properties.values) && { properties: properties.values }),
    ...(hasMembers(defaults.values) && { defaults: defaults.values }),
    ...(hasMembers(nodes) && { nodes }),
    resources: withoutComments(section("resources").children).map((element) => exporter.part(element)),
    constraints: exporter.constraints(configuration),
    ...(alerts.length > 0 && { alerts }),
    more: withoutComments(left)
      .filter(({ children }) => children.length > 0)
      .map((element) => exporter.raw(element, ["configuration"])),
  };
}
