// Parameters that the configuration sets for single operations of a resource.

import { childrenNamed, type Element } from "../../kernel/cib/element.ts";
import { type Configuration, cachedPerConfiguration, configurationAt } from "./configuration.ts";
import { lastWritten } from "./moment.ts";
import { baseId, readPrimitive } from "./resources.ts";

const knownNames = cachedPerConfiguration(() => new Map<string, ReadonlySet<string>>());

/** The parameter names that any <op> of a resource sets, ignoring rules. */
export function operationParameterNames(cib: Element, resource: string): ReadonlySet<string> {
  const configuration = configurationAt(cib, lastWritten(cib));
  const known = knownNames(configuration);
  const names = known.get(resource) ?? namesIn(configuration, resource);
  known.set(resource, names);
  return names;
}

function namesIn(configuration: Configuration, resource: string): ReadonlySet<string> {
  const resolved = (part: Element): Element => configuration.input.resolve(part) ?? part;
  const primitive = readPrimitive(configuration, baseId(resource));
  const operations = childrenNamed(primitive?.config, "operations").flatMap((list) => resolved(list).children);
  const sets = operations.flatMap((operation) => childrenNamed(operation, "instance_attributes"));
  const pairs = sets.flatMap((set) => childrenNamed(resolved(set), "nvpair"));
  return new Set(pairs.map((pair) => resolved(pair).attributes["name"] ?? ""));
}
