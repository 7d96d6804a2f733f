// Reconciles a configuration from a file with the running one, changing as little as possible. Generated ids,
// insignificant order and comments are kept, as are nodes, runtime state (state.ts) and some settings that the file
// does not mention (unmentioned.ts). Throughout, `wanted` is an element of the file, and `running` its counterpart in
// the cluster.

import { childrenNamed, type Element, withAttributes, withChildren } from "../../kernel/cib/element.ts";
import { groupBy } from "../../kernel/objects.ts";
import { isComment } from "../cib/elements.ts";
import { agentOf } from "../cib/resources.ts";
import { filterChildren } from "../cib/sections.ts";
import { constraintText, isConstraint } from "../constraint-text.ts";
import { adviceOf } from "../edits/advised-timeouts.ts";
import { idMaker, resourcePlaces } from "../edits/plan.ts";
import { parseIntervalMs } from "../values/duration.ts";
import { type Applicable, applicable, isMove, isPlain, isWritable, OPTION_SETS, stateOf } from "./state.ts";
import { isKeptUnmentioned } from "./unmentioned.ts";

/** Prefix of generated ids. A valid user id cannot start with it. */
const GENERATED = "\u0001";

/** Marks an id as generated, and therefore replaceable. */
export function generatedId(wanted: string): string {
  return `${GENERATED}${wanted.replaceAll(GENERATED, "")}`;
}

export const isGeneratedId = (id: string | undefined): boolean => id === undefined || id.startsWith(GENERATED);

/** Elements whose child order is insignificant. */
const UNORDERED = new Set([...OPTION_SETS, "operations", "configuration", "crm_config", "constraints", "nodes"]);

/** An empty section, or one of empty sets. */
function isEmpty(element: Element, isSection: boolean): boolean {
  if (isComment(element)) return true;
  const canBeEmpty = isSection || OPTION_SETS.has(element.name) || element.name === "operations";
  return canBeEmpty && isPlain(element) && element.children.every((child) => isEmpty(child, false));
}

/** The attributes of an ordering, with defaults filled in. */
function normalizeOrder({ first, then, ...others }: Element["attributes"]): Element["attributes"] {
  const { "first-action": action = "start", "then-action": next = action, kind = "Mandatory", ...rest } = others;
  const { symmetrical = "true", ...more } = rest;
  return { ...more, first: `${first}`, last: `${then}`, action, next, kind, symmetrical };
}

/** The attributes of a rule, with defaults filled in. The score of a nested rule has no effect. */
function normalizeRule({ attributes, children }: Element, isNested: boolean): string {
  const { role, score, "score-attribute": attribute, "boolean-op": operator = "and", "id-ref": other } = attributes;
  const effect = isNested ? [] : [role?.replace("Master", "Promoted"), score, attribute];
  return JSON.stringify([other, children.length > 1 ? operator : "", effect]);
}

/**
 * The attributes of a reconciled operation. It keeps its running id, unless its timeout changes and the id would then
 * wrongly say whether the timeout is the agent's advice (edits/advised-timeouts.ts).
 */
function operationAttributes(wanted: Element, running: Element): Readonly<Record<string, string>> {
  const { id, timeout } = running.attributes;
  const advice = adviceOf(wanted);
  // Keep a running timeout that equals the advice but is not marked as advised. Earlier releases wrote such timeouts in
  // spite of a default, and left them out of the export. Applying their files must not shorten a stop.
  const isEarlier = advice !== undefined && timeout === advice && adviceOf(running) === undefined;
  const next = withAttributes(wanted, { id: id ?? wanted.attributes["id"], ...(isEarlier && { timeout }) });
  return next.attributes["timeout"] === timeout || adviceOf(next) === advice ? next.attributes : wanted.attributes;
}

/**
 * Keys for matching an element without a user id: an exact key, then a looser one. The looser key leaves out what an
 * edit is likely to change: the interval of an operation, the address of a recipient, and the score and content of a
 * constraint.
 */
function matchKeys(element: Element): readonly [string, string] {
  const { name, attributes, children } = element;
  const twice = (mark: string): readonly [string, string] => [mark, mark];
  if (name === "nvpair") return twice(attributes["name"] ?? "");
  if (name === "node") return twice(attributes["uname"] ?? "");
  if (name === "op") {
    const { name: operation = "", interval, role = "" } = attributes;
    return [`${operation} ${parseIntervalMs(interval)} ${role}`, `${operation} ${role}`];
  }
  if (name === "recipient") return [attributes["value"] ?? "", ""];
  if (OPTION_SETS.has(name)) return twice(isPlain(element) ? "plain" : "");
  if (!isConstraint(element)) return twice("");
  const hasMore = children.some((child) => !isComment(child));
  const { id, ...given } = name === "rsc_order" ? normalizeOrder(attributes) : attributes;
  const keyOf = ({ score, ...others }: Readonly<Record<string, string>>, weight: string): string =>
    JSON.stringify([Object.entries(others).sort(), hasMore, weight]);
  return [keyOf(given, hasMore ? constraintText(element) : (given["score"] ?? "")), keyOf(given, "")];
}

