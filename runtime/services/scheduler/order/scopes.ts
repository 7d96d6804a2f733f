// Scopes: the tree of things that start or stop as a whole, from a top-level resource down to its instances.

import { assert } from "../../../kernel/assert.ts";
import { flat, flatMap, memoize, NONE } from "../../../kernel/objects.ts";
import type { Cluster, Subject } from "../compile/cluster.ts";
import type { Instance, Row, Service } from "../observe/state.ts";

export interface OrderScope {
  /**
   * pool: the copies of a clone, or of a bundle's primitive. selection: the part of a resource that a constraint names.
   */
  readonly kind: "instance" | "group" | "pool" | "bundle" | "selection";
  readonly id: string;
  readonly parts: readonly OrderScope[];
  readonly instances: readonly Instance[];
  /** Its parts start one after another. */
  readonly ordered: boolean;
}

export class Scopes {
  /** Every group, pool and bundle, each after its parts. */
  readonly collections: OrderScope[] = [];
  readonly #instances: readonly OrderScope[];
  readonly #services = new Map<Service, OrderScope>();
  readonly #selectionOf = memoize(({ id, rows }: Subject) => this.#select(id, flat(rows)));
  readonly #parents = new Map<OrderScope, OrderScope>();
  readonly #pools = new Map<Instance, OrderScope>();

  constructor(cluster: Cluster) {
    this.#instances = cluster.instances.map((instance) => {
      return { kind: "instance", id: instance.id, parts: NONE, instances: [instance], ordered: false };
    });
    for (const service of cluster.services) this.#services.set(service, this.#build(service));
  }

  ofInstance({ index }: Instance): OrderScope {
    const scope = this.#instances[index];
    assert(scope !== undefined, "the instance belongs to another cluster");
    return scope;
  }

  ofSubject(subject: Subject): OrderScope {
    return (subject.whole ? this.#services.get(subject.service) : undefined) ?? this.#selectionOf(subject);
  }

  /** The group, pool or bundle that directly contains the scope. */
  parentOf(scope: OrderScope): OrderScope | undefined {
    return this.#parents.get(scope);
  }

  poolOf(instance: Instance): OrderScope | undefined {
    return this.#pools.get(instance);
  }

  #select(id: string, instances: readonly Instance[]): OrderScope {
    const parts = instances.map((instance) => this.ofInstance(instance));
    const only = parts.length === 1 ? parts[0] : undefined;
    return only ?? { kind: "selection", id, parts, instances, ordered: false };
  }

  #build({ id, definition, rows }: Service): OrderScope {
    const instances = flatMap(rows, (row) => row.instances);
    const scopesOf = (members: readonly Instance[]) => members.map((member) => this.ofInstance(member));

    switch (definition.kind) {
      case "primitive":
        return this.#select(id, instances);
      case "group":
        return this.#collect("group", id, scopesOf(instances), definition.ordered);
      case "clone": {
        const { content, pool } = definition;
        const copyOf = (row: Row) =>
          content.kind === "group"
            ? [this.#collect("group", `${content.id}:${row.index}`, scopesOf(row.instances), content.ordered)]
            : scopesOf(row.instances);
        return this.#collect("pool", id, flatMap(rows, copyOf), pool.ordered);
      }
      case "bundle": {
        const containers = instances.filter(({ primitive }) => primitive.implicit === "container");
        const contents = instances.filter(({ primitive }) => primitive.implicit === undefined);
        const pool = this.#collect("pool", `${id}-content`, scopesOf(contents), true);
        return this.#collect("bundle", id, [...scopesOf(containers), pool], false);
      }
    }
  }

  #collect(kind: OrderScope["kind"], id: string, parts: readonly OrderScope[], ordered: boolean): OrderScope {
    const scope: OrderScope = { kind, id, parts, instances: flatMap(parts, (part) => part.instances), ordered };
    this.collections.push(scope);

    for (const part of parts) this.#parents.set(part, scope);
    if (kind === "pool") {
      for (const instance of scope.instances) this.#pools.set(instance, scope);
    }
    return scope;
  }
}
