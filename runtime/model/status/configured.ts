// What a status needs of the configured resources, and the histories read by it. People and monitoring systems ask again and again, and of
// thousands of resources few have changed in between: so this is remembered with each resource, and with each history.

import { childNamed, childrenNamed, type Element, sameElements } from "../../kernel/cib/element.ts";
import { parseIntervalMs } from "../duration.ts";
import { eachInSteps, type Steps } from "../steps.ts";
import { type HistoryContext, type ResourceOnNode, readHistory } from "./history.ts";
import { plainId } from "./instances.ts";
import { MetaReader } from "./options.ts";
import { isPromotable, isResource, stoppedStatus } from "./resources.ts";
import type { ResourceStatus } from "./schema.ts";

/** The agent of a connection to a remote node. */
export const REMOTE_AGENT = "ocf:pacemaker:remote";

/** What is read of a primitive. */
interface Primitive extends Pick<HistoryContext, "promotable" | "failureTimeoutMs"> {
  readonly element: Element;
  readonly agent: string;
  /** The node that lives inside of it. */
  readonly guest: string | undefined;
  readonly migrationThreshold: string | undefined;
}

/** What is read of a child of <resources>. */
interface Whole {
  /** All that it depends on besides itself. */
  readonly inherited: readonly Element[];
  readonly stopped: ResourceStatus;
  readonly primitives: readonly Primitive[];
}

/** A history, with what it was read by. */
interface Reading {
  readonly history: ResourceOnNode;
  readonly promotable: boolean;
}

/** A node that is reached through a resource: the resource, and whether the node lives inside another (a guest). */
export interface Connection {
  readonly resource: string;
  readonly guest: boolean;
}

const known = new WeakMap<Element, Configured>();
const wholes = new WeakMap<Element, Whole>();
/** Of histories without failures: what a failure means depends on the time, and on fencing. */
const readings = new WeakMap<Element, Reading | "stopped">();

function primitivesIn(element: Element, parents: readonly Element[], meta: MetaReader): Primitive[] {
  if (element.name !== "primitive")
    return element.children.filter(isResource).flatMap((child) => primitivesIn(child, [...parents, element], meta));
  const primitive = {
    element,
    agent: meta.agent(element),
    guest: meta.own(element, "remote-node"),
    promotable: parents.some((parent) => isPromotable(parent, meta)),
    failureTimeoutMs: parseIntervalMs(meta.meta(element, parents, "failure-timeout")),
    migrationThreshold: meta.meta(element, parents, "migration-threshold"),
  };
  return [primitive];
}

function wholeOf(element: Element, inherited: readonly Element[], meta: MetaReader): Whole {
  const before = wholes.get(element);
  if (before !== undefined && sameElements(before.inherited, inherited)) return before;
  const whole = { inherited, stopped: stoppedStatus(element, [], meta), primitives: primitivesIn(element, [], meta) };
  wholes.set(element, whole);
  return whole;
}

/** The resources of one configuration. */
export class Configured {
  readonly primitives = new Map<string, Primitive>();
  /** Remote nodes and guest nodes (VMs), by name. */
  readonly connections = new Map<string, Connection>();
  /** As it is while nothing runs. */
  readonly tree: ResourceStatus[] = [];
  /** How many fence devices there are. */
  devices = 0;
  readonly #defaults: readonly Element[];

  private constructor(defaults: readonly Element[]) {
    this.#defaults = defaults;
  }

  static *of(cib: Element): Steps<Configured> {
    const configuration = childNamed(cib, "configuration");
    const resources = childNamed(configuration, "resources");
    const defaults = childrenNamed(configuration, "rsc_defaults");
    const before = resources && known.get(resources);
    if (before !== undefined && sameElements(before.#defaults, defaults)) return before;
    const configured = new Configured(defaults);
    if (resources === undefined) return configured;
    const inherited = [...defaults, ...childrenNamed(resources, "template")];
    const meta = new MetaReader(cib);
    yield* eachInSteps(resources.children, (element) => {
      if (isResource(element)) configured.#add(wholeOf(element, inherited, meta));
    });
    known.set(resources, configured);
    return configured;
  }

  #add({ stopped, primitives }: Whole): void {
    this.tree.push(stopped);
    for (const primitive of primitives) {
      const { element, agent, guest } = primitive;
      const { id = "" } = element.attributes;
      this.primitives.set(id, primitive);
      if (agent.startsWith("stonith:")) this.devices += 1;
      if (guest !== undefined) this.connections.set(guest, { resource: id, guest: true });
      else if (agent === REMOTE_AGENT) this.connections.set(id, { resource: id, guest: false });
    }
  }

  /** Reads one <lrm_resource>. Undefined when it only says that the resource is stopped there, as most do. */
  history(
    element: Element,
    node: string,
    { epochMs, fencing }: Pick<HistoryContext, "epochMs" | "fencing">,
  ): ResourceOnNode | undefined {
    const before = readings.get(element);
    if (before === "stopped") return undefined;
    const base = before?.history.base ?? plainId(element.attributes["id"] ?? "");
    const { promotable = false, failureTimeoutMs = 0 } = this.primitives.get(base) ?? {};
    if (before?.history.node === node && before.promotable === promotable) return before.history;
    const history = readHistory(element, node, { epochMs, fencing, promotable, failureTimeoutMs });
    if (history.hasFailures) return history;
    const { role, pending } = history.activity;
    const isStopped = role === "Stopped" && pending === undefined && history.agent !== REMOTE_AGENT;
    readings.set(element, isStopped ? "stopped" : { history, promotable });
    return isStopped ? undefined : history;
  }
}