/** A child of the new configuration and its running counterpart. */
interface Pair {
  readonly wanted: Element;
  readonly running: Element | undefined;
}

/** Orders the children. `kept`: the remainders of running children that the file omits. */
function arranged(
  parent: string,
  reconciled: readonly (readonly [Element, Element | undefined])[],
  kept: ReadonlyMap<Element, Element>,
  before: readonly Element[],
): Element[] {
  const places = new Map(before.map((child, place) => [child, place]));
  const placeOf = (running: Element | undefined): number =>
    (running && places.get(running)) ?? Number.POSITIVE_INFINITY;
  const all = [...reconciled, ...[...kept].map(([running, child]) => [child, running] as const)];
  if (UNORDERED.has(parent))
    return all.sort((a, b) => Math.sign(placeOf(a[1]) - placeOf(b[1]) || 0)).map(([child]) => child);
  if (parent === "resources") return all.map(([child]) => child);
  // Order sets the precedence among elements of one name, but is insignificant between names.
  const waiting = [...reconciled.map(([child]) => child)];
  const next = (name: string): Element[] => {
    const at = waiting.findIndex((child) => child.name === name);
    return at < 0 ? [] : waiting.splice(at, 1);
  };
  return [...before.flatMap((child) => kept.get(child) ?? next(child.name)), ...waiting];
}

/** Reinserts each comment before the element that it preceded. */
function withComments(
  children: readonly Element[],
  successors: ReadonlyMap<Element | undefined, Element>,
  before: readonly Element[],
): Element[] {
  if (!before.some(isComment)) return [...children];
  const over = new Map<Element | undefined, Element[]>();
  let waiting: Element[] = [];
  for (const child of before) {
    if (isComment(child)) waiting.push(child);
    else if (successors.has(child)) {
      over.set(successors.get(child), waiting);
      waiting = [];
    }
  }
  return [...children.flatMap((child) => [...(over.get(child) ?? []), child]), ...waiting];
}

class Reconciler {
  /**
   * Everything in the running <resources>, by element name and id. A resource is matched anywhere, because it can move
   * between groups.
   */
  readonly #resources = new Map<string, Element>();

  /** The running elements that are runtime state (state.ts). */
  readonly #state: ReadonlySet<Element>;

  constructor(running: Element, state: ReadonlySet<Element>) {
    this.#state = state;
    const collect = (element: Element): void => {
      for (const child of element.children) {
        const { id } = child.attributes;
        if (id !== undefined) this.#resources.set(`${child.name} ${id}`, child);
        if (child.name !== "primitive") collect(child);
      }
    };
    for (const section of childrenNamed(running, "resources")) collect(section);
  }

  reconcile({ wanted, running }: Pair, above: readonly string[], isOfNewAgent = false): Element {
    const hasNewAgent =
      isOfNewAgent || (running !== undefined && agentOf({ config: wanted }) !== agentOf({ config: running }));
    const attributes = this.#attributes({ wanted, running }, above.at(-1));
    const before = running?.children ?? [];
    const names = [...above, wanted.name];
    const pairs = this.#pairs(wanted.children, before);
    const found = new Set(pairs.map((pair) => pair.running));
    const reconciled = pairs.map((pair) => [this.reconcile(pair, names, hasNewAgent), pair.running] as const);
    const left = before.filter((child) => !found.has(child) && !isComment(child));
    const kept = new Map(
      left.flatMap((child) => {
        const rest = this.#remainder(child, names, hasNewAgent);
        return rest === undefined ? [] : [[child, rest] as const];
      }),
    );
    const successors = new Map([...reconciled.map(([child, from]) => [from, child] as const), ...kept]);
    const children = withComments(arranged(wanted.name, reconciled, kept, before), successors, before);
    return { name: wanted.name, attributes, children };
  }

  /**
   * The part to keep of a running element that the file omits, if any. Nodes, runtime state and empty containers stay
   * whole. An attribute set stays with those of its pairs that stay (unmentioned.ts). Everything else is deleted.
   * `above`: the names of its ancestors.
   */
  #remainder(child: Element, above: readonly string[], hasNewAgent: boolean): Element | undefined {
    if (above.includes("nodes") || this.#state.has(child) || isEmpty(child, above.length === 1)) return child;
    if (child.name === "nvpair") return isKeptUnmentioned(child, above, hasNewAgent) ? child : undefined;
    if (!OPTION_SETS.has(child.name) || !isWritable(child)) return undefined;
    const children = child.children.filter(
      (pair) => this.#remainder(pair, [...above, child.name], hasNewAgent) !== undefined,
    );
    return children.some(({ name }) => name === "nvpair") ? { ...child, children } : undefined;
  }

