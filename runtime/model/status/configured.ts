// What a status needs of the configured resources, and the histories read by it. People and monitoring systems ask again and again, and of
// thousands of resources few have changed in between: so this is remembered with the resources, and with each history.

import { childNamed, type Element, withChildren } from "../../kernel/cib/element.ts";
import { parseIntervalMs } from "../duration.ts";
import { type HistoryContext, type ResourceOnNode, readHistory } from "./history.ts";
import { plainId } from "./instances.ts";
import { isFencingEnabled, MetaReader, propertiesOf } from "./options.ts";
import { isPromotable, stoppedTree } from "./resources.ts";
import type { ResourceStatus } from "./schema.ts";

/** The agent of a connection to a remote node. */
export const REMOTE_AGENT = "ocf:pacemaker:remote";

/** A primitive with what it stands in. */
interface Primitive {
  readonly element: Element;
  readonly parents: readonly Element[];
}

/** A node that is reached through a resource: the resource, and whether the node lives inside another (a guest). */
export interface Connection {
  readonly resource: string;
  readonly guest: boolean;
}

const known = new WeakMap<Element, Configured>();

function defaultsOf(cib: Element): Element | undefined {
  return childNamed(childNamed(cib, "configuration"), "rsc_defaults");
}

/** The resources of one configuration. */
export class Configured {
  readonly meta: MetaReader;
  readonly primitives = new Map<string, Primitive>();
  /** Remote nodes and guest nodes (VMs), by name. */
  readonly connections = new Map<string, Connection>();
  /** As it is while nothing runs. */
  readonly tree: readonly ResourceStatus[];
  /** How many fence devices there are. */
  devices = 0;
  readonly #histories = new WeakMap<Element, ResourceOnNode>();
  /** All that it depends on besides the resources. */
  readonly #defaults: Element | undefined;
  readonly #fencing: boolean;

  private constructor(cib: Element) {
    this.#defaults = defaultsOf(cib);
    this.#fencing = isFencingEnabled(propertiesOf(cib));
    this.meta = new MetaReader(cib);
    this.tree = stoppedTree(this.meta);
    this.#collect(childNamed(childNamed(cib, "configuration"), "resources"), []);
  }

  static of(cib: Element): Configured {
    const configuration = childNamed(cib, "configuration") ?? cib;
    const resources = childNamed(configuration, "resources") ?? configuration;
    const before = known.get(resources);
    if (
      before !== undefined &&
      before.#defaults === defaultsOf(cib) &&
      before.#fencing === isFencingEnabled(propertiesOf(cib))
    )
      return before;
    // Without the status, which would be kept as long as the resources.
    const configured = new Configured(withChildren(cib, [configuration]));
    known.set(resources, configured);
    return configured;
  }

  #collect(parent: Element | undefined, parents: readonly Element[]): void {
    for (const element of parent?.children ?? []) {
      if (["group", "clone", "master", "bundle"].includes(element.name)) this.#collect(element, [...parents, element]);
      if (element.name !== "primitive") continue;
      const { id = "" } = element.attributes;
      const agent = this.meta.agent(element);
      const guest = this.meta.own(element, "remote-node");
      this.primitives.set(id, { element, parents });
      if (agent.startsWith("stonith:")) this.devices += 1;
      if (guest !== undefined) this.connections.set(guest, { resource: id, guest: true });
      else if (agent === REMOTE_AGENT) this.connections.set(id, { resource: id, guest: false });
    }
  }

  /** An option of a primitive, or of an instance of it. */
  option(id: string, name: string): string | undefined {
    const primitive = this.primitives.get(plainId(id));
    return primitive && this.meta.meta(primitive.element, primitive.parents, name);
  }

  /** Reads one <lrm_resource>. */
  history(
    element: Element,
    node: string,
    { epochMs, fencing }: Pick<HistoryContext, "epochMs" | "fencing">,
  ): ResourceOnNode {
    const remembered = this.#histories.get(element);
    if (remembered?.node === node) return remembered;
    const { id = "" } = element.attributes;
    const parents = this.primitives.get(plainId(id))?.parents ?? [];
    const promotable = parents.some((parent) => isPromotable(parent, this.meta));
    const failureTimeoutMs = parseIntervalMs(this.option(id, "failure-timeout"));
    const history = readHistory(element, node, { epochMs, fencing, promotable, failureTimeoutMs });
    // With a timeout, a failure is over when time has passed.
    if (failureTimeoutMs === 0 || !history.hasFailures) this.#histories.set(element, history);
    return history;
  }
}
