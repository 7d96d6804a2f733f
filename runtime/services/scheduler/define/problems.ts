// Faults in the configuration of resources.

import type { Element } from "../../../kernel/cib/element.ts";
import { variableParts } from "../../../model/cib/configuration.ts";
import { withoutForeignSets } from "../../../model/cib/resources.ts";
import type { Problem } from "../result.ts";
import type { Bundle, Primitive } from "./definitions.ts";
import { parseRole } from "./roles.ts";

export function errorIn(element: string, code: string, text: string): Problem {
  return { severity: "error", code, element, text };
}

export function unknownKind({ name, attributes: { id = name } }: Element): Problem {
  return errorIn(id, "resource-kind-unknown", `"${id}" is a <${name}>, which is not a resource type; it is ignored.`);
}

/** `ids`: those of all primitives. */
export function primitiveProblems({ id, meta, hostedBy, operations }: Primitive, ids: ReadonlySet<string>): Problem[] {
  const problems: Problem[] = [];

  const role = meta.get("target-role");
  if (role !== undefined && role.toLowerCase() !== "default" && parseRole(role) === undefined) {
    const text = `Resource "${id}" has the target-role "${role}", which does not exist; it is ignored.`;
    problems.push(errorIn(id, "target-role-invalid", text));
  }

  if (hostedBy !== undefined && !ids.has(hostedBy)) {
    const text = `Resource "${id}" names the container "${hostedBy}", which does not exist.`;
    problems.push(errorIn(id, "container-unknown", text));
  }

  for (const { name, element, meta: effective } of operations) {
    const { id: operation = id, "on-fail": policy } = element?.attributes ?? {};
    if (policy === undefined || effective.has("on-fail")) continue;
    const text = `on-fail="${policy}" is not allowed for the ${name} operation of "${id}"; the default is used. Remove it or choose another.`;
    problems.push(errorIn(operation, "on-fail-invalid", text));
  }
  return problems;
}

export function addressProblems({ id, replicas }: Bundle): Problem[] {
  if (replicas[0]?.ip === undefined || replicas.every(({ ip }) => ip !== undefined)) return [];

  const text = `Bundle "${id}" has more replicas than its ip-range-start gives addresses, so its containers get invalid host entries. Begin the range at a lower IPv4 address.`;
  return [{ severity: "warning", code: "bundle-range-short", element: id, text }];
}

/** `merged`: a resource's element, with its template. */
export function foreignSetProblems(merged: Element): Problem[] {
  if (variableParts(merged).length === 0) return [];

  const { id = "" } = merged.attributes;
  const problems: Problem[] = [];
  withoutForeignSets(merged, (reference) => {
    const text = `"${id}" borrows "${reference}" by id-ref, which is not in "${id}" itself; Pacemaker 3 ignores such a set, and so it is ignored here. Write the set out in "${id}".`;
    problems.push({ severity: "warning", code: "reference-elsewhere", element: id, text });
  });
  return problems;
}
