// The services, rows and instances that the configuration implies, and those that only the history knows.

import type { Element } from "../../../kernel/cib/element.ts";
import { amended, flatMap, NONE } from "../../../kernel/objects.ts";
import { baseId } from "../../../model/cib/resources.ts";
import { configuredNodes } from "../../../model/cib/sections.ts";
import { ORPHAN_ON_FAIL, ORPHAN_TIMEOUT } from "../../../model/history/entries.ts";
import { partsOf, primitivesWithin } from "../define/define.ts";
import type { Definition, Definitions, Primitive } from "../define/definitions.ts";
import { sketchedPrimitive } from "../define/primitive.ts";
import type { InstanceDraft, RowDraft, ServiceDraft } from "./drafts.ts";

/** Where a primitive is configured. */
export interface Home {
  readonly primitive: Primitive;
  readonly service: ServiceDraft;
}

export interface Inventory {
  readonly services: ServiceDraft[];
  /** By the primitive's id. */
  readonly homes: Map<string, Home>;
  readonly orphans: Map<string, Home>;
  /** By the instance's id. */
  readonly instances: Map<string, InstanceDraft>;
}

export function guestsOf(definition: Definition): string[] {
  if (definition.kind !== "bundle") return [];
  return definition.replicas.map(({ connection }) => connection?.connectsTo).filter((name) => name !== undefined);
}

/** The names of the bundles' guest nodes that have no <node> element. */
export function unlistedGuests({ cib, resources }: Definitions): ReadonlySet<string> {
  const guests = new Set(flatMap(resources, guestsOf));
  for (const { attributes } of configuredNodes(cib)) guests.delete(attributes["uname"] ?? "");
  return guests;
}

/**
 * Creates the services, rows and instances of the configured resources. By default a clone has a copy for each of
 * `nodeCount` nodes, and for the `unlisted` guests of the bundles that are configured before it.
 */
export function takeInventory(
  resources: readonly Definition[],
  nodeCount: number,
  unlisted: ReadonlySet<string>,
): Inventory {
  const inventory: Inventory = { services: [], homes: new Map(), orphans: new Map(), instances: new Map() };
  let count = nodeCount;
  for (const definition of resources) {
    addService(inventory, definition, count, false);
    count += guestsOf(definition).filter((name) => unlisted.has(name)).length;
  }
  return inventory;
}

/** The definition of a resource that has a history, but is not configured. */
export function orphanOf(definitions: Definitions, history: Element): Primitive {
  const { id = "", class: agentClass = "", provider, type = "", container } = history.attributes;
  const { [ORPHAN_TIMEOUT]: timeout, [ORPHAN_ON_FAIL]: onFail } = history.attributes;
  const operations = timeout === undefined ? [] : [{ name: "stop", interval: "0", timeout, "on-fail": onFail }];
  const sketch = { id, agent: { class: agentClass, provider, type }, operations };
  return sketchedPrimitive(definitions, sketch, { hostedBy: container });
}

export function addOrphan(inventory: Inventory, primitive: Primitive): Home {
  return { primitive, service: addService(inventory, primitive, 0, true) };
}

function addService(inventory: Inventory, definition: Definition, nodeCount: number, orphan: boolean): ServiceDraft {
  const pool = "pool" in definition ? amended(definition.pool, { size: sizeOf(definition, nodeCount) }) : undefined;
  const service: ServiceDraft = { id: definition.id, definition, rows: [], orphan, pool };
  inventory.services.push(service);

  const homes = orphan ? inventory.orphans : inventory.homes;
  for (const primitive of primitivesWithin(definition)) homes.set(primitive.id, { primitive, service });
  while (service.rows.length < (pool?.size ?? 1)) addRow(inventory, service, service.rows.length);
  return service;
}

function sizeOf(definition: Definition, nodeCount: number): number {
  if (definition.kind === "bundle") return definition.replicas.length;
  if (definition.kind !== "clone") return 1;

  const { size = Math.max(1, nodeCount), forcedAnonymous } = definition.pool;
  return forcedAnonymous ? Math.min(size, nodeCount) : size;
}

/** Adds a row with its instances. `number` is the N in the ids of a clone's instances, such as `db:N`. */
export function addRow(inventory: Inventory, service: ServiceDraft, number: number): RowDraft {
  const { definition, pool } = service;
  const row: RowDraft = { index: service.rows.length, instances: [], surplus: number >= (pool?.size ?? 1) };
  service.rows.push(row);

  for (const primitive of membersOf(definition, number)) {
    const isCopy = pool !== undefined && primitive.implicit === undefined;
    const instance: InstanceDraft = {
      index: 0,
      id: isCopy ? `${primitive.id}:${number}` : primitive.id,
      primitive,
      service,
      row,
      facts: [],
      active: NONE,
      migrations: [],
      multiplyActive: false,
      frozen: undefined,
      removed: service.orphan || row.surplus,
    };
    row.instances.push(instance);
    inventory.instances.set(instance.id, instance);
  }
  return row;
}

function membersOf(definition: Definition, number: number): readonly Primitive[] {
  if (definition.kind !== "bundle") return primitivesWithin(definition);
  const replica = definition.replicas[number];
  const parts = replica === undefined ? [] : partsOf(replica);
  return definition.content === undefined ? parts : [...parts, definition.content];
}

/**
 * The configured primitive, or the known orphan, that a history belongs to. A numbered id such as `db:1` fits only a
 * copy in a clone or bundle, and a plain id fits anything but a copy of a unique clone.
 */
export function homeOf({ homes, orphans }: Inventory, historyId: string): Home | undefined {
  const id = baseId(historyId);
  const home = homes.get(id);
  const pool = home?.primitive.implicit === undefined ? home?.service.pool : undefined;
  const fits = id === historyId ? pool?.unique !== true : pool !== undefined;
  return (fits ? home : undefined) ?? orphans.get(historyId);
}
