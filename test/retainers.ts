// Finds the fields through which an object retains a text. It follows private fields too, but no closures.

import { Session } from "node:inspector";

const CONTAINERS: ReadonlySet<unknown> = new Set([undefined, Object, Array, Map, Set]);
/** The global variable through which objects pass to and from the inspector. */
const SLOT = "inspectedObject";

type Field = readonly [name: string, value: unknown];

/** Each is the last field of a class on the shortest path to a matching string, as `Class.#field`. */
export function retainersOf(root: unknown, pattern: RegExp): string[] {
  const session = new Session();
  session.connect();
  const retainers = new Set<string>();
  const reached = new Map<unknown, string>([[[root], ""]]);

  for (const [object, retainer] of reached) {
    if (typeof object !== "object" || object === null) continue;

    for (const [name, value] of fieldsOf(object, retainer, session)) {
      if (typeof value === "string" && pattern.test(value)) retainers.add(name);
      if (!reached.has(value)) reached.set(value, name);
    }
  }

  session.disconnect();
  Reflect.deleteProperty(globalThis, SLOT);
  return [...retainers].sort();
}

function fieldsOf(object: object, retainer: string, session: Session): Field[] {
  if (object instanceof Map || object instanceof Set) return [...object].map((entry) => [retainer, entry]);

  const entries = Object.entries(object);
  if (CONTAINERS.has(object.constructor)) return entries.flat().map((part) => [retainer, part]);

  const fields = [...entries, ...privateFields(object, session)];
  return fields.map(([name, value]) => [`${object.constructor.name}.${name}`, value]);
}

/** A session within the thread calls back at once. */
function privateFields(object: object, session: Session): Field[] {
  const fields: Field[] = [];
  const functionDeclaration = `function () { globalThis.${SLOT} = this; }`;
  Reflect.set(globalThis, SLOT, object);

  session.post("Runtime.evaluate", { expression: SLOT }, (_, { result: { objectId = "" } }) => {
    session.post("Runtime.getProperties", { objectId, ownProperties: true }, (_, properties) => {
      for (const { name, value } of Reflect.get(properties, "privateProperties") ?? []) {
        if (value?.objectId === undefined) Reflect.set(globalThis, SLOT, value?.value);
        else session.post("Runtime.callFunctionOn", { objectId: value.objectId, functionDeclaration });
        fields.push([name, Reflect.get(globalThis, SLOT)]);
      }
    });
  });
  return fields;
}