  /**
   * The attributes of a reconciled element: those of the file, with the running id in place of a generated one. A node
   * keeps the attributes that the file omits. An ordering or rule that means the same as its counterpart keeps its
   * running spelling, so that no change is reported.
   */
  #attributes({ wanted, running }: Pair, parent: string | undefined): Readonly<Record<string, string>> {
    const { id, ...given } = wanted.attributes;
    const was = running?.attributes ?? {};
    if (wanted.name === "node") return { ...was, ...wanted.attributes };
    // Attributes of a namespace belong to XML, not to the configuration.
    const foreign = Object.fromEntries(Object.entries(was).filter(([name]) => /:|^xmlns$/.test(name)));
    if (running !== undefined && isGeneratedId(id)) {
      if (wanted.name === "op") return { ...operationAttributes(wanted, running), ...foreign };
      if (wanted.name === "rsc_order" && matchKeys(wanted)[0] === matchKeys(running)[0]) return was;
      const keyOf = (rule: Element): string => normalizeRule({ ...rule, children: wanted.children }, parent === "rule");
      if (wanted.name === "rule" && keyOf(wanted) === keyOf(running)) return was;
    }
    const own = isGeneratedId(id) ? (was["id"] ?? id) : id;
    return { ...(own !== undefined && { id: own }), ...given, ...foreign };
  }

  /** Matches each child with its running counterpart, by user id first. */
  #pairs(wanted: readonly Element[], running: readonly Element[]): Pair[] {
    const free = new Set(running);
    const found = new Map<Element, Element>();
    const take = (child: Element, old: Element | undefined): void => {
      if (old === undefined) return;
      found.set(child, old);
      free.delete(old);
    };

    // A reference, such as <resource_ref>, may occur twice with one id.
    const byId = groupBy(running, (child) => `${child.name} ${child.attributes["id"]}`);
    for (const child of wanted) {
      const key = `${child.name} ${child.attributes["id"]}`;
      if (!isGeneratedId(child.attributes["id"])) take(child, byId.get(key)?.shift() ?? this.#resources.get(key));
    }

    // Match the children with generated ids: in pass 0 by the exact key of `matchKeys`, in pass 1 by the looser key.
    for (const pass of [0, 1] as const) {
      const candidates = [...free].filter((old) => old.name === "nvpair" || !this.#state.has(old));
      const open = groupBy(candidates, (old) => `${old.name} ${matchKeys(old)[pass]}`);
      for (const child of wanted) {
        if (found.has(child) || !isGeneratedId(child.attributes["id"])) continue;
        const fitting = open.get(`${child.name} ${matchKeys(child)[pass]}`);
        take(child, fitting?.shift());
      }
    }

    for (const child of wanted) {
      if (!found.has(child) && isGeneratedId(child.attributes["id"])) take(child, reusableSet(child, free));
    }

    return wanted.map((child) => ({ wanted: child, running: found.get(child) }));
  }
}

/** Finds a set that holds only state and can take these options too. Systole's internal sets do not qualify. */
function reusableSet(set: Element, free: Iterable<Element>): Element | undefined {
  if (!OPTION_SETS.has(set.name) || !isPlain(set)) return undefined;
  const canTakeOptions = (old: Element): boolean =>
    old.name === set.name &&
    isPlain(old) &&
    !(old.name === "cluster_property_set" && old.attributes["id"]?.startsWith("systole-"));
  return [...free].find(canTakeOptions);
}

/** Replaces each generated id with a real id that is unique in the configuration. */
function assignIds(configuration: Element): Element {
  const chosen = (element: Element): Element => ({
    ...element,
    attributes: isGeneratedId(element.attributes["id"]) ? {} : element.attributes,
    children: element.children.map(chosen),
  });
  const fresh = idMaker({ name: "cib", attributes: {}, children: [chosen(configuration)] });
  const name = (element: Element): Element => {
    const { id } = element.attributes;
    const attributes = id?.startsWith(GENERATED)
      ? { ...element.attributes, id: fresh(id.slice(1)) }
      : element.attributes;
    return { name: element.name, attributes, children: element.children.map(name) };
  };
  return name(configuration);
}

/** Reconciles a single element. `above`: the names of its ancestors, from <configuration> down. */
export function reconcileElement(wanted: Element, running: Element, above: readonly string[]): Element {
  return new Reconciler(running, new Set()).reconcile({ wanted, running }, above);
}

/** Drops the constraints of `resource move` whose resource the file deletes. */
function withoutOrphanedMoves(configuration: Element, running: Element): Element {
  const has = (one: Element, id = ""): boolean =>
    resourcePlaces({ name: "cib", attributes: {}, children: [one] }).has(id);
  const isOrphanedMove = (child: Element): boolean =>
    isMove(child) && has(running, child.attributes["rsc"]) && !has(configuration, child.attributes["rsc"]);
  const sections = configuration.children.map((section) => filterChildren(section, (child) => !isOrphanedMove(child)));
  return withChildren(configuration, sections);
}

/** The new configuration, and the file's values that were ignored because agents own them. */
export function reconcile(file: Element, running: Element): Applicable {
  const { configuration: wanted, ignored } = applicable(file, running);
  const reconciler = new Reconciler(running, stateOf(running));
  const configuration = assignIds(withoutOrphanedMoves(reconciler.reconcile({ wanted, running }, []), running));
  return { configuration, ignored };
}
