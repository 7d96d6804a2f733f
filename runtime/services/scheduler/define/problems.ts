// Problems in the configuration of resources and nodes.

import { childNamed, childrenNamed, type Element } from "../../../kernel/cib/element.ts";
import type { EventCode } from "../../../kernel/event-codes.ts";
import { flatMap } from "../../../kernel/objects.ts";
import type { ConfiguredResource } from "../../../model/cib/resources.ts";
import { promotionProblem } from "../../../model/clone-requirements.ts";
import { leadingInteger, MAX_COUNT } from "../../../model/values/score.ts";
import { parseRole } from "../../../model/values/text.ts";
import type { PlanRemark } from "../result.ts";
import type { Bundle, Primitive } from "./definitions.ts";

export function errorIn(element: string, code: EventCode, text: string): PlanRemark {
  return { severity: "error", code, element, text };
}

export function warningIn(element: string, code: EventCode, text: string): PlanRemark {
  return { severity: "warning", code, element, text };
}

export function unknownKind({ name, attributes: { id = name } }: Element): PlanRemark {
  return errorIn(id, "resource-kind-unknown", `"${id}" is a <${name}>, which is not a resource type; it is ignored.`);
}

export function primitiveProblems(primitives: readonly Primitive[]): PlanRemark[] {
  const ids = new Set(primitives.some(({ hostedBy }) => hostedBy !== undefined) ? primitives.map(({ id }) => id) : []);
  return flatMap(primitives, (primitive) => problemsIn(primitive, ids));
}

function problemsIn({ id, meta, hostedBy, operations }: Primitive, ids: ReadonlySet<string>): PlanRemark[] {
  const problems: PlanRemark[] = [];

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
    // operations.ts removes an on-fail that is not allowed from the effective meta attributes.
    if (policy === undefined || effective.has("on-fail")) continue;
    const text = `on-fail="${policy}" is not allowed for the ${name} operation of "${id}"; the default is used. Remove it or choose another.`;
    problems.push(errorIn(operation, "on-fail-invalid", text));
  }
  return problems;
}

export function addressProblems({ id, replicas }: Bundle): PlanRemark[] {
  if (replicas[0]?.ip === undefined || replicas.every(({ ip }) => ip !== undefined)) return [];

  const text = `Bundle "${id}" has more replicas than its ip-range-start gives addresses, so its containers get invalid host entries. Begin the range at a lower IPv4 address.`;
  return [warningIn(id, "bundle-range-short", text)];
}

export function foreignSetProblems({ id, foreignReferences, children }: ConfiguredResource): PlanRemark[] {
  const problems = foreignReferences.map((reference) => {
    const text = `"${id}" refers to "${reference}" by id-ref, which is not in "${id}" itself; Pacemaker 3 ignores such a set, and so it is ignored here. Write the set out in "${id}".`;
    return warningIn(id, "reference-elsewhere", text);
  });
  return children.length === 0 ? problems : [...problems, ...flatMap(children, foreignSetProblems)];
}

export function promotionProblems(primitives: readonly Primitive[]): PlanRemark[] {
  return flatMap(primitives, ({ id, agent }) => {
    const text = promotionProblem(id, agent.class);
    return text === undefined ? [] : [warningIn(id, "agent-not-promotable", text)];
  });
}

/** Reports a clone or bundle that is too large. `option` is the name of the option that sets its size. */
export function sizeProblems(id: string, option: string, value = ""): PlanRemark[] {
  if ((leadingInteger(value) ?? 0) <= MAX_COUNT) return [];

  const text = `"${id}" has ${option}=${value}, but only ${MAX_COUNT} instances are planned. Lower ${option}.`;
  return [errorIn(id, "too-many-instances", text)];
}

const NODE_TYPES: readonly string[] = ["member", "normal", "ping", "remote"];

export function nodeProblems(configuration: Element | undefined): PlanRemark[] {
  return flatMap(childrenNamed(childNamed(configuration, "nodes"), "node"), ({ attributes }) => {
    const { id, uname = "node", type = "member" } = attributes;
    if (id === undefined)
      return [errorIn(uname, "node-without-id", `A <node> has no id, so it is ignored. Give it an id.`)];
    if (NODE_TYPES.includes(type)) return [];

    const text = `Node "${id}" has the unknown type "${type}", so it counts as a member. Use member or remote.`;
    return [errorIn(id, "node-type-unknown", text)];
  });
}
