// Resolves the names in constraints: resources, their members and instances, tags and templates.
//
// A subject is what such a name stands for: a whole top-level resource, or a part of one (cluster.ts).

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import { flat } from "../../../kernel/objects.ts";
import { idOf } from "../../../model/cib/elements.ts";
import { primitivesIn } from "../../../model/cib/resources.ts";
import type { Definition } from "../define/definitions.ts";
import { copiesOf, instancesIn } from "../observe/queries.ts";
import type { Instance, Observation, Service } from "../observe/state.ts";
import { groupOf } from "./accidents.ts";
import type { Subject } from "./cluster.ts";

export interface Names {
  /** One for each top-level resource. */
  readonly wholes: readonly Subject[];
  readonly subjects: ReadonlyMap<string, Subject>;
  /** The members of each tag, and the users of each template. */
  readonly lists: ReadonlyMap<string, readonly string[]>;
  /** The clone or bundle around a name that stands for no single resource. */
  readonly enclosing: ReadonlyMap<string, string>;
}

/** Indexes every name that a constraint can use. Of two resources with one name, the first counts. */
export function namesIn({ services, definitions }: Observation): Names {
  const wholes = services.map(wholeOf);
  const subjects = new Map<string, Subject>();
  const enclosing = new Map<string, string>();

  for (const whole of wholes) {
    if (!subjects.has(whole.id)) subjects.set(whole.id, whole);
    for (const part of partsOf(whole.service)) if (!subjects.has(part.id)) subjects.set(part.id, part);
  }

  for (const whole of wholes) {
    const { definition, pool } = whole.service;
    if (definition.kind === "clone") enclosing.set(definition.content.id, whole.id);
    for (const instance of pool === undefined ? [] : flat(whole.rows)) {
      const { id, primitive, row } = instance;
      if (id === primitive.id) continue;
      enclosing.set(primitive.id, whole.id);
      if (pool?.unique === true || row.index > 0) continue;

      // The name that anonymous copies share stands for their clone, unless one runs under a number, as in Pacemaker 1.
      if (copiesOf(instance).some(({ active }) => active.some(({ historyId }) => historyId !== primitive.id))) continue;
      subjects.set(primitive.id, definition.kind === "bundle" ? { alias: primitive.id, ...whole } : whole);
    }
  }
  return { wholes, subjects, lists: listsIn(definitions.configuration), enclosing };
}

export function covers({ service, whole, rows }: Subject, instance: Instance): boolean {
  return service === instance.service && (whole || rows.some((row) => row.includes(instance)));
}

function wholeOf(service: Service): Subject {
  const { id, definition, rows } = service;
  return { id, service, definition, whole: true, rows: rows.map(({ instances }) => instances) };
}

/** The subjects within a service: each instance, and each copy of a cloned group. */
function partsOf(service: Service): Subject[] {
  if (service.definition.kind === "primitive") return [];

  const part = (id: string, definition: Definition, row: readonly Instance[]): Subject => {
    return { id, service, definition, whole: false, rows: [row] };
  };
  const singles = instancesIn(service).map((instance) => part(instance.id, instance.primitive, [instance]));
  const group = service.pool && groupOf(service);
  if (group === undefined) return singles;

  return [...singles, ...service.rows.map(({ index, instances }) => part(`${group.id}:${index}`, group, instances))];
}

function listsIn(configuration: Element): Map<string, string[]> {
  const resources = childNamed(configuration, "resources");
  const lists = new Map<string, string[]>(childrenNamed(resources, "template").map((template) => [idOf(template), []]));

  for (const primitive of lists.size === 0 ? [] : primitivesIn(resources)) {
    lists.get(primitive.attributes["template"] ?? "")?.push(idOf(primitive));
  }
  for (const tag of childrenNamed(childNamed(configuration, "tags"), "tag")) {
    lists.set(idOf(tag), [...new Set(childrenNamed(tag, "obj_ref").map(idOf))]);
  }
  return lists;
}
